package change

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

type (
	report  = admin.ClientReport
	setting = dynconfig.Setting
)

var (
	changedAt = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	readAt    = changedAt.Add(10 * time.Minute)

	alice, bob     = dynconfig.User("alice"), dynconfig.User("bob")
	orders, job    = alice.Client("orders"), alice.Client("job")
	none, one, all = setting{}, setting{Standing: new("1")}, setting{Standing: new("all")}
)

// trying adds a trial of acks=all to a setting.
func trying(s setting, percent int) setting {
	s.Trial = &dynconfig.Trial{Value: new("all"), Percent: percent, Until: readAt.Add(time.Hour)}
	return s
}

// acks returns a change of acks.
func acks(e dynconfig.Entity, before, after setting) dynconfig.Override {
	return dynconfig.Override{Entity: e, Key: dynconfig.Acks, Setting: after, Before: before, At: changedAt}
}

// producer returns the report of a producer of alice with the client ID orders, which has acks=1 and knows no override.
// A canary of 50% selects it.
func producer(edits ...func(*report)) report {
	r := report{At: readAt, Report: pushconfig.Report{
		Instance: "pod", User: "alice", ClientID: "orders", Kind: pushconfig.Producer, IntervalMillis: 60_000,
		Accepts: []string{dynconfig.Acks}, Limits: pushconfig.Limits{MinAcks: "1"},
	}}
	r.Configs, _ = sensitive.Filter(sensitive.Entry{Key: dynconfig.Acks, Value: "1", Type: pushconfig.TypeOf(dynconfig.Acks)})
	named("pod", true)(&r)
	for _, edit := range edits {
		edit(&r)
	}
	return r
}

func named(prefix string, isInCanary bool) func(*report) {
	return func(r *report) {
		canary := dynconfig.Trial{Percent: 50}
		for i := 0; i == 0 || canary.Covers(r.Instance) != isInCanary; i++ {
			r.Instance = fmt.Sprint(prefix, i)
		}
		r.Host = "host-" + prefix
	}
}

func reporting(value string, state pushconfig.State, inForce string) func(*report) {
	return func(r *report) {
		r.Overrides = []pushconfig.Override{{Key: dynconfig.Acks, Entity: "user", Value: value, State: state, InForce: inForce, Own: "1"}}
	}
}

