package dynconfig

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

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
		return notApplicable("the client does not support this key; it accepts %q", r.Accepts)
	}
	if len(r.Accepts) == 0 {
		return notApplicable("the client only reports; create it with client.New and accept at least one key")
	}
	if r.Kind.Has(pushconfig.Share) && CarriedBy(key, kmsg.Fetch) {
		return notApplicable("fetch overrides are not supported for share groups")
	}
	own, told := r.Config(key)
	if !told && !mayBeUnlisted(r, key) || ofGroup(key) && r.Limits.NoGroup {
		return notApplicable("the client has no %s: %s", key, whyNot(r, key))
	}
	if key == SessionTimeout && r.Limits.Transactional {
		return notApplicable("a transactional client must keep its configured session timeout; change it in the application")
	}
	if !slices.Contains(r.Accepts, key) {
		return refuse("the application does not accept this key; add %s to client.AcceptOverrides", key)
	}
	n, err := Parse(key, value)
	if err != nil {
		return refuse("%v", err)
	}
	if check := specs[key].check; check != nil {
		return check(r, candidate{key: key, text: Text(key, n), number: n, configured: own})
	}
	return nil
}

// candidate is a valid value for a key.
type candidate struct {
	key, text  string
	number     int32
	configured string // in the application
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
	case key == CompressionType && r.Kind.Has(pushconfig.Producer):
		return "it uses a custom compressor"
	case CarriedBy(key, kmsg.Produce):
		return "it does not produce"
	case !r.Kind.Overlaps(pushconfig.Consumer | pushconfig.Share):
		return "it does not consume"
	case r.Limits.NoGroup:
		return "it is not in a consumer group"
	case protocol == "consumer":
		return "the brokers control it through the group's configs; on brokers without KIP-848, the client keeps its configured value"
	case r.Kind.Has(pushconfig.Share):
		return "the brokers control it through the group's configs"
	}
	return "the key is missing from its report"
}

func judgeAcks(r *pushconfig.Report, v candidate) *refusal {
	if v.text == v.configured {
		return nil
	}
	if v.configured == "0" {
		return notApplicable("the client was created with acks=0, which cannot be changed at runtime")
	}
	if id, _ := r.Config("transactional.id"); r.Limits.Transactional || id != "" {
		return notApplicable("transactions need acks=all")
	}
	if idempotent, _ := r.Config("enable.idempotence"); idempotent == "true" {
		return notApplicable("an idempotent producer needs acks=all; to allow other values, create it with kgo.DisableIdempotentWrite")
	}
	if least := r.Limits.MinAcks; strength(v.text) < strength(least) {
		name := "client.LeaderAck"
		if v.number == 0 {
			name = "client.NoAck"
		}
		return refuse("acks=%s is not allowed by this client; create it with client.MinAcks(%s)", v.text, name)
	}
	return nil
}

// strength orders the values of acks.
func strength(acks string) int { return slices.Index([]string{"0", "1", "all"}, acks) }

func judgeSession(r *pushconfig.Report, v candidate) *refusal {
	l, n := r.Limits, v.number
	least := max(shortestSession, l.MaxHeartbeatMillis+1)
	switch {
	case int64(n) < l.MinSessionTimeoutMillis || l.MaxSessionTimeoutMillis > 0 && int64(n) > l.MaxSessionTimeoutMillis:
		return refuse("%s=%d is outside this client's allowed range, %d to %d; see client.SessionTimeoutBounds",
			SessionTimeout, n, l.MinSessionTimeoutMillis, l.MaxSessionTimeoutMillis)
	case int64(n) < least:
		return refuse("%s=%d is too short for this client's heartbeat interval; the minimum is %d", SessionTimeout, n, least)
	case slices.Contains(l.RefusedSessionMillis, int64(n)):
		return refuse("the brokers rejected %s=%d; check group.min.session.timeout.ms and group.max.session.timeout.ms", SessionTimeout, n)
	}
	return nil
}

func judgeHeartbeat(r *pushconfig.Report, v candidate) *refusal {
	l, n := r.Limits, v.number
	switch {
	case l.MaxHeartbeatMillis > 0 && int64(n) > l.MaxHeartbeatMillis:
		return notApplicable("the client sends a heartbeat every %d ms, and an override can only shorten that interval", l.MaxHeartbeatMillis)
	case n < shortestHeartbeat:
		return refuse("%s=%d is too short; the minimum is %d", HeartbeatInterval, n, shortestHeartbeat)
	}
	return nil
}

func judgeWait(r *pushconfig.Report, v candidate) *refusal {
	l, n := r.Limits, v.number
	switch {
	case n < shortestWait:
		return refuse("%s=%d would make the client fetch in a busy loop; the minimum is %d", FetchMaxWait, n, shortestWait)
	case l.MaxFetchWaitMillis > 0 && int64(n) > l.MaxFetchWaitMillis:
		return refuse("%s=%d is more than this client's maximum of %d, which leaves half of kgo.RequestTimeoutOverhead to read the response", FetchMaxWait, n, l.MaxFetchWaitMillis)
	}
	return nil
}

func judgeCompression(r *pushconfig.Report, v candidate) *refusal {
	switch {
	case r.Limits.FixedCompression != "":
		return notApplicable("%.200s", r.Limits.FixedCompression)
	case v.text == "none" && v.configured != "none":
		return refuse("uncompressed batches may exceed the topic's max.message.bytes (MESSAGE_TOO_LARGE); turn compression off in the application instead")
	}
	return nil
}

func judgeFetchSize(_ *pushconfig.Report, v candidate) *refusal {
	if configured, _ := strconv.Atoi(v.configured); int(v.number) > configured {
		return refuse("%s=%d is above the configured value; an override can only lower it", v.key, v.number)
	}
	return nil
}
