package rules

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

// Sections returns the top-level fields of a file that Parse accepts, as they are written.
func Sections(text string) (map[string]any, error) {
	root, _, err := readDocument(asYAML(text))
	if err != nil || root == nil {
		return nil, err
	}
	var sections map[string]any
	err = root.Decode(&sections)
	return sections, err
}

// asYAML prepares a file for package yaml, which also misses a "---" after the byte-order mark of an appended file.
func asYAML(text string) string {
	return strings.ReplaceAll(textfile.AsYAML(text), "\n\ufeff---", "\n---")
}

// readDocument returns the root of the first YAML document that is not empty, and whether anything but empty
// documents follows it. If all documents are empty, it returns the first. The root is nil if text has no document.
func readDocument(text string) (root *yaml.Node, more bool, err error) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		hasContent := root != nil && !isEmpty(root)
		switch {
		case errors.Is(err, io.EOF):
			return root, false, nil
		case err != nil:
			// After an empty document, an error is about the document to read, unless the text is outside of any document.
			if hasContent || root != nil && strings.HasSuffix(err.Error(), "did not find expected <document start>") {
				return root, true, nil
			}
			return nil, false, err
		case isEmpty(document.Content[0]):
			root = cmp.Or(root, document.Content[0])
		case hasContent:
			return root, true, nil
		default:
			root = document.Content[0]
		}
	}
}

// isEmpty reports whether the root of a document is absent, null or {}.
func isEmpty(root *yaml.Node) bool {
	var fields map[string]any
	return len(root.Content) == 0 && root.Decode(&fields) == nil && len(fields) == 0
}

// The reasons why a line would not be read. Parse does not merge documents, because a list of rules in a later
// document would silently replace the built-in rules.
const (
	ignoredFromHere = "the file would be ignored from this line on, because "
	replacesBuiltIn = `; if you have a list of rules, it replaces the built-in rules: see "Custom rules" in docs/rules.md`

	afterMarker = ignoredFromHere + "the YAML document above has ended; " +
		`remove each "---" or "..." between the two parts, and combine any sections that have the same name` + replacesBuiltIn
	afterBrace = ignoredFromHere + `a "}" has closed the top-level object; ` +
		"move the rest into that object, or convert that object to YAML" + replacesBuiltIn
	afterIndented = ignoredFromHere + "the sections above are indented further; " +
		"start rules, owners and exceptions in the first column" + replacesBuiltIn
)

var (
	documentMarker = regexp.MustCompile(`^(?:---|\.\.\.)(?:\s|$)`)
	// noContent matches a line of an empty document. It allows more than package yaml does, such as the
	// byte-order mark of a file that was appended.
	noContent = regexp.MustCompile(`^\x{feff}*(?:%(?:YAML|TAG)\s.*|\s*(?:(?:---|\.\.\.|~|null|Null|NULL|\{\})(?:\s+|$))*(?:#.*)?)$`)
)

// readRoot returns the root of the file's document, which is nil if there is none. It returns a problem if the file
// is not valid YAML, or has content outside of that document.
func (p *fileParser) readRoot(text string) (root *yaml.Node, problem *diagnostic) {
	root, more, err := readDocument(text)
	if err == nil && !more {
		return root, nil
	}
	if line := lineAfterJSON(text); line > 0 {
		return nil, &diagnostic{line, 1, afterBrace}
	}
	if err != nil {
		line := p.firstInvalidLine()
		return nil, &diagnostic{line, 1, explainYAML(err, p.line(line))}
	}
	if root.Kind != yaml.MappingNode && !isEmpty(root) {
		return root, nil // probably not a rules file, which the error for its root says best
	}
	if line := p.firstUnreadLine(); line > 0 {
		return nil, &diagnostic{line, 1, p.explainUnread(root, line)}
	}
	return root, nil
}

// lineAfterJSON returns the first line with content after the JSON object that text starts with, or 0 if there is
// none. Package yaml cannot always find that line, because it rejects some valid JSON, and looks ahead.
func lineAfterJSON(text string) int {
	decoder := json.NewDecoder(strings.NewReader(text))
	var fields map[string]json.RawMessage
	if decoder.Decode(&fields) != nil || len(fields) == 0 {
		return 0
	}
	end := decoder.InputOffset()
	return firstContent(strings.Split(text[end:], "\n"), 1+strings.Count(text[:end], "\n"))
}

// firstUnreadLine returns the first line with content after the document, or 0 if there is none. Package yaml
// does not tell where a document ends.
func (p *fileParser) firstUnreadLine() int {
	i := sort.Search(len(p.lines)-1, func(i int) bool {
		_, more, _ := readDocument(strings.Join(p.lines[:i+1], "\n"))
		return more
	})
	return firstContent(p.lines[i:], i+1)
}

// firstContent returns the number of the first line with content, or 0 if there is none. The lines are numbered from start.
func firstContent(lines []string, start int) int {
	for i, line := range lines {
		if !noContent.MatchString(line) {
			return start + i
		}
	}
	return 0
}

// explainUnread explains why the document has ended before a line, and how to correct that.
func (p *fileParser) explainUnread(root *yaml.Node, line int) string {
	switch {
	case root.Style&yaml.FlowStyle != 0:
		return afterBrace
	case len(root.Content) == 0:
		return afterMarker
	}
	firstKey := root.Content[0]
	if firstKey.Column > 1 && !slices.ContainsFunc(p.lines[min(firstKey.Line, line)-1:line], documentMarker.MatchString) {
		return afterIndented
	}
	return afterMarker
}
