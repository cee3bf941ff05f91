package rules

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

//go:embed rules.yaml
var builtIn string

// BuiltIn returns the text of the built-in rules file.
func BuiltIn() string { return builtIn }

var builtInRules = sync.OnceValue(func() (all []Rule) {
	var file struct{ Rules []yaml.Node }
	_ = yaml.Unmarshal([]byte(builtIn), &file) // a test parses the same text as a user's file
	for i := range file.Rules {
		all = append(all, new(fileParser).parseRule(&file.Rules[i]))
	}
	return all
})

// lineBreaks replaces everything that YAML treats as a line break with \n.
var lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u0085", "\n", "\u2028", "\n", "\u2029", "\n")

// Parse parses a rules file. The result has the file's rules, followed by the built-in rules whose names the file does
// not use. Only one of the file's YAML documents may have content. The error has one line for each problem, which
// begins with name:line:column.
func Parse(name, text string) (*Set, error) {
	text = lineBreaks.Replace(textfile.AsYAML(text))
	root, err := readDocument(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, textfile.ExplainYAML(err, text))
	}
	p := &fileParser{lines: strings.Split(text, "\n")}
	var rules, owners, exceptions []yaml.Node
	if root != nil {
		p.decodeMapping(root, fieldTargets{"rules": &rules, "owners": &owners, "exceptions": &exceptions})
	}
	s := new(Set)
	var names []string
	for i := range rules {
		r := p.parseRule(&rules[i])
		if slices.Contains(names, r.Name) {
			p.errorf(&rules[i], "duplicate rule name; give each rule a unique name")
		} else if r.Name != "" {
			names = append(names, r.Name)
		}
		s.Rules = append(s.Rules, r)
	}
	for _, r := range builtInRules() {
		if !slices.Contains(names, r.Name) {
			names = append(names, r.Name)
			s.Rules = append(s.Rules, r)
		}
	}
	for i := range owners {
		var o Owner
		p.decodeMapping(&owners[i], fieldTargets{"name": &o.Name, "contact": &o.Contact, "clients": &o.Clients}, "name", "clients")
		s.Owners = append(s.Owners, o)
	}
	for i := range exceptions {
		var e Exception
		values := p.decodeMapping(&exceptions[i], fieldTargets{"rule": &e.Rule, "clients": &e.Clients, "reason": &e.Reason, "until": &e.Until},
			"rule", "clients", "reason", "until")
		p.checkOneOf(values["rule"], names)
		s.Exceptions = append(s.Exceptions, e)
	}
	if len(p.diagnostics) == 0 {
		return s, nil
	}
	slices.SortStableFunc(p.diagnostics, func(a, b diagnostic) int { return cmp.Or(a.line-b.line, a.column-b.column) })
	var errs []error
	for _, d := range p.diagnostics {
		errs = append(errs, fmt.Errorf("%s:%d:%d: %s", name, d.line, d.column, d.message))
	}
	return nil, textfile.ExplainYAML(errors.Join(errs...), text)
}

// leadingHash matches a value that starts with #, which YAML reads as a comment.
var leadingHash = regexp.MustCompile(`^[^#]*[:,[] *#\S`)

// fileParser converts the YAML nodes of a rules file, and collects the errors in them.
type fileParser struct {
	lines       []string
	diagnostics []diagnostic
}

func (p *fileParser) parseRule(n *yaml.Node) Rule {
	r := Rule{Severity: "warning"}
	values := p.decodeMapping(n, fieldTargets{
		"name":     &r.Name,
		"severity": &r.Severity,
		"when":     &r.When,
		"require":  &r.Require,
		"why":      &r.Why,
		"source":   &r.Source,
		"fix":      &r.Fix,
	}, "name", "require")
	if n := values["severity"]; n != nil {
		r.Severity = strings.ToLower(n.Value)
		p.checkOneOf(&yaml.Node{Value: r.Severity, Line: n.Line, Column: n.Column}, severities)
	}
	if fix := values["fix"]; fix != nil {
		for i := 0; i < len(fix.Content); i += 2 {
			p.checkOneOf(fix.Content[i], []string{"kgo", "java", "librdkafka"})
		}
	}
	r.when = p.parseCondition(values["when"])
	r.require = p.parseCondition(values["require"])
	r.Keys = r.require.names
	return r
}

