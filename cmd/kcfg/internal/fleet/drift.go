package fleet

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// The values of Drift.By, which decide which clients are compared with each other.
const (
	ByApplication = "application"
	ByClientID    = "client-id"
	ByGroup       = "group"
)

// Drift finds effective values that differ among clients that should be alike.
type Drift struct {
	By           string
	FromDefaults bool     // report every non-default value instead
	Keys         []string // nil for all but the identifying keys
}

// DriftValue is one value of a key, with the clients that use it.
type DriftValue struct {
	Name  string          `json:"name"` // the application, client ID or group
	User  string          `json:"user,omitempty"`
	Kind  pushconfig.Kind `json:"kind"`
	Key   string          `json:"key"`
	Value string          `json:"value"`
	// Sources lists where the value comes from: SourceDefault, SourceApplication or SourceOverride.
	Sources   []string `json:"sources"`
	Clients   int      `json:"clients"`
	Total     int      `json:"of"` // the compared clients that report the key, with any value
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

// Find returns the values that differ, sorted by name, user, kind and key. The most frequent value of a key
// comes first.
func (d *Drift) Find(directory Directory, clients []*Client) []DriftValue {
	type peersKey struct {
		name        Key
		stateReader bool
		kind        pushconfig.Kind // a key's meaning can depend on the kind of client
	}
	peers := make(map[peersKey][]*Client)
	for _, c := range clients {
		if name, _ := d.nameOf(c, directory[c]); d.By != ByGroup || name.Name != "" {
			key := peersKey{name, isStateReader(c), c.Kind}
			peers[key] = append(peers[key], c)
		}
	}
	out := []DriftValue{}
	for _, members := range peers {
		for _, byValue := range d.count(directory, members) {
			out = d.appendDrift(out, byValue)
		}
	}
	slices.SortFunc(out, func(x, y DriftValue) int {
		return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(x.User, y.User), cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Key, y.Key),
			cmp.Compare(y.Clients, x.Clients), cmp.Compare(x.Value, y.Value), slices.Compare(x.Instances, y.Instances))
	})
	return out
}

// selects reports whether a key is compared.
func (d *Drift) selects(key string) bool {
	if d.Keys == nil {
		return !IsIdentifyingKey(key)
	}
	return slices.Contains(d.Keys, key)
}

// candidateKeys returns the selected keys that can have drift. Most keys have the same entry in all clients, and counting
// their values would take most of the time.
func (d *Drift) candidateKeys(peers []*Client) map[string]bool {
	keys := make(map[string]bool)
	first := make(map[string]sensitive.Clean, len(peers[0].Effective))
	for _, c := range peers {
		for _, clean := range c.Effective {
			e := clean.Entry()
			other, isKnown := first[e.Key]
			if !isKnown {
				first[e.Key] = clean
			}
			if (isKnown && other != clean || d.FromDefaults && c.SourceOf(e) != SourceDefault) && d.selects(e.Key) {
				keys[e.Key] = true
			}
		}
	}
	return keys
}

// count returns the values that the clients have for each of the candidate keys, by key and value.
func (d *Drift) count(directory Directory, peers []*Client) map[string]map[string]*DriftValue {
	keys := d.candidateKeys(peers)
	found := make(map[string]map[string]*DriftValue)
	for _, c := range peers {
		for _, clean := range c.Effective {
			entry := clean.Entry()
			if !keys[entry.Key] {
				continue
			}
			if found[entry.Key] == nil {
				found[entry.Key] = make(map[string]*DriftValue)
			}
			v := found[entry.Key][entry.Value]
			if v == nil {
				name, withheld := d.nameOf(c, directory[c])
				v = &DriftValue{Name: name.Name, User: name.User, Withheld: withheld, Kind: c.Kind, Key: entry.Key, Value: entry.Value}
				found[entry.Key][entry.Value] = v
			}
			v.Clients++
			v.Instances = append(v.Instances, c.Instance)
			if !slices.Contains(v.Sources, c.SourceOf(entry)) {
				v.Sources = append(v.Sources, c.SourceOf(entry))
			}
		}
	}
	return found
}

// appendDrift completes the values of one key, and appends those that count as drift.
func (d *Drift) appendDrift(out []DriftValue, values map[string]*DriftValue) []DriftValue {
	total := 0
	for _, v := range values {
		total += v.Clients
	}
	for _, v := range values {
		v.Total = total
		slices.Sort(v.Sources)
		isDefault := slices.Equal(v.Sources, []string{SourceDefault})
		if d.FromDefaults && !isDefault || !d.FromDefaults && len(values) > 1 {
			out = append(out, *v)
		}
	}
	return out
}