func TestVerdict(t *testing.T) {
	const (
		ok           = "^0: $"
		unconfirmed  = "^0: no client has reported the change of acks for user "
		failing      = "^2: the override of acks for user alice is failing"
		refusing     = "^2: some clients refused"
		pending      = "^4: an override is still pending"
		rolledBack   = "^4: every failing value is already rolled back"
		unreachable  = "^4: some clients with an override cannot poll"
		suspended    = "^4: overrides are suspended.*kcfg resume"
		fellSilent   = "^4: 1 client fell silent.*orders on host-other.*kcfg undo"
		untested     = "^4: the trial of acks for user .* is untested"
		unusable     = "^4: no client can use acks for user "
		lost         = "^4: .*has lost 1 of 1 client.*host-pod"
		unreached    = "^4: no client has reported the rollback of acks for user alice.* are silent"
		inapplicable = "^4: acks for user .* is not applicable to its clients"
	)
	var (
		applied, appliedOne = reporting("all", pushconfig.Applied, "all"), reporting("1", pushconfig.Applied, "1")
		idle, refused       = reporting("all", pushconfig.Pending, "1"), reporting("all", pushconfig.Refused, "1")
		other, outside      = named("other", true), named("other", false)

		fails       = func(r *report) { applied(r); r.Overrides[0].Problem = "NOT_ENOUGH_REPLICAS" }
		byID        = func(r *report) { r.Overrides[0].Entity = "client-id" }
		silent      = func(r *report) { r.Silent = true }
		closed      = func(r *report) { r.Closed = true }
		cannotPoll  = func(r *report) { r.PollProblem = "denied" }
		onlyReports = func(r *report) { r.Accepts = nil }
		lacksKey    = func(r *report) { r.Accepts, r.Configs, r.Kind = nil, nil, pushconfig.Consumer }
		consumes    = func(r *report) { r.Kind = pushconfig.Consumer; reporting("all", pushconfig.NotApplicable, "1")(r) }
		ofBob       = func(r *report) { r.User = "bob"; other(r) }
		ofJob       = func(r *report) { r.ClientID = "job"; other(r) }
	)
	type changes = []dynconfig.Override
	type reports = []report
	value, removal := changes{acks(alice, none, all)}, changes{acks(alice, all, none)}
	trial, canary := changes{acks(alice, none, trying(none, 0))}, changes{acks(alice, one, trying(one, 50))}
	twoUsers, twoIDs := changes{acks(alice, none, all), acks(bob, none, all)}, changes{acks(orders, none, all), acks(job, none, all)}
	outsideCanary := acks(bob, none, trying(none, 50))
	outsideCanary.OutsideCanary = true
	ended := acks(alice, none, setting{Trial: &dynconfig.Trial{Value: new("all"), Until: changedAt}})

	for name, tt := range map[string]struct {
		changes             changes
		isUndo, isSuspended bool
		isAllUsers          bool
		earlier, clients    reports // at a previous read of the watch, and now
		stopped             reports
		reportsErr          error
		want                string
		// These differ from want only if the first run knows more: what it has seen, or that it is a rollback.
		retry, status string
	}{
		"applied":                        {changes: value, clients: reports{producer(applied)}, want: ok},
		"applied beside an idle client":  {changes: value, clients: reports{producer(applied), producer(other, idle)}, want: ok},
		"no override":                    {clients: reports{producer()}, want: ok},
		"idle":                           {changes: value, clients: reports{producer(idle)}, want: unconfirmed},
		"a consumer that may produce":    {changes: value, clients: reports{producer(consumes)}, want: unconfirmed},
		"not applicable":                 {changes: value, clients: reports{producer(onlyReports)}, want: inapplicable, status: unconfirmed},
		"not applicable to one client":   {changes: value, clients: reports{producer(onlyReports), producer(other, applied)}, want: ok},
		"not applicable beside a job":    {changes: value, clients: reports{producer(onlyReports)}, stopped: reports{producer(ofJob, closed)}, want: unconfirmed},
		"not applicable without the key": {changes: value, clients: reports{producer(lacksKey)}, want: unconfirmed},
		"not applicable to one user":     {changes: twoUsers, clients: reports{producer(applied), producer(ofBob, onlyReports)}, want: inapplicable, status: ok},
		"not applicable to one of all":   {changes: twoUsers, isAllUsers: true, clients: reports{producer(applied), producer(ofBob, onlyReports)}, want: ok},
		"not applicable after an undo":   {changes: value, isUndo: true, clients: reports{producer(onlyReports)}, want: unconfirmed, retry: inapplicable},
		"an unknown job":                 {changes: value, want: unconfirmed},
		"two idle overrides":             {changes: twoUsers, clients: reports{producer(idle), producer(ofBob, idle)}, want: unconfirmed + "alice and 1 other override,"},
		"one of two overrides is idle":   {changes: twoUsers, clients: reports{producer(applied), producer(ofBob, idle)}, want: unconfirmed + "bob,"},

		"failing":                       {changes: value, clients: reports{producer(fails), producer(other, applied)}, want: failing},
		"failing beside a pending":      {changes: value, clients: reports{producer(fails), producer(other)}, want: failing},
		"closed while failing":          {changes: value, clients: reports{producer(fails, closed)}, want: failing},
		"refused":                       {changes: value, clients: reports{producer(refused), producer(other, applied)}, want: refusing},
		"refused beside a pending":      {changes: value, clients: reports{producer(refused), producer(other)}, want: pending},
		"pending":                       {changes: value, clients: reports{producer(applied), producer(other)}, want: pending},
		"has the value but cannot poll": {changes: value, clients: reports{producer(applied, cannotPoll)}, want: unreachable},
		"reports are missing":           {changes: value, clients: reports{producer(fails)}, reportsErr: errors.New("no leader"), want: "^4: no leader"},
		"reports of a rollback missing": {changes: removal, reportsErr: errors.New("no leader"), want: "^4: no leader"},

		"all clients are silent":        {changes: value, clients: reports{producer(applied, silent)}, want: unusable},
		"silent beside a consumer":      {changes: value, clients: reports{producer(silent), producer(other, lacksKey)}, want: unusable},
		"silent beside another value":   {changes: twoUsers, clients: reports{producer(applied), producer(ofBob, silent)}, want: unusable + "bob"},
		"a silent consumer":             {changes: value, clients: reports{producer(lacksKey, silent)}, want: unconfirmed},
		"one client was already silent": {changes: value, earlier: reports{producer(other, silent)}, clients: reports{producer(applied), producer(other, silent)}, want: ok},
		"one client falls silent": {
			changes: value, earlier: reports{producer(other)}, clients: reports{producer(applied), producer(other, silent)}, want: fellSilent, retry: ok,
		},
		"the only client falls silent": {
			changes: value, earlier: reports{producer(other)}, clients: reports{producer(other, silent)}, want: fellSilent, retry: unusable,
		},
		"a silent client's report expires": {
			changes: value, earlier: reports{producer(other), producer(other, silent)}, clients: reports{producer(applied)}, want: fellSilent, retry: ok,
		},
		"a silent client reports again": {changes: value, earlier: reports{producer(), producer(silent)}, clients: reports{producer(applied)}, want: ok},
		"a consumer falls silent": {
			changes: value, earlier: reports{producer(other, lacksKey)}, clients: reports{producer(applied), producer(other, lacksKey, silent)}, want: ok,
		},
		"another user's client falls silent": {changes: value, earlier: reports{producer(ofBob)}, clients: reports{producer(applied), producer(ofBob, silent)}, want: ok},
		"a pod is replaced":                  {changes: value, earlier: reports{producer(other)}, clients: reports{producer(applied)}, want: ok},

		"a job":                            {changes: value, stopped: reports{producer(closed)}, want: unconfirmed},
		"a job ends during the watch":      {changes: value, earlier: reports{producer()}, stopped: reports{producer(closed)}, want: unconfirmed},
		"a job beside a consumer":          {changes: value, clients: reports{producer(other, lacksKey)}, stopped: reports{producer(closed)}, want: unconfirmed},
		"a job beside a service":           {changes: twoIDs, clients: reports{producer(applied, byID)}, stopped: reports{producer(ofJob, closed)}, want: unconfirmed + "alice, client-id job"},
		"a job cannot poll":                {changes: value, stopped: reports{producer(closed, cannotPoll)}, want: unusable},
		"a job only reports":               {changes: value, stopped: reports{producer(closed, onlyReports)}, want: unusable},
		"a job lacks the key":              {changes: value, stopped: reports{producer(closed, lacksKey)}, want: unconfirmed},
		"one of two jobs can use it":       {changes: value, stopped: reports{producer(closed, cannotPoll), producer(ofJob, closed)}, want: unconfirmed},
		"another user's job cannot poll":   {changes: value, stopped: reports{producer(ofBob, closed, cannotPoll)}, want: unconfirmed},
		"a named job only reports":         {changes: twoIDs, clients: reports{producer(applied, byID)}, stopped: reports{producer(ofJob, closed, onlyReports)}, want: unusable},
		"a named user only reports":        {changes: twoUsers, clients: reports{producer(applied)}, stopped: reports{producer(ofBob, closed, onlyReports)}, want: unusable + "bob", status: ok},
		"one of all users only reports":    {changes: twoUsers, isAllUsers: true, clients: reports{producer(applied)}, stopped: reports{producer(ofBob, closed, onlyReports)}, want: ok},
		"one of all users only consumes":   {changes: twoUsers, clients: reports{producer(applied), producer(ofBob, lacksKey)}, want: ok},
		"one of all users cannot poll":     {changes: twoUsers, clients: reports{producer(applied)}, stopped: reports{producer(ofBob, closed, cannotPoll)}, want: unusable + "bob"},
		"a job has its own override":       {changes: changes{acks(alice, none, one), acks(job, none, all)}, stopped: reports{producer(ofJob, closed)}, want: unconfirmed},
		"a value during a suspension":      {changes: value, isSuspended: true, clients: reports{producer()}, want: suspended, status: ok},
		"a job's value while suspended":    {changes: value, isSuspended: true, want: suspended, status: ok},
		"a removal during a suspension":    {changes: removal, isSuspended: true, clients: reports{producer()}, want: ok},
		"a suspension has not yet arrived": {changes: value, isSuspended: true, clients: reports{producer(applied)}, want: pending},

		"a trial":                               {changes: trial, clients: reports{producer(applied), producer(other, idle)}, want: ok},
		"an idle trial":                         {changes: trial, clients: reports{producer(idle)}, want: untested},
		"a trial of a consumer":                 {changes: trial, clients: reports{producer(consumes)}, want: untested},
		"a trial without a client":              {changes: trial, want: untested},
		"a trial of a job":                      {changes: trial, stopped: reports{producer(applied, closed)}, want: untested},
		"a trial of a silent client":            {changes: trial, clients: reports{producer(applied, silent)}, want: lost},
		"a trial that has ended":                {changes: changes{ended}, clients: reports{producer()}, want: ok},
		"a canary":                              {changes: canary, clients: reports{producer(applied), producer(outside, appliedOne)}, want: ok},
		"an idle canary":                        {changes: canary, clients: reports{producer(idle), producer(outside, appliedOne)}, want: untested},
		"a deployment has emptied it":           {changes: canary, clients: reports{producer(outside, appliedOne)}, want: untested},
		"a user outside the canary":             {changes: changes{trial[0], outsideCanary}, clients: reports{producer(applied), producer(ofBob, outside)}, want: ok},
		"one user's trial has lost a pod":       {changes: changes{trial[0], acks(bob, none, trying(none, 50))}, clients: reports{producer(applied), producer(ofBob, outside)}, want: untested},
		"a trial beside an applied value":       {changes: changes{acks(orders, none, all), acks(job, none, trying(none, 0))}, clients: reports{producer(applied, byID)}, want: untested},
		"a removal":                             {changes: removal, clients: reports{producer()}, want: ok},
		"a pending removal":                     {changes: removal, clients: reports{producer(applied)}, want: pending},
		"failing after a removal":               {changes: removal, clients: reports{producer(fails)}, want: rolledBack},
		"failing after a new value":             {changes: changes{acks(alice, all, one)}, clients: reports{producer(fails)}, want: rolledBack},
		"a removal beside a crashed pod":        {changes: removal, earlier: reports{producer(other, applied)}, clients: reports{producer(), producer(other, applied, silent)}, want: ok},
		"a removal after all have crashed":      {changes: removal, earlier: reports{producer(applied)}, clients: reports{producer(applied, silent)}, want: unreached, status: ok},
		"a removal after silent reports expire": {changes: removal, earlier: reports{producer(applied, silent)}, want: unreached, retry: unconfirmed, status: ok},
		"a removal after a client is back":      {changes: removal, earlier: reports{producer(applied, silent), producer()}, want: unconfirmed, status: ok},
		"a removal beside a live consumer":      {changes: removal, clients: reports{producer(applied, silent), producer(other, lacksKey)}, want: unreached, status: ok},
		"a removal beside a silent consumer":    {changes: removal, clients: reports{producer(lacksKey, silent)}, want: unconfirmed, status: ok},
		"a removal that misses one client ID": {
			changes: changes{acks(orders, all, none), acks(job, all, none)}, clients: reports{producer(), producer(ofJob, silent)}, want: unreached, status: ok,
		},
		"the end of a canary reaches another pod": {
			changes: changes{acks(alice, trying(none, 50), none)}, clients: reports{producer(applied, silent), producer(outside)}, want: ok,
		},
		"the end of a canary reaches no pod": {
			changes: changes{acks(alice, trying(none, 50), none)}, clients: reports{producer(outside, silent)}, want: unreached, status: ok,
		},
		"a removal for an unknown job":     {changes: removal, want: unconfirmed, status: ok},
		"a removal for a job without ACLs": {changes: removal, stopped: reports{producer(closed, cannotPoll)}, want: unconfirmed, status: ok},
		"a removal for a service and job":  {changes: changes{acks(orders, all, none), acks(job, all, none)}, clients: reports{producer()}, want: ok},
		"an undo of a removal, while idle": {changes: value, isUndo: true, clients: reports{producer(idle)}, want: unconfirmed},
		"an undo that is refused":          {changes: value, isUndo: true, clients: reports{producer(refused)}, want: refusing},
		"an undo beside crashed clients": {
			changes: changes{acks(alice, all, one)}, isUndo: true, earlier: reports{producer(other, applied)}, clients: reports{producer(other, applied, silent)},
			want: unreached, retry: unusable, status: fellSilent,
		},
		"narrowing a canary that has crashed": {
			changes: changes{acks(alice, trying(none, 90), trying(none, 50))}, clients: reports{producer(applied, silent), producer(outside)},
			want: lost,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := world{stored: storing(tt.changes), stopped: tt.stopped, reportsErr: tt.reportsErr}
			w.stored.Header.Suspended = tt.isSuspended
			reads := append(slices.Collect(slices.Chunk(tt.earlier, 1)), tt.clients)
			first, retry := w.change(tt.changes), w.retry(tt.changes)
			first.IsUndo, first.needsClient, retry.needsClient = tt.isUndo, !tt.isAllUsers && !tt.isUndo, !tt.isAllUsers
			assert.Regexp(t, tt.want, w.judge(subjectOf(first), reads...), "the first run")
			assert.Regexp(t, cmp.Or(tt.retry, tt.want), w.judge(subjectOf(retry), tt.clients), "a retry")
			assert.Regexp(t, cmp.Or(tt.status, tt.want), w.judge(statusOf(nil), reads...), "kcfg status --watch")
		})
	}
}

