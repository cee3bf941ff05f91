package change

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestVerdictFailsARollbackWhoseNewestClientMayBeMissingFromThePast(t *testing.T) {
	const truncated = "^4: no client has reported the rollback of acks for user alice, and .* too many to keep"
	for name, tt := range map[string]struct {
		past []report
		want string
	}{
		"no client is known":        {nil, truncated},
		"one closed in the gap":     {[]report{producer(running(-4*time.Hour, -3*time.Hour), hasClosed)}, truncated},
		"one closed after that gap": {[]report{producer(running(-4*time.Hour, -time.Hour), hasClosed)}, succeeds},
	} {
		changes := []dynconfig.Override{acks(alice, all, none)}
		w := world{stored: storing(changes), past: tt.past, lacksUpTo: changedAt.Add(-2 * time.Hour)}
		assert.Regexp(t, tt.want, w.judge(subjectOf(w.change(changes)), nil), name)
	}
}

func TestVerdictTellsAPodFromALaterJobWhateverTheHostsClock(t *testing.T) {
	for started, want := range map[time.Duration]string{-time.Minute: "^4: .*closed after it got", time.Second: succeeds} {
		for _, skew := range []time.Duration{-time.Hour, time.Hour} {
			ended := producer(running(started, 30*time.Second), hasValue, hasClosed)
			ended.Since, ended.ClosedAt = ended.Since.Add(skew), ended.ClosedAt.Add(skew)
			changes := []dynconfig.Override{acks(alice, none, all)}
			w := world{stored: storing(changes), ended: []report{ended}, firstRead: changedAt.Add(time.Minute)}
			assert.Regexp(t, want, w.judge(subjectOf(w.change(changes)), nil), skew)
		}
	}
}

func TestVerdictKeepsTheWarningOfIncompleteReportsBesideAnother(t *testing.T) {
	changes := []dynconfig.Override{acks(alice, none, trying(none, 0)), acks(bob, none, all)}
	changes[1].Key, changes[1].Standing = dynconfig.FetchMinBytes, new("2") // which no client uses
	w := world{stored: storing(changes), lacksUpTo: readAt}
	clients := []report{producer(hasValue)}
	assert.Regexp(t, "^0: no client has reported.*; the reports may not reach back", w.judge(subjectOf(w.change(changes)), clients))
	assert.Regexp(t, "^0: the reports may not reach back", w.judge(subjectOf(w.change(changes[:1])), clients))
}

func TestVerdictOfStatusSpeaksOnlyOfTheSelectedClients(t *testing.T) {
	onlyReports := func(id string) report {
		return producer(named(id, true), func(r *report) { r.ClientID, r.Accepts = id, nil })
	}
	consumer := producer(named("reader", true), hasPolled, func(r *report) { r.ClientID, r.Kind = "reader", pushconfig.Consumer })
	healthy, replaced := producer(hasValue), process(-3600, 10, hasValue, hasClosed)
	const unused = "^0: no selected client has reported the change of acks for user alice, because no running selected client uses it"
	for name, tt := range map[string]struct {
		selected                string
		running, ended, stopped []report
		want                    string
	}{
		"a consumer":                {selected: "reader", running: []report{healthy, consumer}, want: unused},
		"a producer":                {selected: "orders", running: []report{healthy, consumer}, want: "^0: $"},
		"another one's deployment":  {selected: "legacy", running: []report{healthy, onlyReports("legacy")}, ended: []report{replaced}, want: unused},
		"its own client has closed": {selected: "orders", running: []report{onlyReports("orders")}, ended: []report{replaced}, want: "^4: .*no running selected client has"},
		"another one's job":         {selected: "legacy", running: []report{healthy, onlyReports("legacy")}, stopped: []report{onlyReports("job")}, want: unused},
		"its own job":               {selected: "job", running: []report{healthy, onlyReports("job")}, stopped: []report{onlyReports("job")}, want: "^4: no selected client can use"},
	} {
		w := world{stored: storing([]dynconfig.Override{acks(alice, none, all)}), ended: tt.ended, stopped: tt.stopped, firstRead: changedAt.Add(3 * time.Minute)}
		isSelected := func(e dynconfig.Entity) bool { return e == alice.Client(tt.selected) }
		assert.Regexp(t, tt.want, w.judge(statusOf(isSelected), tt.running), name)
	}
}
