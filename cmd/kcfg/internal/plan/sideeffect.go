package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// sideEffects returns the harms beyond the plan's objections, which must be in its findings already.
func (p *Plan) sideEffects(cluster *Cluster, set *rules.Set) Findings {
	_, codecs := p.weakerCodecs()
	out := slices.Concat(p.promotionFindings(cluster), codecs, p.failingValues(cluster))
	for _, rule := range p.unmaskedRules(set, cluster.Now) {
		out.Block(newViolation, unmaskedText(rule))
	}
	if p.stalledFetches > 0 {
		out.Block(stalledFetch, "for "+output.Plural(p.stalledFetches, "client")+", fetch.min.bytes would exceed the partition limit (max.partition.fetch.bytes, or fetch.max.bytes if lower), "+
			"so a fetch of few partitions waits for fetch.max.wait.ms even if the consumer lags")
	}
	if p.setsZeroMinBytes(cluster.Now) {
		out.Block(busyFetch, "fetch.min.bytes=0 makes brokers answer every fetch at once, so an idle consumer fetches in a busy loop; "+
			"use fetch.min.bytes=1 to get records as soon as they arrive")
	}
	out = append(out, p.addedHarm(cluster, set, slices.Concat(p.Findings, out))...)
	out = append(out, p.unseenProducers(cluster, slices.Concat(p.Findings, out))...)
	return out.sorted()
}

// failingValues objects to each value with which brokers already reject a client's batches, as when a failing trial is
// confirmed or widened.
func (p *Plan) failingValues(cluster *Cluster) (out Findings) {
	troubledOf := indexClients(cluster.Clients, reportsRejection)
	for _, o := range p.changed {
		if fleet.IsOutsideCanary(o) { // the trial gives its value to no client, so it causes no failure
			continue
		}
		var failures []fleet.Failure
		rejected := 0 // a quiet producer alternates between both states, and the moment of the command must not decide
		for _, c := range troubledOf(o.Entity) {
			switch s := liveState(c, o); {
			case s == nil || s.InForce != newValue(o.Setting):
			case fleet.IsFailing(*s):
				failures = append(failures, fleet.FailureOf(&c.Report, &fleet.KeyState{Override: *s}))
			case fleet.WasRejected(*s):
				rejected++
			}
		}
		if rejected > 0 {
			out.Block(failingValue, fmt.Sprintf(`brokers rejected a batch of %s with %s=%s for %s, and no later batch shows that the value works; `+
				`run "kcfg status" for the error`, output.Plural(rejected, "client"), o.Key, newValue(o.Setting), EntityText(o.Entity)))
		}
		for _, f := range fleet.MergeFailures(failures) {
			nextStep := `run "kcfg status" for the next step` // the value may already be rolled back
			if newValue(o.Before) == newValue(o.Setting) && !cluster.Header.Suspended {
				nextStep = f.NextStep()
			}
			out.Block(failingValue, fmt.Sprintf("%s=%s for %s is failing on %s with %s; %s",
				o.Key, newValue(o.Setting), EntityText(o.Entity), output.Plural(f.Clients, "client"), f.Cause(), nextStep))
		}
	}
	return out
}

// isRejected reports whether brokers reject the batches that have a client's value, or have rejected the last one.
func isRejected(s pushconfig.Override) bool { return fleet.IsFailing(s) || fleet.WasRejected(s) }

func reportsRejection(c *admin.ClientReport) bool {
	return slices.ContainsFunc(c.Overrides, isRejected)
}

// liveState returns what a live client that o may target reports for o's key, or nil.
func liveState(c *admin.ClientReport, o dynconfig.Override) *pushconfig.Override {
	if c.Silent || !fleet.MayTarget(o.Entity, &c.Report) {
		return nil
	}
	return findOverride(c.Overrides, o.Key)
}

