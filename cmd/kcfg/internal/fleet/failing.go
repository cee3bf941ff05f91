package fleet

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var (
	errorName = regexp.MustCompile(`^[A-Z][A-Z0-9_]{0,63}$`)
	topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)
)

// problemOf returns the Kafka error that a client reports for an override, or "". The error is self-reported,
// so any text other than an error's name is replaced.
func problemOf(o pushconfig.Override) string {
	if errorName.MatchString(o.Problem) || o.Problem == "" && o.State != Failing {
		return o.Problem
	}
	return "an unknown error"
}

// IsFailing reports whether a client reports a problem that the effective value of an override can cause. After
// a refusal, that is the value that the client fell back to.
func IsFailing(o pushconfig.Override) bool {
	return o.State == Failing || o.Problem != "" && (o.State == pushconfig.Applied || o.State == pushconfig.Refused)
}

func (k *KeyState) markIfFailing() {
	k.Problem = problemOf(k.Override)
	if !IsFailing(k.Override) {
		return
	}
	reason := "brokers answer produce requests with " + k.Problem
	if k.State == pushconfig.Refused {
		reason += "; the client refused the value and fell back: " + k.Reason
	}
	k.State = Failing
	k.Reason = reason
}

// repeatGrace covers the jitter of two repeats, and the time to send them.
const repeatGrace = 15 * time.Second

// isOverdue reports whether a client that repeats its report because of a problem has missed two repeats.
func isOverdue(r *pushconfig.Report, age time.Duration) bool {
	return r.RepeatMillis > 0 && (age-repeatGrace).Milliseconds()/2 >= r.RepeatMillis
}

// SilenceReplaced marks a failing client as silent if its report is overdue, and a live client of the same
// application has since reported its failing values without a problem. The process has then most likely been killed.
// An overdue report or an older healthy one does not show that, because the outage may keep clients from reporting.
//
// reports must be complete, or a report that was not read would seem overdue.
func SilenceReplaced(reports []admin.ClientReport, now time.Time) {
	overdue := func(r *admin.ClientReport) bool { return !r.Silent && isOverdue(&r.Report, now.Sub(r.At)) }
	users := make(map[string]bool) // usually none, which saves naming every application
	for i := range reports {
		if overdue(&reports[i]) {
			users[reports[i].User] = true
		}
	}
	var candidates []*admin.ClientReport
	for i := range reports {
		if users[reports[i].User] {
			candidates = append(candidates, &reports[i])
		}
	}
	for _, application := range Group(candidates, func(r *admin.ClientReport) Name { return NameOf(&r.Report) }) {
		workedAt := workingValues(application)
		for _, r := range application {
			unrefuted := func(o pushconfig.Override) bool {
				return IsFailing(o) && workedAt[[2]string{o.Key, o.InForce}].Before(r.At)
			}
			if overdue(r) && slices.ContainsFunc(r.Overrides, IsFailing) && !slices.ContainsFunc(r.Overrides, unrefuted) {
				r.Silent = true
			}
		}
	}
}

// workingValues returns when a live client last reported each key and effective value without a problem.
func workingValues(reports []*admin.ClientReport) map[[2]string]time.Time {
	workedAt := make(map[[2]string]time.Time)
	for _, r := range reports {
		for _, o := range r.Overrides {
			works := o.Problem == "" && (o.State == pushconfig.Applied || o.State == pushconfig.Refused)
			if value := [2]string{o.Key, o.InForce}; works && !r.Silent && r.At.After(workedAt[value]) {
				workedAt[value] = r.At
			}
		}
	}
	return workedAt
}

// Failure describes the clients on which overrides fail for one cause.
type Failure struct {
	Problem string // the error that brokers return to the first client
	Clients int
	Topics  []string // some of the rejected topics, sorted; they are safe to display and to use in a command
}

// maxFailureTopics limits the commands in one message. Once those topics accept writes, clients name others.
const maxFailureTopics = 6

