// Package output prints results as a table for people, or as JSON or YAML for programs. Every format escapes
// the text that comes from brokers and clients, so that a terminal never interprets it as control sequences.
package output

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"go.yaml.in/yaml/v3"
)

// Formats returns the names of the formats, the default first.
func Formats() []string { return []string{"table", "json", "yaml"} }

// Printer prints results in one format.
type Printer struct {
	Out        io.Writer
	Format     string     // one of Formats
	Connection Connection // for the commands that a table suggests
}

// IsTable reports whether the format is "table".
func (p Printer) IsTable() bool { return p.Format == Formats()[0] }

// Print prints v as JSON or YAML. For the table format, it calls table instead.
func (p Printer) Print(v any, table func(t *Table)) error {
	if p.IsTable() {
		out := bufio.NewWriterSize(p.Out, 64<<10) // after an error, every call returns that error
		t := &Table{tabwriter.NewWriter(out, 0, 0, 2, ' ', 0), p.Connection}
		table(t)
		_ = t.writer.Flush()
		return out.Flush()
	}
	var b bytes.Buffer
	if err := encodeDocument(&b, v, p.Format == "yaml"); err != nil {
		return err
	}
	_, err := p.Out.Write(b.Bytes())
	return err
}

// PrintList is PrintLists for one list.
func (p Printer) PrintList(field string, n int, item func(i int) any) error {
	return p.PrintLists(List{field, n, item})
}

// List is a field of a document that has Len items.
type List struct {
	Field string
	Len   int
	Item  func(i int) any
}

// PrintLists prints a JSON or YAML document whose only fields are lists. It prints the same text as
// Print, but encodes one item at a time, because a document takes many times its size in memory.
func (p Printer) PrintLists(lists ...List) error {
	asYAML := p.Format == "yaml"
	before, separator, end := "{\n", ",\n", "\n}\n"
	if asYAML {
		before, separator, end = "", "\n", "\n"
	}
	out := bufio.NewWriter(p.Out) // after an error, every call returns that error
	for _, l := range lists {
		_, _ = out.WriteString(before)
		if err := l.write(out, asYAML); err != nil {
			return err
		}
		before = separator
	}
	_, _ = out.WriteString(end)
	return out.Flush()
}

// write cuts each item out of a document that has only that item.
func (l List) write(out *bufio.Writer, asYAML bool) error {
	start, name, open, separator, closing, end := "{\n", "  \""+l.Field+"\":", " [\n", ",\n", "\n  ]", "\n}\n"
	if asYAML {
		start, name, open, separator, closing, end = "", l.Field+":", "\n", "\n", "", "\n"
	}
	if l.Len == 0 {
		_, err := out.WriteString(name + " []")
		return err
	}
	before := name + open
	var b bytes.Buffer
	for i := range l.Len {
		b.Reset()
		if err := encodeDocument(&b, map[string][]any{l.Field: {l.Item(i)}}, asYAML); err != nil {
			return err
		}
		_, _ = out.WriteString(before)
		if _, err := out.Write(b.Bytes()[len(start+name+open) : b.Len()-len(closing+end)]); err != nil {
			return err
		}
		before = separator
	}
	_, err := out.WriteString(closing)
	return err
}

func encodeDocument(out *bytes.Buffer, v any, asYAML bool) error {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if !asYAML {
		e.SetIndent("", "  ")
	}
	if err := e.Encode(v); err != nil {
		return err
	}
	if !asYAML {
		out.WriteString(escape(b.String(), "\n", jsonEscape))
		return nil
	}
	d := json.NewDecoder(&b)
	d.UseNumber()
	node, err := decodeNode(d)
	if err != nil {
		return err
	}
	b.Reset()
	y := yaml.NewEncoder(&b)
	y.SetIndent(2)
	if err := y.Encode(node); err != nil {
		return err
	}
	out.WriteString(escape(b.String(), "\n", yamlEscape))
	return nil
}