// setsZeroMinBytes reports whether the plan makes fetch.min.bytes=0 permanent, or extends that override to more clients.
func (p *Plan) setsZeroMinBytes(now time.Time) bool {
	storesZero := func(o dynconfig.Override) bool {
		becomesPermanent := orEmpty(o.Standing) == "0" && orEmpty(o.Before.Standing) != "0"
		if !o.Before.Trial.Running(now) {
			o.Before.Trial = nil
		}
		return o.Key == dynconfig.FetchMinBytes && (becomesPermanent || zeroPercent(o.Setting) > zeroPercent(o.Before) || editsFallbackToZero(o))
	}
	getsZero := func(c Client) bool { // as when a removal uncovers the user's override
		return c.Key == dynconfig.FetchMinBytes && c.Value == "0" && c.newValue == "0" && c.oldValue != "0"
	}
	return slices.ContainsFunc(p.changed, storesZero) || slices.ContainsFunc(p.Clients, getsZero)
}

func stallsMore(with, other prediction) bool { return fetchExcess(with) > fetchExcess(other) }

// fetchExcess returns by how many bytes a client's fetch.min.bytes exceeds its partition limit. It returns 0 if the
// limit is unknown.
func fetchExcess(p prediction) int {
	minBytes := p.number(dynconfig.FetchMinBytes)
	limit := min(cmp.Or(p.number(dynconfig.MaxPartitionFetchBytes), minBytes), cmp.Or(p.number(dynconfig.FetchMaxBytes), minBytes))
	return max(0, minBytes-limit)
}

// addFetchWaitNote says how long records can be delayed if the change raises fetch.min.bytes. It is not a guard,
// because fewer and later fetches are the purpose of such a change. But kgo waits ten times as long as Java by default.
func (p *Plan) addFetchWaitNote(cluster *Cluster) {
	const text = "With a higher fetch.min.bytes, records on a quiet topic arrive up to fetch.max.wait.ms later, which is "
	if !slices.ContainsFunc(p.changed, func(o dynconfig.Override) bool { return o.Key == dynconfig.FetchMinBytes }) {
		return
	}
	var isRaised, hasClients bool
	var waits []int // of the clients that report one
	for f := range cluster.forecasts(p.changed, dynconfig.FetchMinBytes, dynconfig.FetchMaxWait) {
		wait, ok := longestWaitIfRaised(&f)
		isRaised, hasClients = isRaised || ok, true
		if wait > 0 {
			waits = append(waits, wait)
		}
	}
	if !hasClients || p.Uncertain > 0 {
		isRaised = isRaised || cluster.storesHigherMinBytes(p.changed)
	}
	switch {
	case !isRaised:
	case len(waits) == 0:
		p.Findings.NoteRisk(text + "5000 ms by default in kgo. No report shows the clients' value.")
	case slices.Min(waits) == slices.Max(waits):
		p.Findings.NoteRisk(fmt.Sprintf("%s%d ms for %s.", text, waits[0], output.Plural(len(waits), "client")))
	default:
		p.Findings.NoteRisk(fmt.Sprintf("%s%d to %d ms for %s.", text, slices.Min(waits), slices.Max(waits), output.Plural(len(waits), "client")))
	}
}

// longestWaitIfRaised reports whether the change gives a client a higher fetch.min.bytes than it has now, which can be
// when a trial ends. It also returns the client's longest fetch.max.wait.ms with that value, or 0 if it is unknown.
func longestWaitIfRaised(f *forecast) (wait int, isRaised bool) {
	const key = dynconfig.FetchMinBytes
	for i, with := range f.with {
		if with.number(key) > max(1, f.without[0].number(key), f.without[i].number(key)) { // 1 delays no record
			wait, isRaised = max(wait, with.number(dynconfig.FetchMaxWait)), true
		}
	}
	return wait, isRaised
}

// storesHigherMinBytes compares only the overrides, for the clients that no report shows.
func (cluster *Cluster) storesHigherMinBytes(changed []dynconfig.Override) bool {
	before, after := cluster.beforeAndAfter(changed)
	return slices.ContainsFunc(changed, func(o dynconfig.Override) bool {
		old, _ := before.number(o.Entity, dynconfig.FetchMinBytes, nil)
		next, _ := after.number(o.Entity, dynconfig.FetchMinBytes, nil)
		return next > max(1, old)
	})
}

