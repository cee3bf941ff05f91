package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// configuredCluster returns a cluster with two clients that accept every override, and have a list of key=value.
func configuredCluster(list string) *Cluster {
	var entries []sensitive.Entry
	for pair := range strings.FieldsSeq(list) {
		key, value, _ := strings.Cut(pair, "=")
		entries = append(entries, sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key)})
	}
	cluster := clusterWith(2, func(c *admin.ClientReport) {
		c.Configs, _ = sensitive.Filter(entries...)
		c.Accepts, c.Limits.MinAcks = dynconfig.AllKeys(), "0"
	})
	cluster.Now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	return cluster
}

// parseSettings parses a list of key=value or key=value,trial@hours. Either value may be empty, and 0 hours is a
// canary without an end. The hours may be followed by "%" and a canary's percentage. A key that starts with "id:" is for
// the client ID instead of the user.
func parseSettings(now time.Time, list string) map[dynconfig.Target]dynconfig.Setting {
	orNil := func(value string) *string {
		if value == "" {
			return nil
		}
		return &value
	}
	settings := make(map[dynconfig.Target]dynconfig.Setting)
	for text := range strings.FieldsSeq(list) {
		key, values, _ := strings.Cut(text, "=")
		target := dynconfig.Target{Entity: alice, Key: key}
		if key, hasID := strings.CutPrefix(key, "id:"); hasID {
			target = dynconfig.Target{Entity: alice.Client("orders"), Key: key}
		}
		permanent, trial, _ := strings.Cut(values, ",")
		setting := dynconfig.Setting{Standing: orNil(permanent)}
		if value, end, ok := strings.Cut(trial, "@"); ok {
			end, percent, isCanary := strings.Cut(end, "%")
			setting.Trial = &dynconfig.Trial{Value: orNil(value), Percent: 99}
			if hours, _ := strconv.Atoi(end); hours > 0 {
				setting.Trial = &dynconfig.Trial{Value: orNil(value), Until: now.Add(time.Duration(hours) * time.Hour)}
			}
			if isCanary {
				setting.Trial.Percent, _ = strconv.Atoi(percent)
			}
		}
		settings[target] = setting
	}
	return settings
}

// planOf stores some settings, and plans others.
func planOf(cluster *Cluster, stored, change string) Plan {
	before := parseSettings(cluster.Now, stored)
	cluster.All = slices.DeleteFunc(cluster.All, func(o dynconfig.Override) bool { _, ok := before[o.Target()]; return ok })
	for target, setting := range before {
		cluster.All = append(cluster.All, dynconfig.Override{Entity: target.Entity, Key: target.Key, Setting: setting})
	}
	var changed []dynconfig.Override
	for target, setting := range parseSettings(cluster.Now, change) {
		changed = append(changed, dynconfig.Override{Entity: target.Entity, Key: target.Key, Setting: setting, Before: before[target]})
	}
	return New(cluster, changed)
}

// checkedPlan is planOf with the plan's objections and risks. It also returns each added harm with its guard, even for
// a rollback.
func checkedPlan(cluster *Cluster, set *rules.Set, stored, change string) (*Plan, []string) {
	p := planOf(cluster, stored, change)
	p.Findings = p.objections(set, cluster.Now)
	p.addFetchWaitNote(cluster)
	var added []string
	for _, f := range p.sideEffects(cluster, set) {
		if f.Guard == "" {
			p.Findings = append(p.Findings, f)
		} else if addedHarmText.MatchString(f.Text) {
			added = append(added, f.Text+"; --force "+f.Guard)
		}
	}
	return &p, added
}

var addedHarmText = regexp.MustCompile(`^for \d+ clients?, (as soon as|from|beyond|after) `)

// objectionsOf returns the objections of a checkedPlan.
func objectionsOf(p *Plan) Findings {
	return slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool { return f.Guard == "" })
}

