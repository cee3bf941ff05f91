package rules

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

// Sections returns the top-level fields of a file that Parse accepts, as they are written.
func Sections(text string) (map[string]any, error) {
	root, err := readDocument(text)
	if err != nil || root == nil {
		return nil, err
	}
	keepText(root)
	var sections map[string]any
	err = root.Decode(&sections)
	return sections, err
}

// keepText makes values such as 0123 and true decode as the strings that Parse reads.
func keepText(n *yaml.Node) {
	if slices.Contains([]string{"!!bool", "!!float", "!!int", "!!timestamp"}, n.Tag) {
		n.Tag = "!!str"
	}
	for _, child := range n.Content {
		keepText(child)
	}
}

// readDocument returns the root of the only YAML document that is not empty, or nil if there is none.
func readDocument(text string) (root *yaml.Node, err error) {
	decoder := textfile.NewYAMLDecoder(text, textfile.MaxFileSize)
	for {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, explainSyntax(err)
		}
		if err := decoder.Check(&document); err != nil {
			return nil, err
		}
		switch next := document.Content[0]; {
		case isEmpty(next):
		case root != nil:
			return nil, fmt.Errorf("line %d: %s", next.Line, afterDocument)
		case next.Kind != yaml.MappingNode:
			return next, nil // probably not a rules file, which the error for its root says best
		default:
			root = next
		}
	}
}

// isEmpty reports whether the root of a document is absent, null or {}.
func isEmpty(root *yaml.Node) bool {
	var fields map[string]any
	return len(root.Content) == 0 && root.Decode(&fields) == nil && len(fields) == 0
}

const afterDocument = `the rest of the file would be ignored, because the YAML document has ended; ` +
	`remove any "---", "..." or "}" between the parts, indent all sections alike, and combine those that have the same name`

// explainSyntax adds the next step to an error of the decoder, whose line can be the one before the enclosing block.
func explainSyntax(err error) error {
	reason := strings.TrimPrefix(err.Error(), "yaml: ")
	if line, found := strings.CutSuffix(reason, "did not find expected <document start>"); found {
		return errors.New(line + afterDocument)
	}
	return fmt.Errorf(`%s; from there on, check that the file is indented with spaces and not tabs, that brackets are closed, `+
		`and that strings are quoted if they contain ": " or start with a character such as * or #`, reason)
}
