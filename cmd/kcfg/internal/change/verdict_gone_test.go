package change

import (
	"cmp"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// These tests are about the parts of the verdict that depend on time, or on more than the recent reports.

const succeeds = "^0: "

var (
	hasValue  = reporting("all", pushconfig.Applied, "all")
	hasPolled = reporting("all", pushconfig.Pending, "1")
)

// running gives a report the times of its client's start and of itself, relative to the change.
func running(from, to time.Duration) func(*report) {
	return func(r *report) { r.Since, r.At = changedAt.Add(from), changedAt.Add(to) }
}

func hasClosed(r *report) { r.Closed, r.ClosedAt = true, r.At }

func wasKilled(r *report) { r.Silent = true }

func TestVerdictFailsANewValueWithWhichItsClientsHaveClosed(t *testing.T) {
	const abandoned = "^4: client orders on host-pod closed after it got acks for user alice"
	oldPod, other := running(-time.Hour, 30*time.Second), named("other", true)
	for name, tt := range map[string]struct {
		ended, clients []report
		began, waits   time.Duration // the first read after the change, and the last after the first
		resumed        time.Duration
		want           string
	}{
		"it had applied the value":  {ended: []report{producer(oldPod, hasValue, hasClosed)}, want: abandoned},
		"it had only polled":        {ended: []report{producer(oldPod, hasPolled, hasClosed)}, want: abandoned},
		"another has closed later":  {ended: []report{producer(other, running(-time.Hour, time.Minute), hasClosed), producer(oldPod, hasValue, hasClosed)}, want: abandoned},
		"a retry in four intervals": {ended: []report{producer(oldPod, hasValue, hasClosed)}, began: 239 * time.Second, want: abandoned},
		"a retry after them":        {ended: []report{producer(oldPod, hasValue, hasClosed)}, began: 240 * time.Second, want: succeeds},
		"a watch outlasts them":     {ended: []report{producer(oldPod, hasValue, hasClosed)}, waits: time.Hour, want: abandoned},
		"it had not polled":         {ended: []report{producer(oldPod, hasClosed)}, want: succeeds},
		"it had another value":      {ended: []report{producer(oldPod, reporting("1", pushconfig.Applied, "1"), hasClosed)}, want: succeeds},
		"a job started later":       {ended: []report{producer(running(time.Second, 30*time.Second), hasValue, hasClosed)}, want: succeeds},
		"a running client has it":   {ended: []report{producer(oldPod, hasValue, hasClosed)}, clients: []report{producer(other, hasValue)}, want: succeeds},
		"it had its own override": {
			ended: []report{producer(oldPod, hasValue, hasClosed, func(r *report) { r.Overrides[0].Entity = "client-id" })}, want: succeeds,
		},
		"it was running at the resumption": {
			ended: []report{producer(running(time.Minute, 61*time.Minute), hasValue, hasClosed)}, resumed: time.Hour, began: 62 * time.Minute, want: abandoned,
		},
		"it closed before the resumption": {ended: []report{producer(oldPod, hasValue, hasClosed)}, resumed: time.Minute, began: 2 * time.Minute, want: succeeds},
	} {
		t.Run(name, func(t *testing.T) {
			changes := []dynconfig.Override{acks(alice, none, all)}
			w := world{stored: storing(changes), ended: tt.ended, firstRead: changedAt.Add(cmp.Or(tt.began, time.Minute)), pause: tt.waits}
			w.stored.ResumedAt = changedAt.Add(tt.resumed)
			for _, s := range []subject{subjectOf(w.change(changes)), subjectOf(w.retry(changes)), statusOf(nil)} {
				assert.Regexp(t, tt.want, w.judge(s, tt.clients, tt.clients))
			}
		})
	}
}

func TestVerdictNeedsAClientForTheValueThatReplacesAFailingOneButNotForAnUndo(t *testing.T) {
	changes := []dynconfig.Override{acks(alice, all, one)}
	failing := producer(hasValue, func(r *report) { r.Overrides[0].Problem = "NOT_ENOUGH_REPLICAS" })
	hasNewValue := reporting("1", pushconfig.Applied, "1")
	closed := producer(running(-time.Hour, 30*time.Second), hasNewValue, hasClosed)
	w := world{stored: storing(changes), ended: []report{closed}, past: []report{closed}, firstRead: changedAt.Add(time.Minute)}
	c := w.change(changes, failing)

	live, silent := producer(named("other", true), hasNewValue), producer(hasValue, wasKilled)
	assert.Regexp(t, succeeds, w.judge(subjectOf(c), []report{failing, live}, []report{silent, live}), "it is a rollback")
	assert.Regexp(t, "^4: .*closed after it got", w.judge(subjectOf(c), nil))
	c.IsUndo = true
	assert.Regexp(t, succeeds, w.judge(subjectOf(c), nil))
}

func TestVerdictReadsThePastOnlyForARollbackWithoutAClient(t *testing.T) {
	const unreached = "^4: no client has reported the rollback of acks for user alice, client-id orders, .*stopped reporting, such as orders on host-pod"
	earlier, later, other := running(-3*time.Hour, -2*time.Hour), running(-3*time.Hour, -time.Hour), named("other", true)
	ofJob, lacksKey := func(r *report) { r.ClientID = "job" }, func(r *report) { r.Configs = nil }
	for name, tt := range map[string]struct {
		clients, past []report
		err           error
		want          string
		skipsPast     bool
	}{
		"no client is known":             {want: succeeds},
		"the newest has closed":          {past: []report{producer(earlier), producer(other, later, hasClosed)}, want: succeeds},
		"the newest was cut off":         {past: []report{producer(later), producer(other, earlier, hasClosed)}, want: unreached},
		"another override's has closed":  {past: []report{producer(earlier), producer(other, ofJob, later, hasClosed)}, want: unreached},
		"a newer client lacks the key":   {past: []report{producer(earlier), producer(other, lacksKey, later, hasClosed)}, want: unreached},
		"a live client lacks the key":    {clients: []report{producer(other, lacksKey)}, past: []report{producer(later)}, want: unreached},
		"a killed client lacks the key":  {past: []report{producer(later, lacksKey)}, want: succeeds},
		"the read fails":                 {err: errors.New("no leader"), want: "^4: .*past reports cannot be read: no leader"},
		"one override has a live client": {clients: []report{producer(other, ofJob)}, past: []report{producer(later)}, want: succeeds, skipsPast: true},
	} {
		t.Run(name, func(t *testing.T) {
			changes := []dynconfig.Override{acks(orders, all, none), acks(job, all, none)}
			w := world{stored: storing(changes), past: tt.past, extraErr: tt.err}
			assert.Regexp(t, tt.want, w.judge(subjectOf(w.change(changes)), tt.clients))
			assert.Equal(t, tt.skipsPast, !slices.Contains(w.asked, errNeedsPast))
			assert.Regexp(t, succeeds, w.judge(statusOf(nil), tt.clients))
			assert.Regexp(t, succeeds, w.judge(subjectOf(w.retry(nil)), tt.clients), "a command without an override")
		})
	}
}

func TestVerdictAsksHowAClientEndedIfItsReportMayHaveExpiredBetweenTwoReads(t *testing.T) {
	for name, tt := range map[string]struct {
		pause    time.Duration
		ended    []report
		err      error
		want     string
		readsAll bool
	}{
		"it was killed":       {pause: 4 * time.Minute, ended: []report{producer(wasKilled)}, want: "^4: 1 client fell silent.*host-pod", readsAll: true},
		"it has closed":       {pause: 4 * time.Minute, ended: []report{producer(hasClosed)}, want: succeeds, readsAll: true},
		"it left a tombstone": {pause: 4 * time.Minute, want: succeeds, readsAll: true},
		"another was killed":  {pause: 4 * time.Minute, ended: []report{producer(named("other", true), wasKilled)}, want: succeeds, readsAll: true},
		"the read fails":      {pause: 4 * time.Minute, err: errors.New("no leader"), want: "^4: cannot read.*no leader", readsAll: true},
		"it left sooner":      {pause: 3 * time.Minute, want: succeeds},
	} {
		t.Run(name, func(t *testing.T) {
			changes := []dynconfig.Override{acks(alice, none, all)}
			w := world{stored: storing(changes), ended: tt.ended, extraErr: tt.err, pause: tt.pause}
			assert.Regexp(t, tt.want, w.judge(subjectOf(w.change(changes)), []report{producer()}, nil, nil))
			assert.Equal(t, tt.readsAll, slices.Contains(w.asked, errNeedsEndings))
		})
	}
}

func TestVerdictNamesTheHostsThatATrialHasLost(t *testing.T) {
	const lost = "^4: .*has lost 1 of 2 clients.*host-pod"
	survivor := producer(named("other", true), hasValue)
	killed := producer(running(-time.Hour, time.Minute), hasValue, wasKilled)
	changes := []dynconfig.Override{acks(alice, none, trying(none, 0))}
	for name, tt := range map[string]struct {
		clients, ended []report
		err            error
		want           string
	}{
		"it is no longer listed": {clients: []report{survivor}, ended: []report{killed}, want: lost},
		"a scale-down":           {clients: []report{survivor}, ended: []report{producer(running(-time.Hour, time.Minute), hasValue, hasClosed)}, want: succeeds},
		"another is pending":     {clients: []report{producer(named("other", true))}, ended: []report{killed}, want: lost + "(?s:.*)still pending"},
		"another refuses": {
			clients: []report{producer(named("other", true), reporting("all", pushconfig.Refused, "1"))}, ended: []report{killed}, want: "^2: some clients refused",
		},
		"the read fails": {clients: []report{survivor}, err: errors.New("no leader"), want: "^4: cannot read.*no leader"},
	} {
		t.Run(name, func(t *testing.T) {
			w := world{stored: storing(changes), ended: tt.ended, extraErr: tt.err}
			for _, s := range []subject{subjectOf(w.change(changes)), subjectOf(w.retry(changes)), statusOf(nil)} {
				assert.Regexp(t, tt.want, w.judge(s, tt.clients))
			}
		})
	}
}

func TestVerdictNeedsNoEvidenceOfATrialThatIsSuspendedOrNotSelected(t *testing.T) {
	changes := []dynconfig.Override{acks(alice, trying(none, 90), trying(none, 50)), acks(bob, all, none)}
	w := world{stored: storing(changes), extraErr: errors.New("no leader")}
	clients := []report{producer(hasValue), producer(named("other", true), func(r *report) { r.User = "bob" })}
	assert.Regexp(t, "^4: cannot read", w.judge(statusOf(nil), clients))
	assert.Regexp(t, "^4: cannot read", w.judge(subjectOf(w.change(changes)), clients), "a narrowing")
	assert.Regexp(t, succeeds, w.judge(statusOf(func(e dynconfig.Entity) bool { return e.User() == "bob" }), clients))
	w.stored.Header.Suspended = true
	assert.Regexp(t, succeeds, w.judge(statusOf(nil), []report{producer()}))
}

func TestVerdictHoldsOnlyForTheChangeThatIsStored(t *testing.T) {
	const (
		notVisible = "^4: the change was stored, but cannot be read"
		replaced   = "^4: a later change replaced or removed the override of acks for user alice"
		ended      = "^4: the trial of acks for user alice ended before the rollout did"
	)
	trial, extended := trying(none, 0), trying(none, 0)
	extended.Trial.Until = extended.Trial.Until.Add(time.Hour)
	for name, tt := range map[string]struct {
		watched, latest, stored setting
		seen                    int64
		waits                   time.Duration
		lacksHistory            bool
		want                    string
	}{
		"an old read with a wider trial":  {watched: trying(none, 50), latest: trial, stored: trial, want: notVisible},
		"only another change is visible":  {watched: all, seen: 4, lacksHistory: true, want: notVisible},
		"a removal":                       {watched: all, seen: 4, want: replaced},
		"a running trial":                 {watched: trial, latest: trial, stored: trial, seen: 2, want: succeeds},
		"an applied trial expires":        {watched: trial, latest: trial, seen: 2, waits: time.Hour, want: ended},
		"it expires over the same value":  {watched: trying(all, 0), latest: trying(all, 0), stored: all, seen: 2, waits: time.Hour, want: ended},
		"it expires without a history":    {watched: trial, seen: 2, waits: time.Hour, lacksHistory: true, want: ended},
		"it was confirmed":                {watched: trial, latest: all, stored: all, seen: 4, waits: time.Hour, want: succeeds},
		"it was extended":                 {watched: trial, latest: extended, stored: extended, seen: 4, waits: time.Hour, want: succeeds},
		"it was extended, and then ended": {watched: trial, latest: extended, seen: 4, waits: 2 * time.Hour, want: ended},
		"it was removed before its end":   {watched: trial, seen: 4, waits: time.Hour, want: replaced},
	} {
		t.Run(name, func(t *testing.T) {
			w := world{stored: storing([]dynconfig.Override{acks(alice, none, tt.stored)}), pause: tt.waits}
			w.stored.Seen = tt.seen
			w.history = []dynconfig.Event{{ID: 2, Overrides: []dynconfig.Override{acks(bob, none, all)}}}
			if !tt.lacksHistory {
				w.history[0].Overrides = append(w.history[0].Overrides, acks(alice, none, tt.latest))
			}
			clients := []report{producer(hasValue)}
			assert.Regexp(t, tt.want, w.judge(subjectOf(w.change([]dynconfig.Override{acks(alice, none, tt.watched)})), clients, clients))
		})
	}
}

func TestVerdictOfStatusFailsForItsTargetATransactionOrRetention(t *testing.T) {
	w := world{stored: storing([]dynconfig.Override{acks(job, none, all)})}
	clients := []report{producer()}
	ofEntity := func(target dynconfig.Entity) subject {
		return statusOf(func(e dynconfig.Entity) bool { return e == target })
	}
	assert.Regexp(t, succeeds, w.judge(ofEntity(orders), clients), "only a client matches")
	assert.Regexp(t, succeeds, w.judge(ofEntity(job), clients), "only an override matches")
	assert.Regexp(t, "^2: no reporting client matches", w.judge(ofEntity(bob), clients))

	expiring := statusOf(nil)
	expiring.retentionErr = errors.New("overrides expire")
	assert.Regexp(t, "^2: overrides expire$", w.judge(expiring, clients))

	w.hiddenErr = ErrHidesChange
	assert.Regexp(t, "^4: an open transaction", w.judge(ofEntity(bob), clients), "the hidden change may have the target")
}

func TestVerdictFailsWhileClientsCannotReport(t *testing.T) {
	const blocked = "^4: replicas are missing$"
	value, removal := []dynconfig.Override{acks(alice, none, all)}, []dynconfig.Override{acks(alice, all, none)}
	ofBob := statusOf(func(e dynconfig.Entity) bool { return e == bob })
	for name, clients := range map[string][]report{"the last report looks healthy": {producer(hasValue)}, "it has expired": nil} {
		w := world{stored: storing(value)}
		subjects := []subject{statusOf(nil), subjectOf(w.change(value)), subjectOf(w.retry(value))}
		for _, s := range subjects {
			assert.Regexp(t, succeeds, w.judge(s, clients), name)
		}
		w.reportsOutage = "replicas are missing"
		for _, s := range append(subjects, ofBob) { // bob's clients may be among the missing ones
			assert.Regexp(t, blocked, w.judge(s, clients), name)
		}
	}

	withoutValue := []report{producer()}
	w := world{stored: storing(value), reportsOutage: "replicas are missing"}
	assert.Regexp(t, "^4: replicas are missing\n.*still pending", w.judge(subjectOf(w.change(value)), withoutValue))
	w.stored = storing(removal)
	assert.Regexp(t, blocked, w.judge(subjectOf(w.change(removal)), withoutValue), "the client may have got the value since its report")
}
