package client

import (
	"cmp"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// describe returns the part of a report that the client knows without its cluster.
func (a *agent) describe() pushconfig.Report {
	name, version := control.Software(a.cl)
	r := pushconfig.Report{
		Version:     pushconfig.ReportVersion,
		Instance:    a.instance,
		Kind:        a.currentKind(),
		Software:    name + "/" + version,
		Application: application(),
		Since:       a.since,
	}
	r.ApplicationName = a.applicationName()
	host, _ := os.Hostname()
	r.Host, r.Withheld.Host = filterName(host, sensitive.CheckValue)
	group := cmp.Or(kgox.Option[string](a.cl, kgo.ConsumerGroup), kgox.Option[string](a.cl, kgo.ShareGroup))
	r.Group, r.Withheld.Group = filterName(group, sensitive.CheckValue)
	id, instance := kgox.Option[string](a.cl, kgo.ClientID), kgox.Option[string](a.cl, kgo.InstanceID)
	r.ClientID, r.Withheld.ClientID = filterName(id, sensitive.CheckName)
	if r.ClientID == id && sensitive.CheckName(instance) == sensitive.NotSensitive { // brokers make it of one of them
		r.Member, _ = a.cl.GroupMetadata()
	}
	r.Configs = a.configs(r.Kind)
	if a.ov != nil {
		r.Accepts, r.Limits = a.o.accept, a.o.limits
		r.Limits.MaxHeartbeatMillis = kgox.Option[time.Duration](a.cl, kgo.HeartbeatInterval).Milliseconds()
		r.Limits.FixedCompression = a.wrapped.fixedCompression
		r.Limits.NoGroup = group == ""
		r.Limits.Transactional = kgox.Option[string](a.cl, kgo.TransactionalID) != ""
		// kgo's read deadline is the configured wait plus the overhead, whatever the request says.
		// Half of the overhead must remain for transferring the response.
		r.Limits.MaxFetchWaitMillis = (kgox.Option[time.Duration](a.cl, kgo.FetchMaxWait) + kgox.Option[time.Duration](a.cl, kgo.RequestTimeoutOverhead)/2).Milliseconds()
	}
	a.warnUnlisted(&r)
	return r
}

// applicationName returns the stated name if it may be reported, and warns otherwise.
func (a *agent) applicationName() string {
	name, reason := filterName(a.o.applicationName, sensitive.CheckValue)
	if len(name) > pushconfig.MaxApplicationName {
		reason = fmt.Sprintf("value is longer than %d bytes", pushconfig.MaxApplicationName)
	}
	if reason != "" {
		a.warn("ApplicationName", reason)
		return ""
	}
	return name
}

// currentKind returns what the client has been used as so far. a.mu is held.
func (a *agent) currentKind() pushconfig.Kind {
	used := a.o.kind
	if a.produces.Load() {
		used |= pushconfig.Producer
	}
	// The options do not show AddConsumeTopics or AddConsumePartitions.
	if a.kind.Has(pushconfig.Consumer) || len(a.cl.GetConsumeTopics()) > 0 {
		used |= pushconfig.Consumer
	}
	return a.src.Kind(used)
}

// upToDate describes the client again if it has started to produce or consume since.
func (a *agent) upToDate(r pushconfig.Report) pushconfig.Report {
	if a.currentKind() != r.Kind {
		return a.describe()
	}
	return r
}

// complete returns the report of a description. It shares no memory with the agent: a hook gets it.
func (a *agent) complete(r pushconfig.Report, cluster string) *pushconfig.Report {
	r.Configs, r.Accepts, r.Overrides = slices.Clone(r.Configs), slices.Clone(r.Accepts), a.current().Overrides
	r.Cluster = cluster
	r.User, r.Withheld.User = filterName(a.ctl.User(), sensitive.CheckValue)
	r.IntervalMillis = a.interval().Milliseconds()
	if a.ov != nil {
		r.Limits.RefusedSessionMillis = a.ov.Group.RefusedTimeouts()
	}
	a.o.applyAllowList(&r)
	return &r
}

// configs returns what package sensitive lets pass, and warns of the other keys.
func (a *agent) configs(kind pushconfig.Kind) []sensitive.Clean {
	entries := a.src.Collect(kind)
	has := func(key string) bool {
		return slices.ContainsFunc(entries, func(e sensitive.Entry) bool { return e.Key == key })
	}
	for _, key := range a.o.requestedKeys() {
		if e, ok := a.src.Read(key, kind); ok && !has(key) {
			entries = append(entries, e)
		}
	}
	for _, e := range a.o.extra {
		if !has(e.Key) { // what the client itself tells is the truth
			entries = append(entries, e)
		}
	}
	slices.SortFunc(entries, func(x, y sensitive.Entry) int { return cmp.Compare(x.Key, y.Key) })
	clean, held := sensitive.Filter(entries...)
	for _, h := range held {
		a.warn(h.Key, h.Reason.String())
	}
	if kind != a.kind { // else it would say the same
		a.kind = kind
		for _, s := range a.src.Skipped(kind) {
			a.warn(s.Key, s.Reason)
		}
		for _, key := range a.o.requestedKeys() {
			if !has(key) {
				a.warn(key, whyMissing(key, kind))
			}
		}
	}
	a.change(func(s *Status) { s.HeldBack = held })
	return clean
}

// whyMissing says why a client has no value for a key of PushKeys.
func whyMissing(key string, kind pushconfig.Kind) string {
	if _, held := sensitive.Filter(sensitive.Entry{Key: key, Type: pushconfig.TypeOf(key)}); len(held) > 0 {
		return held[0].Reason.String()
	}
	if !kind.Overlaps(pushconfig.KindsOf(key)) {
		return "the key does not apply to a client of kind " + kind.String()
	}
	return "kgo has no value for this key; set one with client.ExtraConfig"
}

// warn logs once that a configuration is not reported.
func (a *agent) warn(key, reason string) {
	if !a.warned[key] {
		a.warned[key] = true
		a.log(kgo.LogLevelWarn, "kcfg: a configuration is not reported", "key", key, "reason", reason)
	}
}

// filterName returns either the name or the reason why check withholds it.
func filterName(name string, check func(string) sensitive.Reason) (reported, reason string) {
	if found := check(name); found != sensitive.NotSensitive {
		return "", found.String()
	}
	return name, ""
}

// application returns the package of the program with the version of its module.
func application() string {
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Path == "" || info.Main.Version == "" {
		return ""
	}
	return info.Path + "@" + info.Main.Version
}
