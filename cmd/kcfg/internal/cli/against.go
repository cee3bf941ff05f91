package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// against prints what changed since a file was saved. An application counts as a whole if one of
// its clients is selected, then or now.
func (a *app) against(ctx context.Context, path string, chosen *selection, keys []string) error {
	before, err := snapshot.Read(path)
	if err != nil {
		return err
	}
	for _, key := range keys {
		if right := rules.Misspelled(key); pushconfig.KindsOf(key) == 0 && right != "" {
			a.warn("unknown key %s: did you mean %s?", key, right)
		}
	}
	everyone := selection{file: chosen.file}
	return a.reports(ctx, &everyone, func(all []*fleet.Client) error {
		chosen.rules, chosen.now = everyone.rules, everyone.now
		now := snapshot.FileOfClients(all)
		if len(all) > 0 && len(before.Clients) > 0 && all[0].Cluster != before.Clients[0].Cluster {
			a.warn("the snapshot is from a different cluster")
		}
		was, is, found := before.Applications(), now.Applications(), []snapshot.Application{}
		for _, one := range now.Snapshot().Since(before.Snapshot()) {
			one.Changes = slices.DeleteFunc(one.Changes, func(c snapshot.Change) bool { return keys != nil && !slices.Contains(keys, c.Key) })
			if (keys == nil || len(one.Changes) > 0) && slices.ContainsFunc(slices.Concat(was[one.Key], is[one.Key]), func(c snapshot.Client) bool {
				asSaved := fleet.Scope{Now: chosen.now}
				return chosen.of(asSaved.Clients([]admin.ClientReport{{Report: c.Report, Silent: c.Silent}}, chosen.rules)) != nil
			}) {
				found = append(found, one)
			}
		}
		return a.print.Print(map[string]any{"since": before.Taken, "applications": found}, func(t *output.Table) {
			changedTable(t, found)
			t.Line("%s changed since %s.", count(len(found), "application"), cmp.Or(moment(before.Taken), "the snapshot"))
		})
	})
}

func changedTable(t *output.Table, all []snapshot.Application) {
	if len(all) > 0 {
		t.Header("APPLICATION", "USER", "CHANGE")
	}
	for _, a := range all {
		if a.State != snapshot.Changed {
			t.Row(&a.Name, a.User, output.Word(a.State+" ("+count(a.Clients, "client")+")"))
		}
		for _, c := range a.Changes {
			why := count(c.Clients, "client")
			if c.Override != "" {
				why += ", an override " + c.Override
			} else if c.Release != "" {
				why += ", since release " + output.Quote(c.Release)
			}
			t.Row(&a.Name, a.User, output.Word(fmt.Sprintf("%s %s -> %s (%s)", output.Quote(c.Key), output.Quote(c.From), output.Quote(c.To), why)))
		}
	}
}