// parseCondition compiles the condition in a field of a rule. If n is nil because the field is absent, the
// condition is always true.
func (p *fileParser) parseCondition(n *yaml.Node) *condition {
	if n == nil {
		n = &yaml.Node{Value: "true"}
	}
	c, diagnostics := compile(n.Value)
	for _, d := range diagnostics {
		d.line, d.column = p.filePosition(n, d.column)
		p.diagnostics = append(p.diagnostics, d)
	}
	if slices.Contains(c.names, "violations") || slices.Contains(c.names, "severity") {
		p.errorf(n, "violations and severity are results of the rules; use them only in searches")
	}
	return c
}

// line returns the text of a line, counted from 1. It returns an empty string after the last line, which is
// where package yaml places a value that is missing at the end of the file.
func (p *fileParser) line(number int) string {
	if number > len(p.lines) {
		return ""
	}
	return p.lines[number-1]
}

func (p *fileParser) errorf(n *yaml.Node, format string, args ...any) {
	p.diagnostics = append(p.diagnostics, diagnostic{n.Line, n.Column, fmt.Sprintf(format, args...)})
}

// checkOneOf records an error if the node's value is not one of the known values.
func (p *fileParser) checkOneOf(n *yaml.Node, known []string) {
	if n != nil && !slices.Contains(known, n.Value) {
		fallback := "expected one of " + strings.Join(known, ", ")
		if len(known) > maxErrors { // the list would be repeated in every error
			fallback = `expected the name of a rule in this file or in "kcfg rules"`
		}
		p.errorf(n, "unknown %s: %s", n.Value, suggest(n.Value, known, fallback))
	}
}

// fieldTargets maps the field names of a YAML mapping to the pointers that their values are decoded into.
type fieldTargets map[string]any

// decodeMapping decodes a mapping into targets and returns the node of each value. It records an error for
// each field that is unknown, of the wrong type, or required but missing.
func (p *fileParser) decodeMapping(n *yaml.Node, targets fieldTargets, required ...string) map[string]*yaml.Node {
	values := make(map[string]*yaml.Node)
	names := slices.Sorted(maps.Keys(targets))
	if n.Kind != yaml.MappingNode {
		p.errorf(n, "expected a mapping with these fields: %s", strings.Join(names, ", "))
		return values
	}
	for i := 0; i < len(n.Content); i += 2 {
		key, value := n.Content[i], cmp.Or(n.Content[i+1].Alias, n.Content[i+1])
		p.checkOneOf(key, names)
		if _, isString := targets[key.Value].(*string); isString && value.Tag == "!!null" && leadingHash.MatchString(p.line(key.Line)) {
			p.errorf(key, `%s is empty: a string that starts with # must be quoted, as in "#payments"`, key.Value)
		}
		if _, isTime := targets[key.Value].(*time.Time); isTime {
			value = asDate(value)
		}
		if field := targets[key.Value]; field != nil && value.Decode(field) != nil {
			p.errorf(value, "%s must be %s", key.Value, describeType(field))
		}
		values[key.Value] = value
	}
	for _, name := range required {
		if values[name] == nil || values[name].Tag == "!!null" {
			p.errorf(n, "%s is missing", name)
		}
	}
	return values
}

// asDate returns a node that decodes into a time.Time if n is a date or a timestamp. A date may be quoted,
// because JSON cannot write it otherwise.
func asDate(n *yaml.Node) *yaml.Node {
	if _, err := time.Parse(time.DateOnly, n.Value); err == nil {
		return &yaml.Node{Kind: yaml.ScalarNode, Value: n.Value, Line: n.Line, Column: n.Column}
	}
	return textfile.Timestamp(n)
}

// filePosition converts a position in the node's value, counted in characters from 1, to a line and column in
// the file. YAML may have folded, indented or quoted the value, so filePosition finds the value's characters
// in the file one by one, and skips those that are white space.
func (p *fileParser) filePosition(n *yaml.Node, character int) (line, column int) {
	line, column = n.Line, n.Column
	rest := []rune(p.line(line))
	rest = rest[min(column-1, len(rest)):]
	for i, c := range []rune(n.Value) {
		if unicode.IsSpace(c) {
			continue
		}
		at := slices.Index(rest, c)
		for ; at < 0 && line < len(p.lines); at = slices.Index(rest, c) {
			rest = []rune(p.lines[line])
			line, column = line+1, 1
		}
		column += at
		if at < 0 || i+1 >= character {
			break
		}
		rest = rest[at+1:]
		column++
	}
	return line, column
}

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