func TestAddedHarmIsAGuardUnlessItIsConfirmed(t *testing.T) {
	const (
		late     = "heartbeat.interval.ms=5000 session.timeout.ms=10000"
		violates = `2 clients, from 2030-01-01T01:00:00Z, acks=1 would violate the rule durable-writes`
		warns    = "for " + violates + "; --force violation"
	)
	for name, tt := range map[string]struct{ configured, stored, change, warning, note string }{
		"a pruned removal":    {configured: "acks=1", stored: "acks=all,@1", change: "acks=", warning: warns},
		"a confirmed value":   {configured: "acks=all", stored: "acks=,1@1", change: "acks=1", note: "For " + violates + ".*permanent."},
		"a masked trial":      {configured: "acks=all", stored: "acks=,1@1 id:acks=,all@1", change: "acks=1", warning: warns},
		"an extended trial":   {configured: "acks=all", stored: "acks=,1@1", change: "acks=,1@2", warning: warns},
		"a shortened repair":  {configured: "acks=1", stored: "acks=,all@2", change: "acks=,all@1"},
		"an end for a canary": {configured: "acks=1", stored: "acks=,all@0", change: "acks=,all@1"},
		"named by a guard":    {configured: "acks=all", change: "acks=0"},
		"named by a warning":  {configured: "acks=1", stored: "acks=all", change: "acks="},
		"another key confirmed": {
			configured: "acks=1 compression.type=lz4", stored: "acks=all,@1 compression.type=,gzip@1", change: "acks= compression.type=gzip",
			warning: warns,
		},
		"another value confirmed": {configured: "acks=1", stored: "acks=,all@1 id:acks=all,@1", change: "acks=all id:acks=all,@9", warning: warns},
		"a canary of a removal":   {configured: "acks=1", stored: "acks=all,@0", change: "acks=", warning: "for 2 clients, beyond the end of a canary, acks=1 .*"},
		"a confirmed canary":      {configured: "acks=all", stored: "acks=,1@0", change: "acks=1", note: "For 2 clients, beyond .*permanent."},
		"a new canary":            {configured: "acks=1", change: "acks=,all@0"},
		"later than confirmed": {
			configured: late, stored: "session.timeout.ms=,6000@1 heartbeat.interval.ms=,4000@2", change: "session.timeout.ms=6000",
			warning: "for 2 clients, from 2030-01-01T02:00:00Z, heartbeat.interval.ms=5000 with session.timeout.ms=6000 .*",
		},
	} {
		p, warnings := checkedPlan(configuredCluster(tt.configured), builtInRules(t), tt.stored, tt.change)
		assert.Regexp(t, "^"+tt.warning+"$", strings.Join(warnings, "\n"), name)
		assert.Regexp(t, "^"+tt.note+"$", strings.Join(risksOf(p), "\n"), name)
	}
}

func TestAddedHarmIsNotRepeatedForTheClientsOfACanary(t *testing.T) {
	cluster := configuredCluster("acks=1")
	cluster.Clients[0].ClientID = "other"
	_, warnings := checkedPlan(cluster, builtInRules(t), "acks=all,@1 id:acks=,all@0", "acks=")
	require.Len(t, warnings, 1)
	assert.Contains(t, warnings[0], "for 1 client, from 2030")
}

func TestAddedHarmsAreListedSeparatelyAndInOrder(t *testing.T) {
	const change = "acks=0,all@0 compression.type=lz4,zstd@1"
	for range 20 { // they come from a map
		p, warnings := checkedPlan(configuredCluster("acks=all compression.type=zstd"), builtInRules(t), "", change)
		assert.Regexp(t, "^.*durable-writes.*\n.*lz4.*$", strings.Join(warnings, "\n"))
		assert.Empty(t, risksOf(p))
	}
}

