package rules

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

//go:embed rules.yaml
var builtIn string

// BuiltIn returns the file of the built-in rules.
func BuiltIn() string { return builtIn }

// lineBreaks are what YAML takes for one.
var lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u0085", "\n", "\u2028", "\n", "\u2029", "\n")

// Parse reads a file of rules. A file that has no rules gets the built-in ones. The error has a
// line for each mistake, which begins with name:line:column.
func Parse(name, text string) (*Set, error) {
	text = lineBreaks.Replace(text)
	var document yaml.Node
	f := &reader{lines: strings.Split(text, "\n")}
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		line := f.broken()
		return nil, fmt.Errorf("%s:%d:1: %s", name, line, explainYAML(err, f.lines[line-1]))
	}
	var rules, owners, exceptions []yaml.Node
	for _, top := range document.Content {
		f.read(top, fields{"rules": &rules, "owners": &owners, "exceptions": &exceptions})
	}
	if len(rules) == 0 {
		basic := struct{ Rules *[]yaml.Node }{&rules}
		if err := yaml.Unmarshal([]byte(builtIn), &basic); err != nil {
			return nil, err
		}
	}
	s := new(Set)
	var names []string
	for i := range rules {
		r := f.rule(&rules[i])
		if slices.Contains(names, r.Name) {
			f.fail(&rules[i], "duplicate rule name; give each rule a unique name")
		} else if r.Name != "" {
			names = append(names, r.Name)
		}
		s.Rules = append(s.Rules, r)
	}
	for i := range owners {
		var o Owner
		f.read(&owners[i], fields{"name": &o.Name, "contact": &o.Contact, "clients": &o.Clients}, "name", "clients")
		s.Owners = append(s.Owners, o)
	}
	for i := range exceptions {
		var e Exception
		values := f.read(&exceptions[i], fields{"rule": &e.Rule, "clients": &e.Clients, "reason": &e.Reason, "until": &e.Until},
			"rule", "clients", "reason", "until")
		f.choose(values["rule"], names)
		s.Exceptions = append(s.Exceptions, e)
	}
	if len(f.mistakes) == 0 {
		return s, nil
	}
	slices.SortStableFunc(f.mistakes, func(a, b mistake) int { return cmp.Or(a.line-b.line, a.column-b.column) })
	var errs []error
	for _, m := range f.mistakes {
		errs = append(errs, fmt.Errorf("%s:%d:%d: %s", name, m.line, m.column, m.text))
	}
	return nil, errors.Join(errs...)
}

var (
	yamlPlace = regexp.MustCompile(`^yaml: (line \d+: )?`)
	tabbed    = regexp.MustCompile(`^ *\t`)
	starred   = regexp.MustCompile(`(^ *- |[:,[]) *\*`)
	// hashed is a value that YAML takes for a comment.
	hashed = regexp.MustCompile(`^[^#]*[:,[] *#\S`)
	// unquoted is a text that has a colon, goes on after a quote, or begins with a character of YAML.
	unquoted = regexp.MustCompile("^[^{[]*: [^{[]*: |: +[\"'].*[\"'] *[^ #\"',]|[:,[] *[@*%`]")
)

const needsQuotes = `a string that starts with # must be quoted, as in "#payments"`

// explainYAML returns what is wrong in a line that is not YAML, and what to do.
func explainYAML(err error, line string) string {
	reason := yamlPlace.ReplaceAllString(err.Error(), "")
	switch {
	case tabbed.MatchString(line):
		return "YAML does not allow tabs here; indent with spaces"
	case starred.MatchString(line):
		return `a string that starts with * must be quoted, as in "*-service"`
	case hashed.MatchString(line):
		return needsQuotes
	case unquoted.MatchString(line):
		return reason + "; use single quotes around a string that contains a colon or starts with a special character"
	}
	return reason + "; check the indentation, quotes and brackets"
}

// reader collects the mistakes in a file.
type reader struct {
	lines    []string
	mistakes []mistake
}