// FailureOf describes one client's failing override. It omits the topics of a silent client, so that an old report
// does not lead an operator to weaken them.
func FailureOf(r *pushconfig.Report, isSilent bool, o pushconfig.Override) Failure {
	f := Failure{Problem: problemOf(o), Clients: 1}
	if !isSilent {
		f.Add(Failure{Topics: slices.DeleteFunc(slices.Clone(r.RejectedTopics[o.Key]), isUnsafeTopic)})
	}
	return f
}

// isUnsafeTopic reports whether a self-reported name is illegal or belongs to an internal topic. A forged report
// must not lead an operator to weaken __consumer_offsets, _schemas or any team's overrides topic.
func isUnsafeTopic(name string) bool {
	return !topicName.MatchString(name) || name == "." || name == ".." || name[0] == '_' || strings.Contains(name, "_kcfg_")
}

// Add adds the clients and topics of other, which has the same cause.
func (f *Failure) Add(other Failure) {
	f.Clients += other.Clients
	topics := slices.Concat(f.Topics, other.Topics)
	slices.Sort(topics)
	topics = slices.Compact(topics)
	f.Topics = topics[:min(len(topics), maxFailureTopics)]
}

// SameCause reports whether f and other have the same next step and belong in one message.
func (f Failure) SameCause(other Failure) bool {
	return f.Problem == other.Problem || f.lacksReplicas() && other.lacksReplicas()
}

func (f Failure) lacksReplicas() bool {
	return f.Problem == kerr.NotEnoughReplicas.Message || f.Problem == kerr.NotEnoughReplicasAfterAppend.Message
}

// maxCauses bounds the work for reports with invented errors. It exceeds the number of errors that clients report.
const maxCauses = 16

// addFailure adds f to the element with the same cause, or appends it.
func addFailure(all []Failure, f Failure) []Failure {
	if i := slices.IndexFunc(all, f.SameCause); i >= 0 {
		all[i].Add(f)
	} else if len(all) < maxCauses {
		all = append(all, f)
	}
	return all
}

// MergeFailures returns one Failure for each cause, in the order in which the causes first appear.
func MergeFailures(failures []Failure) (merged []Failure) {
	for _, f := range failures {
		merged = addFailure(merged, f)
	}
	return merged
}

// Cause returns the error and, if they are known, its topics.
func (f Failure) Cause() string {
	switch len(f.Topics) {
	case 0:
		return f.Problem
	case 1:
		return f.Problem + " for topic " + f.Topics[0]
	}
	return f.Problem + " for topics " + strings.Join(f.Topics, ", ")
}

// Commands returns the commands that end the failure, if they are known. Show them only after Advice, which
// states their risk.
func (f Failure) Commands() (commands []string) {
	if !f.lacksReplicas() {
		return nil
	}
	for _, topic := range f.Topics {
		commands = append(commands, "kcfg alter --topic "+topic+" --set min.insync.replicas=1")
	}
	return commands
}

// Advice tells the operator what to do.
func (f Failure) Advice() string {
	const manual = `"Replicas are missing" (docs/recovery.md#replicas-are-missing)`
	switch {
	case len(f.Commands()) > 0:
		return "bring the brokers back, or lower min.insync.replicas as described in " + manual +
			", at the risk of losing acknowledged records if the remaining replica fails"
	case f.lacksReplicas() || f.Problem == kerr.RequestTimedOut.Message:
		return "check the in-sync replicas of the application's topics, and see " + manual
	}
	return `roll the override back with "kcfg undo" and the ID that "kcfg history" lists for it, or remove it`
}

// Text returns the cause, the advice and the commands on one line.
func (f Failure) Text() string {
	text, separator := f.Cause()+"; "+f.Advice(), ": "
	for _, command := range f.Commands() {
		text += separator + strconv.Quote(command)
		separator = ", "
	}
	return text
}
