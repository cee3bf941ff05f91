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

// printDriftSince implements "kcfg drift --against": it prints what changed since the snapshot at path was
// saved. An application is compared as a whole if the filter selects any of its clients, either in the
// snapshot or now. If keys is not nil, only changes of those keys are printed.
func (a *app) printDriftSince(ctx context.Context, path string, filter *clientFilter, keys []string) error {
	before, err := snapshot.Read(path)
	if err != nil {
		return err
	}
	for _, key := range keys {
		if suggestion := rules.Misspelled(key); pushconfig.KindsOf(key) == 0 && suggestion != "" {
			a.warn("unknown key %s: did you mean %s?", key, suggestion)
		}
	}
	unfiltered := clientFilter{rulesFile: filter.rulesFile}
	return a.withClients(ctx, &unfiltered, func(all []*fleet.Client) error {
		filter.rules = unfiltered.rules
		filter.now = unfiltered.now
		current := snapshot.FileOfClients(all)
		if len(all) > 0 && len(before.Clients) > 0 && all[0].Cluster != before.Clients[0].Cluster {
			a.warn("the snapshot is from a different cluster")
		}
		savedApps, currentApps := before.Applications(), current.Applications()
		diffs := []snapshot.Application{}
		for _, diff := range current.Snapshot().Since(before.Snapshot()) {
			diff.Changes = slices.DeleteFunc(diff.Changes, func(c snapshot.Change) bool { return keys != nil && !slices.Contains(keys, c.Key) })
			if (keys == nil || len(diff.Changes) > 0) && slices.ContainsFunc(slices.Concat(savedApps[diff.Key], currentApps[diff.Key]), func(c snapshot.Client) bool {
				asSaved := fleet.Scope{Now: filter.now}
				return filter.selectFrom(asSaved.Clients([]admin.ClientReport{{Report: c.Report, Silent: c.Silent}}, filter.rules)) != nil
			}) {
				diffs = append(diffs, diff)
			}
		}
		return a.printer.Print(map[string]any{"since": before.Taken, "applications": diffs}, func(t *output.Table) {
			snapshotDiffTable(t, diffs)
			t.Line("%s changed since %s.", pluralize(len(diffs), "application"), cmp.Or(formatTime(before.Taken), "the snapshot"))
		})
	})
}

// snapshotDiffTable prints the applications that were added, removed or changed since a snapshot.
func snapshotDiffTable(t *output.Table, all []snapshot.Application) {
	if len(all) > 0 {
		t.Header("APPLICATION", "USER", "CHANGE")
	}
	for _, a := range all {
		if a.State != snapshot.Changed {
			t.Row(&a.Name, a.User, output.Word(a.State+" ("+pluralize(a.Clients, "client")+")"))
		}
		for _, c := range a.Changes {
			detail := pluralize(c.Clients, "client")
			if c.Override != "" {
				detail += ", an override " + c.Override
			} else if c.Release != "" {
				detail += ", since release " + output.Quote(c.Release)
			}
			t.Row(&a.Name, a.User, output.Word(fmt.Sprintf("%s %s -> %s (%s)", output.Quote(c.Key), output.Quote(c.From), output.Quote(c.To), detail)))
		}
	}
}
