// Package clientfile reads how clients are configured from a file of properties or from their log,
// as the clients themselves read it:
//
//	lines.go       streams a log through the next three stages
//	unwrap.go      removes prefixes, quoting and, with json.go, JSON
//	log.go         recognizes the blocks that clients log at startup
//	suffix.go      removes the text that follows each value
//	envelope.go    summarizes the text around a heading
//	clients.go     tells restarts from different clients, and validates values
//	format.go      other formats, which are refused
//	properties.go  keys and values of one client
//	library.go     the names, values and defaults of Java and librdkafka
//
// What cannot be judged is an error or a note with its line. Neither holds a value.
package clientfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// Options say what a file is for.
type Options struct {
	Name     string          // of the file
	Software string          // java, librdkafka or kgo, perhaps with a version; a log tells its own
	Kind     pushconfig.Kind // 0 for what the file tells
	Prefix   string          // of the keys that count
	Rules    *rules.Set
}

// File is what a file tells.
type File struct {
	Clients []*Client
	Notes   []string
	// Marked is set for properties for Java that begin with a byte-order mark.
	Marked bool
}

// Client is one that a file configures.
type Client struct {
	Software string
	Kind     pushconfig.Kind
	Values   map[string]string // that the file sets, under Kafka's keys
	Lines    map[string]int    // of these, and of keys with a placeholder

	keyPrefix string // precedes the keys in a properties file
}

func newClient(software string, kind pushconfig.Kind) *Client {
	return &Client{Software: software, Kind: kind, Values: make(map[string]string), Lines: make(map[string]int)}
}

// Name returns the client ID, unless it may contain a credential.
func (c *Client) Name() string { return printable(c.Values["client.id"]) }

// printable must be applied to every name from the input before it is printed.
func printable(name string) string {
	if len(name) > maxPrefix || sensitive.CheckName(name) != sensitive.NotSensitive {
		return "(withheld)"
	}
	return name
}

// MaxSize is the limit for a log, both before and after decompression.
const MaxSize = 512 << 20

// Read reads a log or a properties file. Its memory use does not grow with the size of a log.
func Read(in io.Reader, o Options) (*File, error) {
	decoded, encoding, err := textfile.DecodeStream(in, MaxSize)
	if err != nil {
		return nil, err
	}
	head, err := io.ReadAll(io.LimitReader(decoded, textfile.Small+1))
	if err != nil {
		return nil, err
	}
	var log io.Reader = bytes.NewReader(head)
	if len(head) > textfile.Small {
		log = io.MultiReader(log, decoded)
	}
	f, err := readLog(log, o)
	if err != nil || len(f.Clients) > 0 {
		return f, err
	}
	if len(head) > textfile.Small {
		return nil, fmt.Errorf("the input is larger than the limit of 1 MiB for properties, and %w", errNoBlock)
	}
	text, _ := textfile.Decode(head)
	return parseProperties(text, encoding, o)
}

func parseProperties(text, encoding string, o Options) (*File, error) {
	if strings.TrimSpace(text) == "" {
		return nil, errors.New("the input is empty")
	}
	if err := otherFormat(o.Name, text); err != nil {
		return nil, err
	}
	f := &File{Marked: encoding != "" && strings.HasPrefix(o.Software, java)}
	if f.Marked && encoding != "UTF-8" {
		return nil, errors.New("the file is encoded in " + encoding + ", which Java cannot read as properties; save it as UTF-8 without a byte-order mark")
	}
	all, err := textfile.ParseProperties(text)
	if err != nil {
		return nil, err
	}
	hidden := hiddenSetting(all, o.Prefix)
	all, err = clientProperties(all, o)
	if err != nil {
		return nil, err
	}
	if hidden != nil {
		return nil, hidden
	}
	if f.Marked {
		all = slices.DeleteFunc(all, func(p textfile.Property) bool { return p.Line == 1 })
	}
	return f, f.readProperties(all, o)
}

func (f *File) note(line int, format string, args ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf("line %d: ", line)+fmt.Sprintf(format, args...))
}

// Evaluate returns the verdicts. The library's defaults stand in for other keys where the file sets a
// key that a rule requires, and where they violate a rule of severity error.
func (c *Client) Evaluate(set *rules.Set, now time.Time) *rules.Client {
	told := set.Evaluate(c.forRules(c.Values), now)
	whole := set.Evaluate(c.forRules(c.withDefaults()), now)
	for i, verdict := range whole.Verdicts {
		r := &set.Rules[i]
		if told.Verdicts[i] == rules.NoVerdict && (c.Line(r) > 0 || r.Severity == "error" && verdict != rules.Satisfied) {
			told.Verdicts[i] = verdict
		}
	}
	told.Excuses = append(told.Excuses, whole.Excuses...)
	return told
}

// Line returns the last line with a key that a rule requires, 0 for none.
func (c *Client) Line(r *rules.Rule) (last int) {
	for key, line := range c.Lines {
		if r.Requires(key) {
			last = max(last, line)
		}
	}
	return last
}