// world answers the reads of a watch.
type world struct {
	stored     admin.Overrides
	history    []dynconfig.Event
	stopped    []report
	ended      []report // since the change
	past       []report
	reportsErr error
	extraErr   error // of every read that the verdict asks for
	hiddenErr  error
	lacksUpTo  time.Time // if set, the endings and the past lack earlier reports

	reportsOutage string

	firstRead time.Time     // readAt by default
	pause     time.Duration // between two reads
	asked     []missingReadError
}

// storing returns the overrides after some changes, whose plan had seen offset 0.
func storing(changes []dynconfig.Override) admin.Overrides {
	stored := admin.Overrides{Header: dynconfig.Header{Version: 1, IntervalMillis: 60_000}, Seen: 2}
	stored.All = slices.DeleteFunc(slices.Clone(changes), func(o dynconfig.Override) bool { return o.Setting == none })
	return stored
}

// change returns the change that has written some overrides. Its plan knows the given clients.
func (w *world) change(changes []dynconfig.Override, clients ...report) *Change {
	state := &State{Cluster: plan.Cluster{Now: cmp.Or(w.firstRead, readAt), Clients: clients}}
	state.Header = w.stored.Header
	for _, o := range changes {
		if o.Before != none {
			state.All = append(state.All, acks(o.Entity, none, o.Before))
		}
	}
	return New(state, changes)
}

