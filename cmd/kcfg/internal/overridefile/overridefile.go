// Package overridefile has the overrides of a cluster as a file: kcfg describe writes it, people
// edit it, and kcfg apply reads it.
package overridefile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// File is the content, in YAML or JSON.
type File struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"` // Kafka's id
	Prefix  string `json:"topicsPrefix,omitempty" yaml:"topicsPrefix"`

	// Name, Interval and Suspension describe the exported cluster. Only a restore uses them.
	Name       string            `json:"name,omitempty"`
	Interval   string            `json:"interval,omitempty"` // a duration such as 10s
	Suspension *admin.Suspension `json:"suspension,omitempty"`

	Overrides []Entry `json:"overrides"`
}

// Entry is an override, without what differs each time that it is set.
type Entry struct {
	User     string           `json:"user"`
	ClientID *string          `json:"clientId,omitempty" yaml:"clientId"`
	Key      string           `json:"key"`
	Value    *string          `json:"value,omitempty"`
	Fallback *string          `json:"fallback,omitempty"`
	Trial    *dynconfig.Trial `json:"trial,omitempty"`
	Reason   string           `json:"reason,omitempty"`
}

// Of returns the file of overrides.
func Of(cluster, prefix string, stored admin.Overrides) *File {
	f := &File{Version: 1, Cluster: cluster, Prefix: prefix, Name: stored.Header.Name, Suspension: stored.Suspension, Overrides: []Entry{}}
	if stored.Header.Version != 0 { // the RPCs have no header
		f.Interval = stored.Header.Interval().String()
	}
	for _, o := range stored.All {
		e := Entry{o.Entity.User(), nil, o.Key, o.Standing, o.Fallback, o.Trial, o.Reason}
		if id, one := o.Entity.ClientID(); one {
			e.ClientID = &id
		}
		f.Overrides = append(f.Overrides, e)
	}
	return f
}

func (e *Entry) override() dynconfig.Override {
	o := dynconfig.Override{Entity: dynconfig.User(e.User), Key: e.Key, Reason: e.Reason}
	if o.Standing, o.Fallback, o.Trial = e.Value, e.Fallback, e.Trial; e.ClientID != nil {
		o.Entity = o.Entity.Client(*e.ClientID)
	}
	return o
}

// Changes returns what to set so that the cluster is as the file says, and the overrides that the
// file does not name. Trials that have ended are left out.
func (f *File) Changes(all []dynconfig.Override, now time.Time) (set, rest []dynconfig.Override) {
	has := make(map[dynconfig.Target]dynconfig.Setting)
	for _, o := range all {
		has[o.Target()] = o.Setting
	}
	for i := range f.Overrides {
		o := f.Overrides[i].override()
		if !o.Trial.Running(now) {
			if o.Trial = nil; o.Standing == nil {
				continue
			}
		}
		was := has[o.Target()]
		delete(has, o.Target())
		switch same := reflect.DeepEqual(o.Standing, was.Standing); {
		case same && reflect.DeepEqual(o.Trial, was.Trial):
			continue
		case same:
			o.Fallback = was.Fallback
		case o.Standing != nil: // as kcfg alter does: a client that cannot use the value keeps what it has
			o.Fallback = cmp.Or(was.Standing, o.Fallback)
		}
		set = append(set, o)
	}
	for _, o := range all {
		if _, left := has[o.Target()]; left {
			rest = append(rest, o)
		}
	}
	return set, rest
}

const howToWrite = "kcfg describe --entity-type overrides --output yaml writes such a file"

// ofGo is what yaml says about our types, and quotes of a file that may be another one.
var ofGo = regexp.MustCompile("yaml: (unmarshal errors:\n +)?| in(to| type) \\S+| `[^`]*`")

// Parse reads the content of a file.
func Parse(content []byte) (*File, error) {
	text, _ := textfile.Decode(content)
	f, d := new(File), yaml.NewDecoder(strings.NewReader(text))
	d.KnownFields(true)
	var second any
	err := d.Decode(f)
	switch _, badTime := errors.AsType[*time.ParseError](err); {
	case f.Version > 1:
		return nil, fmt.Errorf("it has version %d: use a newer kcfg", f.Version)
	case badTime:
		return nil, errors.New("the until of a trial must be a time such as 2026-12-18T12:00:00Z")
	case err != nil && !errors.Is(err, io.EOF):
		first, _, _ := strings.Cut(ofGo.ReplaceAllString(err.Error(), ""), "\n")
		return nil, fmt.Errorf("%s: %s", strings.NewReplacer("not found", "is unknown", "cannot unmarshal !!str", "text where a number or a list belongs",
			"found character that cannot start any token", "a tab, or a sign that needs quotes", "cannot unmarshal !!", "unexpected ").Replace(first), howToWrite)
	case f.Version != 1 || f.Cluster == "" || f.Overrides == nil:
		return nil, errors.New("it needs version, cluster and overrides (for none: []): " + howToWrite)
	}
	if err := d.Decode(&second); second != nil || err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.New("it has more than one document: apply each by itself")
	}
	var places struct{ Overrides []map[string]yaml.Node }
	if yaml.Unmarshal([]byte(text), &places) != nil || len(places.Overrides) != len(f.Overrides) {
		return nil, errors.New("one of the overrides is empty")
	}
	seen := make(map[dynconfig.Target]bool)
	for i, members := range places.Overrides {
		e := &f.Overrides[i]
		err, o := e.check(), e.override()
		if _, named := members["clientId"]; named && e.ClientID == nil {
			err = errors.New("clientId is empty: leave it out for all clients of the user")
		} else if seen[o.Target()] {
			err = fmt.Errorf("%s is named twice for %s", o.Key, o.Entity)
		}
		if seen[o.Target()] = true; err != nil {
			return nil, fmt.Errorf("line %d: %w", cmp.Or(members["user"].Line, members["key"].Line, members["value"].Line), err)
		}
	}
	return f, nil
}

// check brings names and values into their usual form.
func (e *Entry) check() (err error) {
	if e.User == "" || e.Key == "" || e.Value == nil && e.Trial == nil {
		return errors.New("an override needs user, key, and value or trial")
	}
	if e.User, err = dynconfig.UserName(e.User); err != nil {
		return err
	}
	s, err := e.override().Setting.Normal(e.Key)
	e.Value, e.Fallback, e.Trial = s.Standing, s.Fallback, s.Trial
	return err
}