func TestAddedHarmFollowsCustomRules(t *testing.T) {
	const configured = "acks=all fetch.max.bytes=50000000 max.partition.fetch.bytes=4000000"
	for name, tt := range map[string]struct {
		file, stored, change string
		wantsWarning         bool
	}{
		"an exception": {`exceptions: [{rule: durable-writes, clients: [orders], reason: metrics, until: 2031-01-01}]`, "", "acks=1,all@1", false},
		"a key that another limits": {
			`rules: [{name: r, severity: error, require: 'max.partition.fetch.bytes >= 2000000', why: Policy.}]`,
			"max.partition.fetch.bytes=3000000", "fetch.max.bytes=1500000,@1", true,
		},
		"the overrides themselves": {`rules: [{name: r, severity: error, require: 'not ("applied" in overrides)', why: Policy.}]`, "acks=,all@1", "acks=,all@2", true},
		"a lower severity":         {`rules: [{name: r, require: 'fetch.max.bytes > 2000000', why: Policy.}]`, "", "fetch.max.bytes=2000000,@1", false},
	} {
		set, err := rules.Parse("", tt.file)
		require.NoError(t, err, name)
		_, warnings := checkedPlan(configuredCluster(configured), set, tt.stored, tt.change)
		assert.Equal(t, tt.wantsWarning, len(warnings) > 0, name)
	}
}

func TestViolationAllowsARollbackUnlessAnotherKeyOfTheRuleIsOverridden(t *testing.T) {
	set, err := rules.Parse("", `rules:
  - {name: durable-writes, severity: error, require: 'acks == "all"', why: Policy.}
  - {name: pair, severity: error, when: 'compression.type == "zstd"', require: 'acks == "all"', why: Policy.}`)
	require.NoError(t, err)
	for change, want := range map[string]string{
		"acks= session.timeout.ms=50000":    "^$",
		"acks=all,@1 compression.type=gzip": "^$",
		"acks= compression.type=zstd":       `^[^\n]*rule pair[^\n]*$`,
		"acks=1 session.timeout.ms=50000":   "rule durable-writes",
	} {
		cluster := configuredCluster("acks=1 compression.type=lz4 heartbeat.interval.ms=3000 session.timeout.ms=45000")
		p, _ := checkedPlan(cluster, set, "acks=all session.timeout.ms=60000", change)
		var reasons []string
		for _, o := range objectionsOf(p) {
			reasons = append(reasons, o.Text)
		}
		assert.Regexp(t, want, strings.Join(reasons, "\n"), change)
	}
}

func TestFetchWaitNoteNamesTheWaitOfAHigherMinBytes(t *testing.T) {
	const configured = "fetch.min.bytes=1 fetch.max.wait.ms=5000"
	for _, tt := range []struct{ configured, stored, change, want string }{
		{configured, "", "fetch.min.bytes=2", "is 5000 ms for 2 clients"},
		{configured, "", "fetch.min.bytes=2 fetch.max.wait.ms=100", "is 100 ms"},
		{configured, "fetch.max.wait.ms=,100@1", "fetch.min.bytes=2", "is 5000 ms"},
		{configured, "id:fetch.min.bytes=,@1", "fetch.min.bytes=2", "is 5000 ms"},
		{configured, "fetch.min.bytes=3", "fetch.min.bytes=2", "^$"},
		{configured, "fetch.min.bytes=3", "fetch.min.bytes=3,2@1", "^$"},
		{configured, "fetch.min.bytes=,2@1", "fetch.min.bytes=2", "^$"},
		{configured, "fetch.min.bytes=0", "fetch.min.bytes=", "^$"},
		{"fetch.min.bytes=1", "", "fetch.min.bytes=2", "No report shows"},
		{"acks=all", "", "fetch.min.bytes=2", "^$"},
	} {
		p, warnings := checkedPlan(configuredCluster(tt.configured), builtInRules(t), tt.stored, tt.change)
		assert.Regexp(t, tt.want, strings.Join(risksOf(p), "\n"), tt)
		assert.Empty(t, warnings)
	}

	mixed := configuredCluster(configured)
	mixed.Clients[0].ClientID = "other"
	p, _ := checkedPlan(mixed, builtInRules(t), "id:fetch.max.wait.ms=500", "fetch.min.bytes=2")
	assert.Contains(t, strings.Join(risksOf(p), ""), "500 to 5000 ms")

	mixed = configuredCluster(configured)
	mixed.Clients[1].Accepts = nil
	p, _ = checkedPlan(mixed, builtInRules(t), "", "fetch.min.bytes=2")
	assert.Contains(t, strings.Join(risksOf(p), ""), "5000 ms for 1 client")
	withholdUser(&mixed.Clients[0])
	p, _ = checkedPlan(mixed, builtInRules(t), "", "fetch.min.bytes=2")
	assert.Contains(t, strings.Join(risksOf(p), ""), "No report shows")

	for change, want := range map[string]int{"fetch.min.bytes=4": 1, "fetch.min.bytes=2": 0, "id:fetch.min.bytes=3": 0} {
		p, _ = checkedPlan(&Cluster{}, builtInRules(t), "fetch.min.bytes=3", change)
		assert.Len(t, risksOf(p), want, "%s without reports", change)
	}
}

