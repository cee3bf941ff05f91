package serve

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// simulateFleet returns the reports and groups of 20 teams' applications, some of them misconfigured. The
// result is deterministic.
func simulateFleet(clients int, now time.Time) (all []admin.ClientReport, groups []fleet.ConsumerGroup) {
	r := rand.New(rand.NewPCG(7, uint64(clients)))
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	chance := func(percent int) bool { return r.IntN(100) < percent }
	for app := 0; len(all) < clients; app++ {
		teamName := pick("payments", "orders", "search", "catalog", "fraud", "logistics", "identity", "pricing", "ads", "media",
			"notifications", "data-platform", "billing", "support", "warehouse", "checkout", "inventory", "loyalty", "risk", "mobile")
		base := admin.ClientReport{Report: pushconfig.Report{
			Version: 1, Cluster: "kfake", User: "svc-" + teamName, ClientID: teamName + "-" + pick("api", "worker", "indexer", "sink", "gateway", "ledger", "export", "audit"),
			Software: pick("kgo/v1.22.4", "kgo/v1.22.4", "kgo/v1.20.7", "apache-kafka-java/4.1.2", "librdkafka/2.12.1"), Kind: pushconfig.Producer,
			Application: "example.com/" + teamName + "@v1." + fmt.Sprint(r.IntN(40)) + ".0", IntervalMillis: 300_000, Since: now.Add(-time.Duration(r.IntN(900)) * time.Hour),
		}}
		if app > 100 {
			base.ClientID += fmt.Sprintf("-%d", app)
		}
		configured := map[string]string{"client.id": base.ClientID}
		set := func(percent int, key string, values ...string) {
			if chance(percent) {
				configured[key] = pick(values...)
			}
		}
		if chance(55) {
			base.Kind = pushconfig.Consumer
			base.Group = base.ClientID
			configured["group.id"] = base.Group
			groups = append(groups, fleet.ConsumerGroup{Name: base.Group, Type: "classic", State: "Stable", Assignor: "cooperative-sticky", Lag: int64(r.IntN(5000))})
		}
		set(8, "acks", "1")
		set(30, "linger.ms", "0", "5", "20", "50")
		set(40, "compression.type", "lz4", "zstd", "none")
		set(5, "delivery.timeout.ms", "10000", "30000")
		set(12, "session.timeout.ms", "10000", "30000", "60000")
		set(6, "heartbeat.interval.ms", "10000", "15000")
		set(25, "auto.offset.reset", "earliest", "latest")
		if configured["acks"] == "1" {
			configured["enable.idempotence"] = "false"
		}
		replicas := min(1+r.IntN(60)*r.IntN(60)/60, clients-len(all))
		base.Configs = configsWith(base.Kind, configured)
		for i := range replicas {
			c := base
			c.Instance = fmt.Sprintf("%08x-%04x-4000-a000-%012x", r.Uint32(), r.IntN(1<<16), len(all))
			c.Host = fmt.Sprintf("%s-%05x", c.ClientID, r.IntN(1<<20))
			c.At = now.Add(-time.Duration(r.IntN(300)) * time.Second)
			if i == 1 && chance(10) {
				c.Configs = configsWith(c.Kind, map[string]string{"client.id": c.ClientID, "metadata.max.age.ms": "60000"})
			}
			if c.Group != "" {
				c.Member = "member-" + c.Instance
				g := &groups[len(groups)-1]
				g.Described = append(g.Described, fleet.GroupMember{ID: c.Member, ClientID: c.ClientID, Host: fmt.Sprintf("/10.4.%d.%d", r.IntN(250), r.IntN(250))})
			}
			all = append(all, c)
		}
	}
	for i, id := range []string{"sarama", "consumer-crm-sync-1", "rdkafka", "ml-features"} {
		g := fleet.ConsumerGroup{Name: []string{"reporting-nightly", "crm-sync", "partner-feed", "ml-features"}[i], Type: "classic", State: "Stable", Assignor: "range", Lag: int64(i * 12345)}
		for m := range 3 + 4*i {
			g.Described = append(g.Described, fleet.GroupMember{ID: fmt.Sprint(id, m), ClientID: id, Host: fmt.Sprintf("/10.9.0.%d", m)})
		}
		groups = append(groups, g)
	}
	return all, groups
}

// configsWith returns kgo's default configuration for a kind of client, with the given values set.
func configsWith(kind pushconfig.Kind, configured map[string]string) []sensitive.Clean {
	entries := pushconfig.Defaults(kind)
	for key, value := range configured {
		if !pushconfig.KindsOf(key).Overlaps(kind) {
			continue
		}
		e := sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key)}
		found := false
		for i := range entries {
			if entries[i].Key == key {
				entries[i] = e
				found = true
			}
		}
		if !found {
			entries = append(entries, e)
		}
	}
	clean, _ := sensitive.Filter(entries...)
	return clean
}

func snapshotFileOf(reports []admin.ClientReport) *snapshot.File {
	f := new(snapshot.File)
	for _, r := range reports {
		f.Clients = append(f.Clients, snapshot.Client{Report: r.Report, At: r.At.UTC(), Silent: r.Silent})
	}
	return f
}

// newLargeReader returns a reader that holds a simulated fleet, with overrides and two weeks of snapshots.
func newLargeReader(t testing.TB, clients int) *clusterReader {
	t.Helper()
	now := time.Now()
	all, groups := simulateFleet(clients, now)
	reader := &clusterReader{rules: builtInRules(t), groups: groups, teams: []*team{{}}}
	for days := snapshot.MaxDays - 1; days >= 0; days-- {
		// The older a snapshot is, the more clients it lacks and the more clients run an old version.
		file := snapshotFileOf(all[10*days:])
		file.Taken = now.AddDate(0, 0, -days)
		for i := range file.Clients {
			if c := &file.Clients[i]; len(c.ClientID) < 10+days {
				c.Software = strings.Split(c.Software, "/")[0] + "/1.0.0"
				c.Application = "old@v0.9.0"
			}
		}
		reader.snapshots = append(reader.snapshots, file.Snapshot())
	}
	overrides := admin.Overrides{Header: dynconfig.Header{Version: 1, Name: "simulated"}}
	var events []dynconfig.Event
	for i := 0; i < clients; i += 100 {
		o := newOverride(dynconfig.User(all[i].User).Client(all[i].ClientID), "session.timeout.ms", "60000")
		overrides.All = append(overrides.All, o)
		events = append(events, dynconfig.Event{ID: int64(clients - i), At: o.At, By: o.By, Overrides: []dynconfig.Override{o}})
		reader.topics.Weak = append(reader.topics.Weak, weakTopic{all[i].ClientID, 3, 1})
		reader.topics.Checked = i
	}
	reader.teams[0].history = reader.teams[0].historyRows(events, now)
	reader.teams[0].update(admin.Reports{Clients: all}, overrides, nil, reader.rules, now)
	reader.rebuildModel(t.Context())
	return reader
}