func (f *reader) rule(n *yaml.Node) Rule {
	r := Rule{Severity: "warning"}
	values := f.read(n, fields{
		"name": &r.Name, "severity": &r.Severity, "when": &r.When, "require": &r.Require,
		"why": &r.Why, "source": &r.Source, "fix": &r.Fix,
	}, "name", "require")
	f.choose(values["severity"], severities)
	if fix := values["fix"]; fix != nil {
		for i := 0; i < len(fix.Content); i += 2 {
			f.choose(fix.Content[i], []string{"kgo", "java", "librdkafka"})
		}
	}
	r.when, r.require = f.condition(values["when"]), f.condition(values["require"])
	r.Keys = r.require.names
	return r
}

// condition returns the condition in a field of a rule. Without the field it is true.
func (f *reader) condition(n *yaml.Node) *condition {
	if n == nil {
		n = &yaml.Node{Value: "true"}
	}
	c, mistakes := compile(n.Value)
	for _, m := range mistakes {
		m.line, m.column = f.place(n, m.column)
		f.mistakes = append(f.mistakes, m)
	}
	if slices.Contains(c.names, "violations") || slices.Contains(c.names, "severity") {
		f.fail(n, "violations and severity are results of the rules; use them only in searches")
	}
	return c
}

// broken returns the line from which on the file is not YAML. yaml names the one where the
// block around it begins.
func (f *reader) broken() int {
	return 1 + sort.Search(len(f.lines)-1, func(i int) bool {
		return yaml.Unmarshal([]byte(strings.Join(f.lines[:i+1], "\n")), new(yaml.Node)) != nil
	})
}

func (f *reader) fail(n *yaml.Node, format string, args ...any) {
	f.mistakes = append(f.mistakes, mistake{n.Line, n.Column, fmt.Sprintf(format, args...)})
}

// choose refuses a name that is not one of the known ones.
func (f *reader) choose(n *yaml.Node, known []string) {
	if n != nil && !slices.Contains(known, n.Value) {
		f.fail(n, "unknown %s: %s", n.Value, suggest(n.Value, known, "expected one of "+strings.Join(known, ", ")))
	}
}

// fields are pointers to the values of an object, by the names of its fields.
type fields map[string]any

// read reads an object, and returns the nodes of its values.
func (f *reader) read(n *yaml.Node, to fields, required ...string) map[string]*yaml.Node {
	values, names := make(map[string]*yaml.Node), slices.Sorted(maps.Keys(to))
	if n.Kind != yaml.MappingNode {
		f.fail(n, "expected a mapping with these fields: %s", strings.Join(names, ", "))
		return values
	}
	for i := 0; i < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if value.Alias != nil {
			value = value.Alias
		}
		f.choose(key, names)
		if _, text := to[key.Value].(*string); text && value.Tag == "!!null" && hashed.MatchString(f.lines[key.Line-1]) {
			f.fail(key, "%s is empty: %s", key.Value, needsQuotes)
		}
		if values[key.Value] != nil {
			f.fail(key, "%s is set twice", key.Value)
		}
		if field := to[key.Value]; field != nil && value.Decode(field) != nil {
			f.fail(value, "%s must be %s", key.Value, form(field))
		}
		values[key.Value] = value
	}
	for _, name := range required {
		if values[name] == nil || values[name].Tag == "!!null" {
			f.fail(n, "%s is missing", name)
		}
	}
	return values
}

// place returns where a character of a text is in the file. YAML may have folded, indented or
// quoted the text, so only its visible characters are the same there.
func (f *reader) place(n *yaml.Node, character int) (line, column int) {
	line, column = n.Line, n.Column
	rest := []rune(f.lines[line-1])[column-1:]
	for i, c := range []rune(n.Value) {
		if unicode.IsSpace(c) {
			continue
		}
		at := slices.Index(rest, c)
		for ; at < 0 && line < len(f.lines); at = slices.Index(rest, c) {
			rest = []rune(f.lines[line])
			line, column = line+1, 1
		}
		column += at
		if at < 0 || i+1 >= character {
			break
		}
		rest, column = rest[at+1:], column+1
	}
	return line, column
}