var harmSeedsFrom = flag.Uint64("harm.from", 0, "the first seed of the generated changes")

// harmModel describes one harm for the generated test, without the code under test.
type harmModel struct {
	guard, key, phrase string
	severity           map[string]int // of each value
	configurable       []string
	isExcused          func(value, configured string) bool
}

// slotOf returns the highest percentage that does not select an instance ID or a group.
func slotOf(name string) int {
	sum := sha256.Sum256([]byte(name))
	return int(binary.BigEndian.Uint64(sum[:]) % 100)
}

// placeInSlot gives each client its own instance ID with that slot.
func placeInSlot(clients []admin.ClientReport, slot int) {
	for i, n := 0, 0; i < len(clients); n++ {
		if name := "pod-" + strconv.Itoa(n); slotOf(name) == slot {
			clients[i].Instance = name
			i++
		}
	}
}

// timeline has a client's value at each hour until the trials with an end are over, and then without any trial.
type timeline [5]string

const beyondCanaries = len(timeline{}) - 1

func (m *harmModel) timeline(configured string, settings map[dynconfig.Target]dynconfig.Setting, slot int) (values timeline) {
	for hour := range values {
		values[hour] = configured
		for _, entity := range []dynconfig.Entity{alice, alice.Client("orders")} { // the last one wins
			s := settings[dynconfig.Target{Entity: entity, Key: m.key}]
			runs := s.Trial != nil && hour < cmp.Or(s.Trial.Until.Hour(), beyondCanaries)
			if runs && slot < cmp.Or(s.Trial.Percent, 100) {
				values[hour] = cmp.Or(orEmpty(s.Trial.Value), configured)
			} else if s.Standing != nil {
				values[hour] = *s.Standing
			}
		}
	}
	return values
}

// harmedHours returns the hours from which a client never has it as bad without the change. The first
// hour counts even if the client would get the value later anyway.
func (m *harmModel) harmedHours(configured string, with, without timeline) (hours []int) {
	worstAhead := 0
	for hour, value := range slices.Backward(with[:]) {
		worstAhead = max(worstAhead, m.severity[without[hour]])
		if hour == 0 {
			worstAhead = m.severity[without[0]]
		}
		if m.severity[value] > worstAhead && !m.isExcused(value, configured) {
			hours = append(hours, hour)
		}
	}
	return hours
}

// restartHarms tries every slot, and returns by hour the added harmful values that only a canary gives a client.
func (m *harmModel) restartHarms(configured string, after, before map[dynconfig.Target]dynconfig.Setting) map[int][]string {
	values := make(map[int][]string)
	outside := m.timeline(configured, after, 99)
	for slot := range 99 {
		with, without := m.timeline(configured, after, slot), m.timeline(configured, before, slot)
		for _, hour := range m.harmedHours(configured, with, without) {
			if m.severity[with[hour]] > m.severity[outside[hour]] {
				values[hour] = append(values[hour], with[hour])
			}
		}
	}
	return values
}