// decodeNode converts the next JSON value to YAML's block style, with unquoted keys. String values keep their quotes,
// because YAML 1.1 parsers read no as a boolean and 12:30 as a number. yaml.Unmarshal can read JSON too, but is much slower.
func decodeNode(d *json.Decoder) (*yaml.Node, error) {
	token, err := d.Token()
	if err != nil {
		return nil, err
	}
	n := &yaml.Node{Kind: yaml.ScalarNode}
	switch token := token.(type) {
	case nil:
		n.Value = "null"
	case string:
		n.Value, n.Tag, n.Style = token, "!!str", yaml.DoubleQuotedStyle
	case json.Delim:
		n.Kind = yaml.SequenceNode
		if token == '{' {
			n.Kind = yaml.MappingNode
		}
		return n, decodeContent(d, n)
	default:
		n.Value = fmt.Sprint(token)
	}
	return n, nil
}

// decodeContent reads the rest of an array or object.
func decodeContent(d *json.Decoder, parent *yaml.Node) error {
	for d.More() {
		n, err := decodeNode(d)
		if err != nil {
			return err
		}
		if parent.Kind == yaml.MappingNode && len(parent.Content)%2 == 0 {
			n.Style = 0
		}
		parent.Content = append(parent.Content, n)
	}
	_, err := d.Token()
	return err
}

// Table writes aligned columns and lines of text.
type Table struct {
	writer     *tabwriter.Writer
	connection Connection
}

// Word is a cell with trusted text, which Row prints without quoting or truncating it.
type Word string

// Long is a cell with free text, which Row truncates at maxLine instead of maxName.
type Long string

// Header prints the names of columns.
func (t *Table) Header(names ...string) { _, _ = fmt.Fprintln(t.writer, strings.Join(names, "\t")) }

// Row prints one row. Every cell except a Word is truncated, and quoted if necessary. An empty cell or a nil
// *string is shown as -, and a pointer to an empty string as "".
func (t *Table) Row(cells ...any) {
	texts := make([]string, len(cells))
	for i, c := range cells {
		switch c := c.(type) {
		case Word:
			texts[i] = string(c)
		case Long:
			if c != "" {
				texts[i] = quoteCell(Truncate(string(c), maxLine))
			}
		case Reason:
			if c != "" {
				texts[i] = quoteCell(t.connection.CompleteReason(Truncate(string(c), maxLine)))
			}
		case *string:
			if c != nil {
				texts[i] = quoteCell(Truncate(*c, maxName))
			}
		default:
			s, isString := c.(string)
			if !isString {
				s = fmt.Sprint(c)
			}
			if s != "" {
				texts[i] = quoteCell(Truncate(s, maxName))
			}
		}
		if texts[i] == "" {
			texts[i] = "-"
		}
	}
	_, _ = fmt.Fprintln(t.writer, strings.Join(texts, "\t")) // Print returns any error
}

// Length limits of a table, in bytes. Clients can report strings of any length, which JSON and YAML show in
// full.
const (
	maxName = 64
	maxLine = 4096
)

// Line prints a line of text, which it formats with Connection.Sprintf.
func (t *Table) Line(format string, args ...any) {
	t.Verbatim(Truncate(t.connection.Sprintf(format, args...), maxLine))
}

// Command prints a suggested command on a line of its own, however long it is.
func (t *Table) Command(command string) { t.Verbatim("  " + t.connection.Command(command)) }

// Verbatim prints a line that suggests no command, although it may mention one.
func (t *Table) Verbatim(line string) { _, _ = fmt.Fprintln(t.writer, escape(line, "", goEscape)) }

// Marked returns a cell with a value as Row shows it, followed by a mark such as [inherited].
func Marked(value, mark string) Word { return Word(quoteCell(Truncate(value, maxLine)) + " " + mark) }

// JoinTruncated joins the first ten names with commas, and says how many more there are.
func JoinTruncated(names []string) string {
	const maxNames = 10
	if len(names) > maxNames {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), len(names)-maxNames)
	}
	return strings.Join(names, ", ")
}

// Plural returns a number with its noun, as in "1 client" or "2 clients".
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
