//go:build synctests

package promises

import (
	"cmp"
	"fmt"
	"slices"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// happen makes an event happen, lets the members work, and returns what was seen.
func (w *world) happen(step int, e event) seen {
	w.do(e)
	time.Sleep(settle)
	for _, m := range w.members {
		if w.producer == "transactional" {
			w.problem(m.id, m.BeginTransaction())
		}
		for p := range int32(partitions) {
			w.problem(m.id, m.ProduceSync(w.Context(), &kgo.Record{Topic: topic, Partition: p, Value: fmt.Append(nil, m.id, " ", step, p)}).FirstErr())
		}
		if w.producer == "transactional" {
			w.problem(m.id, m.EndTransaction(w.Context(), kgo.TryCommit))
		}
	}
	w.problem("traveler", w.traveler.Ping(w.Context()))
	time.Sleep(30 * time.Second)
	synctest.Wait()
	s := w.take()
	_, s.generation = w.members[0].GroupMetadata()
	return s
}

func (w *world) do(e event) {
	i := e.n % max(1, len(w.members))
	switch {
	case e.kind == "start" && len(w.members) < 3:
		w.start(false, append(w.base(), w.opts()...))
	case e.kind == "clone" && len(w.members) < 3:
		w.start(true, slices.Clone(w.members[i].Opts()))
	case e.kind == "close" && len(w.members) > 1:
		w.members[i].Close()
		w.members = slices.Delete(w.members, i, i+1)
	case e.kind == "rebalance":
		w.members[i].ForceRebalance()
	case e.kind == "broker": // it dies, and is back before any session ends
		addr := w.home.ListenAddrs()[e.n%2]
		w.network.Refuse(addr, true)
		w.network.Break(addr)
		time.Sleep(500 * time.Millisecond)
		w.network.Refuse(addr, false)
	case e.kind == "user":
		w.green.Store(!w.green.Load())
	case e.kind == "cluster":
		w.away.Store(!w.away.Load())
		require.NoError(w, w.traveler.UpdateSeedBrokers(map[bool]*kfake.Cluster{false: w.home, true: w.other}[w.away.Load()].ListenAddrs()...))
	case e.kind == "rights" && w.sasl, e.kind == "restore" && w.denied:
		w.flipRights()
	}
	switch {
	case w.mode != operated:
	case e.kind == "suspend":
		w.suspended = !w.suspended
		require.NoError(w, w.admin.Suspend(w.Context(), client.Change{}, w.suspended))
	case e.kind == "override" && e.forAll:
		w.override(dynconfig.Target{Entity: dynconfig.User(w.user()), Key: e.key}, e.value)
	case e.kind == "override":
		w.override(dynconfig.Target{Entity: dynconfig.User(w.user()).Client(w.members[i].id), Key: e.key}, e.value)
	case e.kind == "restore":
		for target := range w.set {
			w.override(target, "")
		}
	}
}

func (w *world) flipRights() {
	deny := acls().Deny("User:*").DenyHosts("*").Topics("_kcfg_clients", "_kcfg_dynamic_configs")
	var err error
	if w.denied, w.wasDenied = !w.denied, true; w.denied {
		_, err = w.kafka.CreateACLs(w.Context(), deny)
	} else {
		_, err = w.kafka.DeleteACLs(w.Context(), deny)
	}
	require.NoError(w, err)
}

// override sets a value, or removes it if it is empty.
func (w *world) override(t dynconfig.Target, value string) {
	a := client.Alteration{Entity: t.Entity, Set: map[string]string{t.Key: value}}
	if w.set[t] = value; value == "" {
		a.Set, a.Delete = nil, []string{t.Key}
	}
	_, err := w.admin.AlterOverrides(w.Context(), client.Change{}, a)
	require.NoError(w, err)
}

// wanted returns what the operator has set for a client, empty for nothing.
func (w *world) wanted(id, key string) string {
	if w.suspended || id == "traveler" && w.away.Load() {
		return ""
	}
	user := dynconfig.User(w.user())
	return cmp.Or(w.set[dynconfig.Target{Entity: user.Client(id), Key: key}], w.set[dynconfig.Target{Entity: user, Key: key}])
}