func (m *harmModel) randomSetting(r *rand.Rand, hasCanaries bool) (permanent, trial string) {
	values := append(slices.Sorted(maps.Keys(m.severity)), "")
	switch {
	case hasCanaries && r.IntN(3) > 0:
		percents := []int{1, 2, 30, 31, 60, 98, 99}
		trial = fmt.Sprintf(",%s@%d%%%d", values[r.IntN(len(values))], r.IntN(4), percents[r.IntN(len(percents))])
	case r.IntN(2) == 0:
		trial = fmt.Sprintf(",%s@%d", values[r.IntN(len(values))], 1+r.IntN(3))
	}
	return values[r.IntN(len(values))], trial
}

func TestGuardsBlockEveryAddedHarmOutsideARollbackAndNameItOnce(t *testing.T) {
	never := func(string, string) bool { return false }
	timeouts := map[string]int{"6000": 3, "10000": 2, "14000": 1, "15000": 0, "45000": 0}
	set := builtInRules(t)
	for _, m := range []harmModel{
		{acksZero, dynconfig.Acks, "lose records", map[string]int{"0": 1, "1": 0, "all": 0}, []string{"1", "all"}, never},
		{newViolation, dynconfig.Acks, "durable-writes", map[string]int{"0": 1, "1": 1, "all": 0}, []string{"1", "all"}, never},
		{
			weakerCodec, dynconfig.CompressionType, "MESSAGE_TOO_LARGE", map[string]int{"snappy": 2, "lz4": 2, "gzip": 1, "zstd": 0}, []string{"snappy", "zstd"},
			func(value, configured string) bool { return value == configured },
		},
		{
			lateHeartbeat, dynconfig.SessionTimeout, "late heartbeat", timeouts, []string{"10000", "45000"},
			func(value, configured string) bool { return timeouts[value] <= timeouts[configured] },
		},
	} {
		counts := make(map[expectedWarning]int)
		for seed := range uint64(2000) {
			seed += *harmSeedsFrom
			for _, hasCanaries := range []bool{false, true} {
				counts[m.checkRandomChange(t, set, rand.New(rand.NewPCG(seed, 0)), hasCanaries)]++
			}
		}
		assert.Greater(t, counts[warningWithoutRestart], 20, m.guard)
		if m.key != dynconfig.SessionTimeout {
			assert.Positive(t, counts[warningAfterRestart], m.guard)
		}
	}
}

type expectedWarning int

const (
	noWarning expectedWarning = iota
	warningWithoutRestart
	warningAfterRestart
)

// onlyReduces reports whether one result of randomSetting ends, shortens or narrows another.
func onlyReduces(oldTrial, trial string) bool {
	if oldTrial == "" || trial == "" {
		return oldTrial != ""
	}
	parse := func(text string) (value string, hours, percent int) {
		value, text, _ = strings.Cut(text, "@")
		_, _ = fmt.Sscanf(text, "%d%%%d", &hours, &percent)
		return value, cmp.Or(hours, beyondCanaries), cmp.Or(percent, 100)
	}
	oldValue, oldHours, oldPercent := parse(oldTrial)
	value, hours, percent := parse(trial)
	return value == oldValue && hours <= oldHours && percent <= oldPercent
}