// codecStrength ranks codecs by their typical compression ratio. Which of two codecs with the same rank
// compresses better depends on the data.
var codecStrength = map[string]int{"none": 0, "snappy": 1, "lz4": 1, "gzip": 2, "zstd": 3}

// safeBatchSize is the largest batch that fits Kafka's default max.message.bytes without compression.
const safeBatchSize = 1 << 20

// codecSwitch is a change from one codec to another.
type codecSwitch struct {
	from, to     string
	largeBatches bool // the client reports a batch.size above safeBatchSize
	isRollback   bool // the plan sets no codec for the client, or is an undo
}

// weakerCodecs objects to the switches after which batches may grow. It returns those that the guard always
// blocks separately from those that it allows in a rollback. A return to the configured codec does not count at all.
func (p *Plan) weakerCodecs() (always, unlessRollback Findings) {
	clientCounts := make(map[codecSwitch]int)
	changed := fleet.NewOverrideIndex(influencing(p.changed, []string{dynconfig.CompressionType}))
	for _, c := range p.Clients {
		if c.Key == dynconfig.CompressionType && c.InForce != c.Own {
			text, _ := c.report.Config("batch.size")
			batchSize, _ := strconv.Atoi(text)
			setsOwnCodec := changed.ContainsFunc(&c.report.Report, func(o *dynconfig.Override) bool { return setsCodec(*o) })
			clientCounts[codecSwitch{
				from:         c.predictedNow,
				to:           c.InForce,
				largeBatches: c.InForce == "gzip" && batchSize > safeBatchSize,
				isRollback:   p.IsUndo || !setsOwnCodec,
			}]++
		}
	}
	for _, o := range p.changed {
		if p.Clients == nil && setsCodec(o) { // without reports, only the previous override is known
			clientCounts[codecSwitch{from: newValue(o.Before), to: newValue(o.Setting), isRollback: p.IsUndo}] = 0
		}
	}
	for s, n := range clientCounts {
		if codecStrength[s.to] >= codecStrength[s.from] {
			continue
		}
		text := s.to + " compresses less than " + s.from + ", so batches may exceed the topic's max.message.bytes and fail with MESSAGE_TOO_LARGE"
		if n > 0 {
			text = "for " + output.Plural(n, "client") + ", " + text
		}
		// gzip is close to zstd, so the difference matters most to batches that rely on compression to fit.
		if s.isRollback || s.to == "gzip" && !s.largeBatches {
			unlessRollback.Block(weakerCodec, text)
		} else {
			always.Block(weakerCodec, text)
		}
	}
	return always, unlessRollback
}

// setsCodec reports whether a change sets a codec, rather than removing an override or ending a trial.
func setsCodec(o dynconfig.Override) bool {
	endsTrial := o.Trial == nil && keepsPermanentValue(o)
	return o.Key == dynconfig.CompressionType && newValue(o.Setting) != "" && !endsTrial
}

// addCodecNotes warns of the codecs that a change sets and that not every consumer can read.
func (p *Plan) addCodecNotes() {
	for _, c := range []struct{ codec, readers string }{
		{"snappy", "KafkaJS and kafka-python"},
		{"lz4", "KafkaJS and kafka-python"},
		{"zstd", "those older than Kafka 2.1, or KafkaJS and kafka-python"},
	} {
		sets := func(o dynconfig.Override) bool {
			setsBesideTrial := orEmpty(o.Standing) == c.codec && orEmpty(o.Before.Standing) != c.codec
			return o.Key == dynconfig.CompressionType && (newValue(o.Setting) == c.codec || setsBesideTrial)
		}
		if slices.ContainsFunc(p.changed, sets) {
			p.Findings.Note("Consumers that kcfg cannot see may be unable to read " + c.codec + ", such as " + c.readers +
				" without an extra package. A rollback does not help them, because it does not recompress the records already written.")
		}
	}
}
