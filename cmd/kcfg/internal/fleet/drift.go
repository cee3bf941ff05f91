package fleet

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// The ways to choose which clients are compared.
const (
	ByApplication = "application"
	ByClientID    = "client-id"
	ByGroup       = "group"
)

// Drift finds effective values that differ among clients that should be alike.
type Drift struct {
	By           string
	FromDefaults bool     // Find the values that are not defaults instead
	Keys         []string // nil for all but the identifying keys
}

// DriftValue is a value of a key, and who has it.
type DriftValue struct {
	Name  string          `json:"name"` // of the application, client ID or group
	User  string          `json:"user,omitempty"`
	Kind  pushconfig.Kind `json:"kind"`
	Key   string          `json:"key"`
	Value string          `json:"value"`
	// Sources are default, application and override.
	Sources   []string `json:"sources"`
	Clients   int      `json:"clients"`
	Of        int      `json:"of"` // so many clients have the key
	Instances []string `json:"instances"`
	// Withheld is the reason why Name is a placeholder.
	Withheld string `json:"withheld,omitempty"`
}

// nameOf returns the name under which a client is compared, and the reason if the name was
// withheld. Withheld client IDs and groups may all differ, so each gets a placeholder of its own.
func (d *Drift) nameOf(c *Client, application Key) (name Key, withheld string) {
	name = application
	withheld = c.Withheld.ClientID
	switch {
	case d.By == ByGroup:
		name = Key{Name: c.Group}
		withheld = c.Withheld.Group
	case d.By == ByClientID:
		name.Name = c.ClientID
	case name.Name == ClientName(&c.Report):
		return name, withheld
	default:
		return name, ""
	}
	if withheld != "" {
		name.Name = "withheld (" + c.Instance + ")"
	}
	return name, withheld
}

// isStateReader reports whether Kafka Streams created the client to read state. Streams
// configures those consumers differently from its main consumers.
func isStateReader(c *Client) bool {
	return strings.HasSuffix(c.ClientID, "-restore-consumer") || strings.HasSuffix(c.ClientID, "-global-consumer")
}

// Find returns the values that differ, sorted by name, kind and key, and the most frequent
// value first.
func (d *Drift) Find(directory Directory, clients []*Client) []DriftValue {
	type place struct {
		name        Key
		stateReader bool
		kind        pushconfig.Kind // a key may mean something else to another kind
		key         string
	}
	found := make(map[place]map[string]*DriftValue)
	for _, c := range clients {
		name, withheld := d.nameOf(c, directory[c])
		if d.By == ByGroup && name.Name == "" {
			continue
		}
		for _, clean := range c.Effective {
			one := clean.Entry()
			if d.Keys == nil && IsName(one.Key) || d.Keys != nil && !slices.Contains(d.Keys, one.Key) {
				continue
			}
			at := place{name, isStateReader(c), c.Kind, one.Key}
			if found[at] == nil {
				found[at] = make(map[string]*DriftValue)
			}
			v := found[at][one.Value]
			if v == nil {
				v = &DriftValue{Name: name.Name, User: name.User, Withheld: withheld, Kind: c.Kind, Key: one.Key, Value: one.Value}
				found[at][one.Value] = v
			}
			v.Clients++
			v.Instances = append(v.Instances, c.Instance)
			if !slices.Contains(v.Sources, c.SourceOf(one)) {
				v.Sources = append(v.Sources, c.SourceOf(one))
			}
		}
	}
	out := []DriftValue{}
	for _, values := range found {
		of := 0
		for _, v := range values {
			of += v.Clients
		}
		for _, v := range values {
			v.Of = of
			slices.Sort(v.Sources)
			isDefault := slices.Equal(v.Sources, []string{SourceDefault})
			if d.FromDefaults && !isDefault || !d.FromDefaults && len(values) > 1 {
				out = append(out, *v)
			}
		}
	}
	slices.SortFunc(out, func(x, y DriftValue) int {
		return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(x.User, y.User), cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Key, y.Key),
			cmp.Compare(y.Clients, x.Clients), cmp.Compare(x.Value, y.Value), slices.Compare(x.Instances, y.Instances))
	})
	return out
}
