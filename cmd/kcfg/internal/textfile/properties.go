package textfile

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
)

// Property is a key with its value, and the line where it begins.
type Property struct {
	Key, Value string
	Line       int
}

// ReadProperties returns the last value of each key in a file.
func ReadProperties(path string) (map[string]string, error) {
	text, err := Read(path)
	if err != nil {
		return nil, err
	}
	all, err := ParseProperties(text)
	if err != nil {
		return nil, fmt.Errorf("%q: %w", path, err)
	}
	values := make(map[string]string)
	for _, p := range all {
		values[p.Key] = p.Value
	}
	return values, nil
}

var (
	// logicalLine is a comment, or a line with those that follow a backslash at its end.
	logicalLine = regexp.MustCompile(`(?m)^[ \t\f]*(?:[#!][^\n]*|((?s:\\.|[^\\ \t\f\n])(?s:\\.|[^\\\n])*\\?))`)
	// pair is a key, at most one separator with blanks around it, and a value.
	pair = regexp.MustCompile(`(?s)^((?:\\\n[ \t\f]*|\\.|[^\\=: \t\f])*)[ \t\f]*[=:]?[ \t\f]*(.*)$`)
	// escaped is a continued line, characters of UTF-16, or one other character.
	escaped = regexp.MustCompile(`\\\n[ \t\f]*|(?:\\u[0-9a-fA-F]{4})+|\\.|\\\z`)
)

// ParseProperties reads a text as java.util.Properties does, and drops the blanks around a value as
// Kafka does.
func ParseProperties(text string) (all []Property, err error) {
	line, counted := 1, 0
	for _, at := range logicalLine.FindAllStringSubmatchIndex(text, -1) {
		if at[2] < 0 {
			continue
		}
		line, counted = line+strings.Count(text[counted:at[2]], "\n"), at[2]
		kv := pair.FindStringSubmatch(text[at[2]:at[3]])
		key, keyOK := unescape(kv[1])
		value, valueOK := unescape(kv[2])
		if !keyOK || !valueOK {
			return nil, fmt.Errorf(`line %d: \u must be followed by four hex digits; write a backslash as \\`, line)
		}
		all = append(all, Property{key, strings.TrimFunc(value, func(r rune) bool { return r <= ' ' }), line})
	}
	return all, nil
}

// unescape returns a text without its backslashes, and false if one has no meaning.
func unescape(s string) (string, bool) {
	ok := true
	s = escaped.ReplaceAllStringFunc(s, func(e string) string {
		switch {
		case len(e) == 1 || e[1] == '\n':
			return ""
		case len(e) > 2 && e[1] == 'u':
			var units []uint16
			for digits := range strings.SplitSeq(e[2:], `\u`) {
				n, _ := strconv.ParseUint(digits, 16, 16) // four digits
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
