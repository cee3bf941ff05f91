package textfile

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
)

// Property is a key, its value, and the number of the line on which it begins.
type Property struct {
	Key, Value string
	Line       int
	// FollowsBackslash is true if the previous line ends in a backslash that does not continue that line, such as an
	// escaped one. The author may have meant the property as the rest of a value.
	FollowsBackslash bool
}

// ReadProperties reads a Java properties file, by key. If a key is repeated, its last value wins.
func ReadProperties(path string) (map[string]Property, error) {
	text, err := Read(path)
	if err != nil {
		return nil, err
	}
	all, err := ParseProperties(text)
	byKey := make(map[string]Property)
	for _, p := range all {
		byKey[p.Key] = p
	}
	return byKey, err
}

var (
	// logicalLine matches a comment, or a line together with its continuation lines.
	logicalLine = regexp.MustCompile(`(?m)^[ \t\f]*(?:[#!][^\n]*|((?s:\\.|[^\\ \t\f\n])(?s:\\.|[^\\\n])*\\?))`)
	// keyValue matches a key, an optional separator with white space around it, and a value.
	keyValue = regexp.MustCompile(`(?s)^((?:\\\n[ \t\f]*|\\.|[^\\=: \t\f])*)[ \t\f]*[=:]?[ \t\f]*(.*)$`)
	// escapeSequence matches a line continuation, a run of \uXXXX escapes, or one other escaped character.
	escapeSequence = regexp.MustCompile(`\\\n[ \t\f]*|(?:\\u[0-9a-fA-F]{4})+|\\.|\\\z`)
)

// ParseProperties parses text the way java.util.Properties does. Like Kafka, it trims the white space around
// each value.
func ParseProperties(text string) (all []Property, err error) {
	line := 1
	counted := 0 // the offset up to which line breaks have been counted
	for _, match := range logicalLine.FindAllStringSubmatchIndex(text, -1) {
		if match[2] < 0 { // a comment
			continue
		}
		line += strings.Count(text[counted:match[2]], "\n")
		counted = match[2]
		if err := CheckEncoding(text[match[2]:match[3]]); err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		kv := keyValue.FindStringSubmatch(text[match[2]:match[3]])
		key, keyOK := unescape(kv[1])
		value, valueOK := unescape(kv[2])
		if !keyOK || !valueOK {
			return nil, fmt.Errorf(`line %d: \u must be followed by four hex digits; write a backslash as \\, or as \\\\ in a JAAS value`, line)
		}
		value = strings.TrimFunc(value, func(r rune) bool { return r <= ' ' })
		before := strings.TrimRight(strings.TrimSuffix(text[:match[0]], "\n"), " \t\f")
		all = append(all, Property{Key: key, Value: value, Line: line, FollowsBackslash: strings.HasSuffix(before, `\`)})
	}
	return all, nil
}

// unescape decodes the escape sequences in s. It returns false if a \u escape is malformed.
func unescape(s string) (string, bool) {
	ok := true
	s = escapeSequence.ReplaceAllStringFunc(s, func(e string) string {
		switch {
		case len(e) == 1 || e[1] == '\n':
			return ""
		case len(e) > 2 && e[1] == 'u':
			var units []uint16
			for digits := range strings.SplitSeq(e[2:], `\u`) {
				n, _ := strconv.ParseUint(digits, 16, 16) // the pattern guarantees four hex digits
				units = append(units, uint16(n))
			}
			return string(utf16.Decode(units))
		case e[1] == 'u':
			ok = false
		}
		if i := strings.IndexByte("tnrf", e[1]); i >= 0 {
			return "\t\n\r\f"[i : i+1]
		}
		return e[1:]
	})
	return s, ok
}
