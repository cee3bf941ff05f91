package plan

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// retiringCluster builds a cluster of alice. A client is "ID:codec:acks", and an override is "ID:key=value", where * stands for
// the whole user. A trial has ~ instead of =, and no end if it ends in !.
func retiringCluster(clients, overrides string) *Cluster {
	cluster := &Cluster{Now: time.Now(), Clients: []admin.ClientReport{}}
	for text := range strings.FieldsSeq(clients) {
		parts := strings.Split(text, ":")
		c := admin.ClientReport{Report: pushconfig.Report{
			User: "alice", ClientID: parts[0], Instance: text, Kind: pushconfig.Producer, Software: "kgo/v1.22.4",
			Accepts: []string{dynconfig.Acks, dynconfig.CompressionType},
		}}
		for key, value := range map[string]string{dynconfig.CompressionType: parts[1], dynconfig.Acks: parts[2], "enable.idempotence": "false"} {
			clean, _ := sensitive.Filter(sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key)})
			c.Configs = append(c.Configs, clean...)
		}
		cluster.Clients = append(cluster.Clients, c)
	}
	for text := range strings.FieldsSeq(overrides) {
		id, assignment, _ := strings.Cut(text, ":")
		o := dynconfig.Override{Entity: dynconfig.User("alice")}
		if id != "*" {
			o.Entity = o.Entity.Client(id)
		}
		if key, value, isTrial := strings.Cut(assignment, "~"); !isTrial {
			key, value, _ = strings.Cut(assignment, "=")
			o.Key, o.Standing = key, &value
		} else if value, isEndless := strings.CutSuffix(value, "!"); isEndless {
			o.Key, o.Trial = key, &dynconfig.Trial{Value: &value}
		} else {
			o.Key, o.Trial = key, &dynconfig.Trial{Value: &value, Until: cluster.Now.Add(time.Hour)}
		}
		cluster.All = append(cluster.All, o)
	}
	return cluster
}

func TestAnOverrideIsRedundantOnlyIfNoKnownClientNeedsIt(t *testing.T) {
	set, err := rules.Parse("", rules.BuiltIn())
	require.NoError(t, err)
	const userZstd, zstd = "*:compression.type=zstd ", "a:compression.type=zstd "
	stopFirst := func(c *Cluster) { c.Stopped, c.Clients = c.Clients[:1], c.Clients[1:] }
	hideFirst := func(c *Cluster) { c.Clients[0].ClientID, c.Clients[0].Withheld.ClientID = "", "secret" }
	endFirst := func(c *Cluster) { c.Ended, c.Clients = c.Clients[:1], c.Clients[1:] }
	endFirstBesideConsumer := func(c *Cluster) { endFirst(c); c.Clients[0].Kind, c.Clients[0].Configs = pushconfig.Consumer, nil }
	for name, tt := range map[string]struct {
		clients, overrides   string
		edit                 func(*Cluster)
		redundant, unmatched string
	}{
		"the code has the value":       {"a:lz4:all", "a:acks=all", nil, "a", ""},
		"in another spelling":          {"a:lz4:-1", "a:acks=all", nil, "a", ""},
		"one pod lacks it":             {"a:lz4:all a:lz4:1", "a:acks=all", nil, "", ""},
		"a job lacks it":               {"a:lz4:1 a:lz4:all", "a:acks=all", stopFirst, "", ""},
		"a job has it":                 {"a:lz4:all", "a:acks=all", stopFirst, "a", ""},
		"no rule needs the value":      {"a:lz4:all", zstd, nil, "", ""},
		"a guard would object":         {"a:lz4:all", "*:acks=all", nil, "", ""},
		"the user's has the value":     {"a:lz4:1 b:lz4:1", "*:acks=all a:acks=all", nil, "a", ""},
		"each stands in for the other": {"a:lz4:all", userZstd + zstd, nil, "a", ""},
		"the code has both":            {"a:zstd:all", userZstd + zstd, nil, "* a", ""},
		"it hides the user's":          {"a:zstd:all", "*:compression.type=lz4 " + zstd, nil, "*", ""},
		"beneath a trial":              {"a:lz4:all", userZstd + "a:compression.type~zstd", nil, "", ""},
		"beneath an endless trial":     {"a:lz4:all", userZstd + "a:compression.type~zstd!", nil, "", ""},
		"above a trial":                {"a:lz4:1", "*:acks~all a:acks=all", nil, "", ""},
		"a trial":                      {"a:zstd:all", "a:compression.type~zstd b:acks~all", nil, "", ""},
		"no client":                    {"a:lz4:all", "b:acks=all", nil, "", "b"},
		"a withheld client ID":         {"b:lz4:1 a:lz4:all", "a:acks=all b:acks=all", hideFirst, "", ""},
		"a replaced run lacks it":      {"a:lz4:1 a:lz4:all", "a:acks=all", endFirst, "", ""},
		"a replaced run has it":        {"a:zstd:all a:lz4:all", "a:acks=all", endFirst, "a", ""},
		"that run has the user's":      {"a:lz4:1 a:lz4:all", "*:acks=all a:acks=all", endFirst, "a", ""},
		"that run withheld its ID":     {"b:lz4:1 a:lz4:all", "a:acks=all", func(c *Cluster) { hideFirst(c); endFirst(c) }, "", ""},
		"that run lacks a codec":       {"a:lz4:all a:zstd:all", zstd, endFirst, "a", ""},
		"no guard sees that run":       {"a:zstd:all a:lz4:all", "a:acks=all", endFirstBesideConsumer, "", ""},
		"a forgotten run lacks it":     {"a:lz4:1", "a:acks=all", endFirst, "", ""},
		"a forgotten run has it":       {"a:lz4:all", "a:acks=all", endFirst, "", "a"},
		"a suspension":                 {"a:lz4:all", "a:acks=all b:acks=all", func(c *Cluster) { c.Header.Suspended = true }, "", ""},
		"missing reports":              {"a:lz4:all", "a:acks=all b:acks=all", func(c *Cluster) { c.LacksReports = true }, "", ""},
	} {
		cluster := retiringCluster(tt.clients, tt.overrides)
		if tt.edit != nil {
			tt.edit(cluster)
		}
		names := func(all []dynconfig.Override) string {
			var ids []string
			for _, o := range all {
				id, hasID := o.Entity.ClientID()
				if !hasID {
					id = "*"
				}
				ids = append(ids, id)
			}
			return strings.Join(ids, " ")
		}
		found := FindRetirements(cluster, set)
		assert.Equal(t, tt.redundant, names(found.Redundant), name)
		assert.Equal(t, tt.unmatched, names(found.Unmatched), name)
	}
}
