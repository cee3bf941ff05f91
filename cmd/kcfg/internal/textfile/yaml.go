package textfile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// YAMLDecoder decodes the result of Decode as YAML or JSON.
type YAMLDecoder struct {
	*yaml.Decoder

	isDamaged   bool               // the text had bytes that do not decode, which are now U+FFFD
	aliasBudget int                // in bytes
	sizes       map[*yaml.Node]int // of the nodes with an anchor
}

// NewYAMLDecoder returns a decoder for a text to which aliases may add maxAliasBytes.
func NewYAMLDecoder(text string, maxAliasBytes int) *YAMLDecoder {
	// Package yaml refuses invalid UTF-8 even in a comment, and takes the byte-order mark of an appended file for text.
	clean := strings.ReplaceAll(strings.ToValidUTF8(AsYAML(text), "\ufffd"), "\n\ufeff", "\n")
	return &YAMLDecoder{yaml.NewDecoder(strings.NewReader(clean)), !utf8.ValidString(text), maxAliasBytes, make(map[*yaml.Node]int)}
}

// Check returns an error for a node that must not be decoded into a value: one with text in another encoding, or one
// that costs far more than its size. Package yaml compares all pairs of fields, and keeps an error for each equal pair.
func (d *YAMLDecoder) Check(n *yaml.Node) error {
	_, err := d.measure(n)
	return err
}

// measure returns the size of a node with its aliases expanded.
func (d *YAMLDecoder) measure(n *yaml.Node) (size int, err error) {
	switch {
	case d.isDamaged && strings.Contains(n.Value, "\ufffd"):
		return 0, fmt.Errorf("line %d: %w", n.Line, errNotUTF8)
	case n.Kind == yaml.AliasNode:
		size, isComplete := d.sizes[n.Alias]
		if d.aliasBudget -= size; d.aliasBudget < 0 || !isComplete {
			return 0, fmt.Errorf("line %d: the aliases repeat too much text; use fewer aliases, or shorten what they refer to", n.Line)
		}
		return size, nil
	case n.Kind == yaml.MappingNode:
		if err := checkFields(n); err != nil {
			return 0, err
		}
	}
	size = 1 + len(n.Value)
	for _, child := range n.Content {
		childSize, err := d.measure(child)
		if err != nil {
			return 0, err
		}
		size += childSize
	}
	if n.Anchor != "" {
		d.sizes[n] = size
	}
	return size, nil
}

func checkFields(mapping *yaml.Node) error {
	const maxFields = 100 // no mapping in our formats has more than 10
	seen := make(map[string]bool)
	for i := 0; i < len(mapping.Content); i += 2 {
		key := mapping.Content[i]
		name := cmp.Or(key.Alias, key).Value
		if seen[name] {
			return fmt.Errorf("line %d: %.40q is set twice; remove one, or start a new list item with a dash", key.Line, name)
		}
		if seen[name] = true; len(seen) > maxFields {
			return fmt.Errorf("line %d: the mapping has more than %d fields; check that this is the right file", mapping.Line, maxFields)
		}
	}
	return nil
}

// ExplainYAML adds to an error about a YAML text the causes that an editor does not show. Invisible characters are valid
// in strings, so it only lists them.
func ExplainYAML(err error, text string) error {
	const maxHints = 5
	hints := 0
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if encodingErr := CheckEncoding(line); encodingErr != nil {
			return fmt.Errorf("line %d: %w", i+1, encodingErr)
		}
		if at := strings.IndexFunc(line, isInvisible); at >= 0 && hints < maxHints {
			hints++
			char, _ := utf8.DecodeRuneInString(line[at:])
			err = fmt.Errorf("%w\nline %d has a no-break space or another invisible character (%U), which may be the cause", err, i+1, char)
		}
	}
	return err
}

func isInvisible(r rune) bool {
	return r != '\t' && !unicode.IsPrint(r) || unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

// jsonString matches a string in valid JSON, and the colon after it if the string is a field name.
var jsonString = regexp.MustCompile(`("(?:[^"\\]|\\.)*")(?:(\s*)(:))?`)

// AsYAML rewrites valid JSON so that package yaml reads it correctly, and returns other text unchanged. That
// package rejects or misreads some escapes, such as surrogate pairs, and some characters and white space.
// Every value stays on its line.
func AsYAML(text string) string {
	if !json.Valid([]byte(text)) || !utf8.ValidString(text) {
		return text
	}
	return jsonString.ReplaceAllStringFunc(strings.ReplaceAll(text, "\t", " "), func(match string) string {
		parts := jsonString.FindStringSubmatch(match)
		literal, space, colon := parts[1], parts[2], parts[3]
		var s string
		_ = json.Unmarshal([]byte(literal), &s) // the text is valid
		return strconv.Quote(s) + colon + space // YAML has all of Go's escapes
	})
}

// zonedTime matches the timestamps of https://yaml.org/type/timestamp.html that have a zone, and those
// with a zone such as +0000, which "date +%z" prints.
var zonedTime = regexp.MustCompile(`^(\d{4}-\d\d?-\d\d?)(?:[Tt]|[ \t]+)(\d\d?:\d\d:\d\d(?:\.\d+)?)\.?[ \t]*` +
	`(?:Z|([-+])(\d\d?)(?::([0-5]\d))?|([-+])(\d\d)([0-5]\d))$`)

// Timestamp returns a node that package yaml can decode into a time.Time, if n is a timestamp with a zone,
// such as 2026-12-18 12:00:00+00:00. The timestamp may be quoted, as in JSON. Otherwise Timestamp returns n.
func Timestamp(n *yaml.Node) *yaml.Node {
	parts := zonedTime.FindStringSubmatch(cmp.Or(n.Alias, n).Value)
	if parts == nil {
		return n
	}
	value := fmt.Sprintf("%sT%s%s%02s:%02s", parts[1], parts[2], cmp.Or(parts[3], parts[6], "+"), parts[4]+parts[7], parts[5]+parts[8])
	return &yaml.Node{Kind: yaml.ScalarNode, Value: value, Line: n.Line, Column: n.Column}
}
