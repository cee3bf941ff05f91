// Package clientfile reads how clients are configured from a file of properties or from their log,
// as the clients themselves read it:
//
//	log.go         the blocks that clients log at their start
//	format.go      other formats, which are refused
//	properties.go  keys and values of one client
//	library.go     the names, values and defaults of Java and librdkafka
//
// What cannot be judged is an error or a note with its line. Neither holds a value.
package clientfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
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

// Parse reads the content of a file.
func Parse(content []byte, o Options) (*File, error) {
	text, mark := textfile.Decode(content)
	f := readLog(text, o)
	switch {
	case len(f.Clients) > 0:
		return f, nil
	case strings.TrimSpace(text) == "":
		return nil, errors.New("it is empty")
	}
	if err := otherFormat(o.Name, text); err != nil {
		return nil, err
	}
	all, err := textfile.ParseProperties(text)
	if f.Marked = mark != "" && strings.HasPrefix(o.Software, java); f.Marked {
		all = slices.DeleteFunc(all, func(p textfile.Property) bool { return p.Line == 1 })
		if mark != "UTF-8" {
			err = errors.New("it is in " + mark + ", of which Java reads no key: save it as UTF-8 without a byte-order mark")
		}
	}
	if err == nil && o.Prefix == "" {
		err = otherKeys(all)
	} else if err == nil {
		all, err = withPrefix(all, o.Prefix)
	}
	if err != nil {
		return nil, err
	}
	return f, f.readProperties(all, o)
}

func (f *File) note(line int, format string, args ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf("line %d: ", line)+fmt.Sprintf(format, args...))
}

// Judge returns the verdicts. The library's defaults stand in for other keys where the file sets a
// key that a rule requires, and where they violate a rule of severity error.
func (c *Client) Judge(set *rules.Set, now time.Time) *rules.Client {
	told := set.Judge(c.forRules(c.Values), now)
	whole := set.Judge(c.forRules(c.withDefaults()), now)
	for i, verdict := range whole.Verdicts {
		r := &set.Rules[i]
		if told.Verdicts[i] == rules.NoVerdict && (c.Line(r) > 0 || r.Severity == "error" && verdict != rules.Fine) {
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