// checkRandomChange compares one plan with the model, and returns which warning of added harm it needed.
func (m *harmModel) checkRandomChange(t *testing.T, set *rules.Set, r *rand.Rand, hasCanaries bool) expectedWarning {
	t.Helper()
	configured := m.configurable[r.IntN(len(m.configurable))]
	target, other := m.key+"=", " id:"+m.key+"="
	if r.IntN(2) == 0 {
		target, other = other, " "+target
	}
	oldValue, oldTrial := m.randomSetting(r, hasCanaries)
	otherValue, otherTrial := m.randomSetting(r, hasCanaries)
	value, trial := m.randomSetting(r, hasCanaries)
	stored, change := target+oldValue+oldTrial+other+otherValue+otherTrial, target+value+trial

	cluster := configuredCluster("heartbeat.interval.ms=5000 " + m.key + "=" + configured)
	slot := r.IntN(100)
	placeInSlot(cluster.Clients, slot)
	if m.key == dynconfig.SessionTimeout {
		slot = slotOf(cluster.Clients[0].Group)
	}
	name := fmt.Sprintf("configured %s, slot %d, stored %s, change %s", configured, slot, stored, change)
	p, added := checkedPlan(cluster, set, stored, change)
	if value != "" && trial == "" && strings.HasPrefix(oldTrial, ","+value+"@") {
		require.NotContains(t, strings.Join(append(added, risksOf(p)...), "\n"), "restart", name)
		return noWarning // a confirmation, which has its own test
	}
	added = slices.DeleteFunc(added, func(warning string) bool { return !strings.Contains(warning, m.phrase) })
	after, before := parseSettings(cluster.Now, stored+" "+change), parseSettings(cluster.Now, stored)
	with, without := m.timeline(configured, after, slot), m.timeline(configured, before, slot)

	isBlocked := slices.ContainsFunc(objectionsOf(p), func(o Finding) bool { return o.Guard == m.guard })
	switch {
	case !isBlocked:
	case m.guard == acksZero:
		require.Contains(t, change, "0", "%s: the guard looks only at the stored value", name)
	case m.guard == lateHeartbeat:
		require.Zero(t, m.severity[configured], "%s: the guard skips late clients", name)
	default:
		require.Greater(t, m.severity[with[0]], m.severity[without[0]], "%s: the guard looks only at the present", name)
	}

	isNamed := isBlocked || slices.ContainsFunc(p.sideEffects(cluster, set), func(f Finding) bool {
		return strings.Contains(f.Text, m.phrase) && !addedHarmText.MatchString(f.Text)
	})
	hours := m.harmedHours(configured, with, without)
	var restarts map[int][]string
	if hasCanaries && !isNamed && m.key != dynconfig.SessionTimeout { // a restart keeps the group
		restarts = m.restartHarms(configured, after, before)
	}
	if len(hours) > 0 || len(restarts) > 0 {
		checked := planOf(cluster, stored, change)
		checked.Check(cluster, set)
		if value == oldValue && onlyReduces(oldTrial, trial) {
			require.Equal(t, isBlocked, checked.Findings.hasGuard(m.guard), "%s: a rollback gains no guard", name)
		} else {
			require.Contains(t, checked.Findings.Blocking(nil), m.guard, name)
		}
	}
	switch {
	case isNamed:
	case len(hours) > 0:
		hour := slices.Min(hours)
		when := [...]string{"as soon as the change is effective", "from .*T01:00:00Z", "from .*T02:00:00Z", "from .*T03:00:00Z", "beyond the end of a canary"}
		require.Len(t, added, 1, name)
		require.Regexp(t, "^for 2 clients, "+when[hour]+", .*"+m.key+"="+with[hour], added[0], name)
		return warningWithoutRestart
	case len(restarts) > 0:
		hour := slices.Min(slices.Collect(maps.Keys(restarts)))
		when := [...]string{"", "from .*T01:00:00Z and ", "from .*T02:00:00Z and ", "from .*T03:00:00Z and "}
		values := strings.Join(slices.Compact(restarts[hour]), "|")
		require.Len(t, added, 1, name)
		require.Regexp(t, "^for 2 clients, "+when[hour]+"after a restart into a canary, "+m.key+"=("+values+") ", added[0], name)
		return warningAfterRestart
	}
	require.Empty(t, added, name)
	return noWarning
}
