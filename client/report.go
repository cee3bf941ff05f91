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

// describe returns the client's description: the fields of a report that can be filled in without contacting
// the cluster. The caller must hold a.mu.
func (a *agent) describe() pushconfig.Report {
	name, version := control.Software(a.cl)
	r := pushconfig.Report{
		Version:     pushconfig.ReportVersion,
		Instance:    a.instanceID,
		Kind:        a.currentKind(),
		Software:    name + "/" + version,
		Application: mainPackage(),
		Since:       a.createdAt.UTC(),
	}
	r.ApplicationName = a.applicationName()
	host, _ := os.Hostname()
	r.Host, r.Withheld.Host = filterName(host, sensitive.CheckIdentity)
	group := cmp.Or(kgox.Option[string](a.cl, kgo.ConsumerGroup), kgox.Option[string](a.cl, kgo.ShareGroup))
	r.Group, r.Withheld.Group = filterName(group, sensitive.CheckIdentity)
	clientID := kgox.Option[string](a.cl, kgo.ClientID)
	groupInstanceID := kgox.Option[string](a.cl, kgo.InstanceID)
	r.ClientID, r.Withheld.ClientID = filterName(clientID, sensitive.CheckName)
	// Brokers build the member ID from the client ID or the group instance ID, so report the member ID only
	// if neither is sensitive.
	if r.ClientID == clientID && sensitive.CheckName(groupInstanceID) == sensitive.NotSensitive {
		r.Member, _ = a.cl.GroupMetadata()
	}
	r.Configs = a.collectConfigs(r.Kind)
	if a.overrider != nil {
		r.Accepts = a.opts.acceptedKeys
		r.Limits = a.opts.limits
		r.Limits.MaxHeartbeatMillis = kgox.Option[time.Duration](a.cl, kgo.HeartbeatInterval).Milliseconds()
		r.Limits.FixedCompression = a.wrapped.fixedCompressionReason
		r.Limits.NoGroup = group == ""
		r.Limits.Transactional = kgox.Option[string](a.cl, kgo.TransactionalID) != ""
		// kgo's read deadline is the configured wait plus the overhead, whatever the request says.
		// Half of the overhead must remain for transferring the response.
		r.Limits.MaxFetchWaitMillis = (kgox.Option[time.Duration](a.cl, kgo.FetchMaxWait) + kgox.Option[time.Duration](a.cl, kgo.RequestTimeoutOverhead)/2).Milliseconds()
	}
	a.warnUnlisted(&r)
	return r
}

// applicationName returns the name set with ApplicationName. If that name is sensitive or too long, it logs a
// warning and returns an empty string.
func (a *agent) applicationName() string {
	name, reason := filterName(a.opts.applicationName, sensitive.CheckIdentity)
	if len(name) > pushconfig.MaxApplicationName {
		reason = fmt.Sprintf("value is longer than %d bytes", pushconfig.MaxApplicationName)
	}
	if reason != "" {
		a.warnNotReported("ApplicationName", reason)
		return ""
	}
	return name
}

// buildReport adds the cluster, user and override states to a description, and removes the keys
// that the allow-list excludes. The result shares no memory with the agent, because the Reported hook
// receives it.
func (a *agent) buildReport(r pushconfig.Report, cluster string) *pushconfig.Report {
	r.Configs = slices.Clone(r.Configs)
	r.Accepts = slices.Clone(r.Accepts)
	a.withLock(func() { r.Overrides = a.statesToReport() })
	r.Cluster = cluster
	r.User, r.Withheld.User = filterName(a.control.User(), sensitive.CheckIdentity)
	if a.overrider != nil {
		a.overrider.Group.UpdateLimits(&r.Limits)
	}
	a.opts.removeUnlisted(&r)
	return &r
}

// collectConfigs returns the configuration entries that pass the sensitive filter, sorted by key. It records
// the withheld entries in the status, and logs a warning for each key that cannot be reported. The caller
// must hold a.mu.
func (a *agent) collectConfigs(kind pushconfig.Kind) []sensitive.Clean {
	source := a.currentSource()
	entries := source.Collect(kind)
	isCollected := func(key string) bool {
		return slices.ContainsFunc(entries, func(e sensitive.Entry) bool { return e.Key == key })
	}
	for _, key := range a.opts.requestedKeys() {
		if e, ok := source.Read(key, kind); ok && !isCollected(key) {
			entries = append(entries, e)
		}
	}
	for _, e := range a.opts.extraConfigs {
		if !isCollected(e.Key) { // a value read from the client takes precedence over ExtraConfig
			entries = append(entries, e)
		}
	}
	slices.SortFunc(entries, func(x, y sensitive.Entry) int { return cmp.Compare(x.Key, y.Key) })
	clean, withheld := sensitive.Filter(entries...)
	for _, entry := range withheld {
		a.warnNotReported(entry.Key, entry.Reason.String())
	}
	if kind != a.describedKind { // these warnings change only with the kind
		a.describedKind = kind
		for _, s := range source.Skipped(kind) {
			a.warnNotReported(s.Key, s.Reason)
		}
		for _, key := range a.opts.requestedKeys() {
			if !isCollected(key) {
				a.warnNotReported(key, missingKeyReason(key, kind))
			}
		}
	}
	a.updateStatus(func(s *Status) { s.HeldBack = withheld })
	return clean
}

// missingKeyReason explains why the client has no value for a key of PushKeys or PushOnlyKeys.
func missingKeyReason(key string, kind pushconfig.Kind) string {
	if _, withheld := sensitive.Filter(sensitive.Entry{Key: key, Type: pushconfig.TypeOf(key)}); len(withheld) > 0 {
		return withheld[0].Reason.String()
	}
	if !kind.Overlaps(pushconfig.KindsOf(key)) {
		return "the key does not apply to a client of kind " + kind.String()
	}
	return "kgo has no value for this key; set one with client.ExtraConfig"
}

// warnNotReported logs why a key is not reported, at most once per key. The caller must hold a.mu.
func (a *agent) warnNotReported(key, reason string) {
	if !a.warnedKeys[key] {
		a.warnedKeys[key] = true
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

// mainPackage returns the program's main package and module version as path@version, or an empty string if
// the build information lacks either.
func mainPackage() string {
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Path == "" || info.Main.Version == "" {
		return ""
	}
	return info.Path + "@" + info.Main.Version
}