// retry returns the empty change of a command that is repeated.
func (w *world) retry(changes []dynconfig.Override) *Change {
	c := New(&State{Cluster: plan.Cluster{Overrides: w.stored, Now: cmp.Or(w.firstRead, readAt)}}, nil)
	c.named = rolloutsOf(changes)
	return c
}

func statusOf(match func(dynconfig.Entity) bool) subject {
	q := Inquiry{Match: match}
	return subject{selectRollouts: q.rollouts, inquiry: q}
}

// judge returns the verdict of a watch whose time is up after some reads of the clients.
func (w *world) judge(s subject, reads ...[]report) string {
	e, now := newEvidence(s), cmp.Or(w.firstRead, readAt)
	for _, clients := range reads {
		state := &State{Cluster: plan.Cluster{Overrides: w.stored, Clients: clients, Stopped: w.stopped, Now: now}, reportsErr: w.reportsErr, history: w.history}
		state.closed = slices.DeleteFunc(slices.Clone(w.ended), func(r report) bool { return !r.Closed || now.Sub(r.At) > 5*time.Minute })
		e.add(state, fleet.NewScope("", w.stored, w.history, now))
		e.remember()
		now = now.Add(w.pause)
	}
	w.asked = nil
	for {
		warning, err := verdict(e)
		read, isMissing := errors.AsType[missingReadError](err)
		if !isMissing {
			return describeVerdict(warning, err)
		}
		switch w.asked = append(w.asked, read); read {
		case errNeedsEndings:
			ended := slices.DeleteFunc(slices.Concat(w.ended, e.state.Clients), func(r report) bool { return r.IsLive() || r.At.Before(e.endingsSince()) })
			e.endings = &endings{admin.Endings{Clients: ended, IsComplete: w.lacksUpTo.IsZero()}, e.state.Clients, w.history, w.extraErr}
		case errNeedsPast:
			e.past = &past{admin.Reports{Closed: w.past, Since: w.lacksUpTo, Truncated: !w.lacksUpTo.IsZero()}, w.extraErr}
		case errNeedsShortages:
			e.shortages = new(fleet.Shortages)
		case errNeedsReportsOutage:
			e.reportsOutage = &w.reportsOutage
		case errNeedsSnapshot:
			e.state.hiddenErr = &w.hiddenErr
		}
	}
}

