package textfile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// jsonString matches a string in valid JSON, and the colon after it if the string is a field name.
var jsonString = regexp.MustCompile(`("(?:[^"\\]|\\.)*")(?:(\s*)(:))?`)

// AsYAML rewrites valid JSON so that package yaml reads it correctly, and returns other text unchanged. That
// package rejects or misreads some escapes, such as surrogate pairs, and some characters and white space.
// Every value stays on its line.
func AsYAML(text string) string {
	if !json.Valid([]byte(text)) {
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
