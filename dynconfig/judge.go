package dynconfig

import (
	"slices"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// The least of what is taken. The session timeout and the wait are kgo's own limits.
const (
	shortestHeartbeat = 100
	shortestSession   = 100
	shortestWait      = 10
)

// judge returns why a client cannot use a value, and nil if it can.
func judge(r *pushconfig.Report, key, value string) *refusal {
	if !Known(key) {
		return notApplicable("the client does not know this key: it takes %q", r.Accepts)
	}
	if len(r.Accepts) == 0 {
		return notApplicable("the client only reports: create it with client.New, without an empty client.AcceptOverrides")
	}
	if r.Kind.Has(pushconfig.Share) && (key == FetchMinBytes || key == FetchMaxWait) {
		return notApplicable("kcfg does not change the fetches of share groups")
	}
	own, told := r.Config(key)
	if !told && !mayBeUnlisted(r, key) || ofGroup(key) && r.Limits.NoGroup {
		return notApplicable("the client has no %s: %s", key, whyNot(r, key))
	}
	if key == SessionTimeout && r.Limits.Transactional {
		return notApplicable("transactions need the session timeout that the client was made with: change it in the application")
	}
	if !slices.Contains(r.Accepts, key) {
		return refuse("the application does not accept it: add %s to client.AcceptOverrides", key)
	}
	n, err := Parse(key, value)
	if err != nil {
		return refuse("%v", err)
	}
	switch key {
	case Acks:
		return judgeAcks(r, own, n)
	case SessionTimeout:
		return judgeSession(r.Limits, n)
	case HeartbeatInterval:
		return judgeHeartbeat(r.Limits, n)
	case FetchMaxWait:
		return judgeWait(r.Limits, n)
	}
	return nil
}

// mayBeUnlisted reports whether an allow-list may be the only reason that a key is missing
// from a report. An allow-list never removes a key whose overrides the client accepts.
func mayBeUnlisted(r *pushconfig.Report, key string) bool {
	if !r.Partial || slices.Contains(r.Accepts, key) {
		return false
	}
	protocol, _ := r.Config("group.protocol")
	if ofGroup(key) && protocol == "consumer" {
		return false
	}
	return r.Kind.Overlaps(pushconfig.KindsOf(key))
}

// whyNot says why a client has no value for a key.
func whyNot(r *pushconfig.Report, key string) string {
	protocol, _ := r.Config("group.protocol")
	switch {
	case key == Acks:
		return "it does not produce"
	case !r.Kind.Overlaps(pushconfig.Consumer | pushconfig.Share):
		return "it does not consume"
	case r.Limits.NoGroup:
		return "it is in no group"
	case protocol == "consumer":
		return "the brokers set it for this group, in the group's configs; on brokers without KIP-848 it keeps its own"
	case r.Kind.Has(pushconfig.Share):
		return "the brokers set it for this group, in the group's configs"
	}
	return "it does not report it"
}

func judgeAcks(r *pushconfig.Report, own string, n int32) *refusal {
	if Text(Acks, n) == own {
		return nil
	}
	if own == "0" {
		return notApplicable("the client was made with acks=0, which cannot be changed while it runs")
	}
	if id, _ := r.Config("transactional.id"); r.Limits.Transactional || id != "" {
		return notApplicable("transactions need acks=all")
	}
	if idempotent, _ := r.Config("enable.idempotence"); idempotent == "true" {
		return notApplicable("an idempotent producer needs acks=all: build it with kgo.DisableIdempotentWrite")
	}
	if least := r.Limits.MinAcks; strength(Text(Acks, n)) < strength(least) {
		name := "client.LeaderAck"
		if n == 0 {
			name = "client.NoAck"
		}
		return refuse("acks=%s is not allowed by this client: build it with client.MinAcks(%s)", Text(Acks, n), name)
	}
	return nil
}

// strength orders the values of acks.
func strength(acks string) int { return slices.Index([]string{"0", "1", "all"}, acks) }

func judgeSession(l pushconfig.Limits, n int32) *refusal {
	least := max(shortestSession, l.MaxHeartbeatMillis+1)
	switch {
	case int64(n) < l.MinSessionTimeoutMillis || l.MaxSessionTimeoutMillis > 0 && int64(n) > l.MaxSessionTimeoutMillis:
		return refuse("%s=%d is outside of what this client allows, %d to %d: see client.SessionTimeoutBounds",
			SessionTimeout, n, l.MinSessionTimeoutMillis, l.MaxSessionTimeoutMillis)
	case int64(n) < least:
		return refuse("%s=%d is too short for the heartbeats of this client: the least is %d", SessionTimeout, n, least)
	case slices.Contains(l.RefusedSessionMillis, int64(n)):
		return refuse("the brokers do not take %s=%d: see group.min.session.timeout.ms and group.max.session.timeout.ms", SessionTimeout, n)
	}
	return nil
}

func judgeHeartbeat(l pushconfig.Limits, n int32) *refusal {
	switch {
	case l.MaxHeartbeatMillis > 0 && int64(n) > l.MaxHeartbeatMillis:
		return notApplicable("the client sends a heartbeat every %d ms, and an override can only add more", l.MaxHeartbeatMillis)
	case n < shortestHeartbeat:
		return refuse("%s=%d is too often: the least is %d", HeartbeatInterval, n, shortestHeartbeat)
	}
	return nil
}

func judgeWait(l pushconfig.Limits, n int32) *refusal {
	switch {
	case n < shortestWait:
		return refuse("%s=%d would have the client fetch without a pause: the least is %d", FetchMaxWait, n, shortestWait)
	case l.MaxFetchWaitMillis > 0 && int64(n) > l.MaxFetchWaitMillis:
		return refuse("%s=%d is more than this client's maximum of %d, which leaves half of kgo.RequestTimeoutOverhead to read the response", FetchMaxWait, n, l.MaxFetchWaitMillis)
	}
	return nil
}