// describeVerdict returns the exit status and the message of a verdict.
func describeVerdict(warning string, err error) string {
	_, isUnproven := errors.AsType[UnprovenError](err)
	switch {
	case err == nil:
		return "0: " + warning
	case isUnproven, mayPass(err), errors.Is(err, ErrReplaced), errors.Is(err, ErrHidesChange):
		return "4: " + err.Error()
	}
	return "2: " + err.Error()
}

func TestAWatchTreatsTheGuardsRollbacksAndRemovalsAsRollbacks(t *testing.T) {
	extended, shortened, ofRemoval, expired := trying(none, 50), trying(none, 50), trying(all, 50), trying(none, 90)
	extended.Trial.Until, shortened.Trial.Until = readAt.Add(2*time.Hour), readAt.Add(time.Minute)
	ofRemoval.Trial.Value, expired.Trial.Until = nil, changedAt
	canary, refilled := trying(none, 50), trying(none, 20)
	canary.Trial.StartedBy, refilled.Trial.StartedBy = changedAt, readAt
	for name, tt := range map[string]struct {
		before, after setting
		want          bool
	}{
		"a removal":                           {all, none, true},
		"the end of a trial":                  {trying(none, 50), none, true},
		"the end of a trial over a value":     {trying(one, 50), one, true},
		"a narrowing":                         {trying(one, 0), trying(one, 50), true},
		"an earlier end":                      {trying(none, 50), shortened, true},
		"a removal below a trial":             {trying(one, 50), trying(none, 50), true},
		"a value":                             {none, all, false},
		"another value":                       {all, one, false},
		"another reason":                      {all, all, false},
		"another reason for a trial":          {trying(none, 50), trying(none, 50), false},
		"the same trial":                      {trying(none, 50), trying(none, 50), false},
		"a trial":                             {none, trying(none, 50), false},
		"a trial of a removal":                {all, ofRemoval, false},
		"a smaller trial after one has ended": {expired, trying(none, 50), false},
		"a widening":                          {trying(none, 50), trying(none, 0), false},
		"a refill with a lower percentage":    {canary, refilled, false},
		"an extension":                        {trying(none, 50), extended, false},
		"a confirmation":                      {trying(one, 50), all, false},
		"a narrowing with another value":      {trying(none, 90), trying(one, 50), false},
	} {
		o := acks(alice, tt.before, tt.after)
		o.ReasonEdited = strings.HasPrefix(name, "another reason")
		c := new(world).change([]dynconfig.Override{acks(bob, all, none), o})
		assert.Equal(t, tt.want, subjectOf(c).isRollback, name)
		c.goal = suspends
		assert.True(t, subjectOf(c).isRollback, "a suspended restore of %s", name)
	}
}
