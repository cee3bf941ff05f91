package pushconfig

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/sensitive"
)

var update = flag.Bool("update", false, "write the golden files anew")

func assertGolden(t *testing.T, file, got string) {
	t.Helper()
	file = "testdata/" + file
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(got), 0o600))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, string(want), got)
}

func keysOf(entries []sensitive.Entry) []string {
	keys := make([]string, len(entries))
	for i, e := range entries {
		keys[i] = e.Key
	}
	return keys
}

func TestDefaultsMatchTheGoldenFile(t *testing.T) {
	var b strings.Builder
	for _, c := range []struct {
		kind Kind
		opts []kgo.Opt
	}{
		{Producer, nil},
		{Consumer, []kgo.Opt{kgo.ConsumerGroup("orders"), kgo.ConsumeTopics("t")}},
		{Share, []kgo.Opt{kgo.ShareGroup("orders"), kgo.ConsumeTopics("t")}},
		{Admin, nil},
	} {
		fmt.Fprintf(&b, "# %s\n", c.kind)
		entries := Collect(newClient(t, c.opts...), c.kind)
		for _, e := range entries {
			fmt.Fprintf(&b, "%s\t%s\t%s\n", e.Key, e.Type, formatEntry(e, true))
		}
		b.WriteByte('\n')
		notDefault := func(e sensitive.Entry) bool { return !e.IsDefault }
		assert.Equal(t, slices.DeleteFunc(entries, notDefault), Defaults(c.kind), c.kind)
	}
	assertGolden(t, "defaults.golden", b.String())
}

func TestCollectInfersTheKindFromTheOptions(t *testing.T) {
	for want, opts := range map[Kind][]kgo.Opt{
		Producer:            nil,
		Consumer:            {kgo.ConsumerGroup("g")},
		Share:               {kgo.ShareGroup("g")},
		Producer | Consumer: {kgo.ConsumerGroup("g"), kgo.TransactionalID("tx")},
	} {
		cl := newClient(t, opts...)
		assert.Equal(t, Collect(cl, want), Collect(cl, 0), want)
	}
}

func TestCollectIsSortedAndPassesTheRulesOfPackageSensitive(t *testing.T) {
	s := NewSource(newClient(t, kgo.ConsumerGroup("g"), kgo.InstanceID("i"), kgo.Rack("r"), kgo.TransactionalID("tx")))
	for kind := range allKinds + 1 {
		entries := s.Collect(kind)
		keys := keysOf(entries)
		assert.True(t, slices.IsSorted(keys), kind)
		assert.Len(t, slices.Compact(slices.Clone(keys)), len(keys), "%s: a key twice", kind)
		assert.Equal(t, entries, s.Collect(kind), kind)
		_, withheld := sensitive.Filter(entries...)
		assert.Empty(t, withheld, kind)
	}
	assert.Empty(t, s.Collect(0))
}

func TestCollectOfSeveralKindsIsTheUnion(t *testing.T) {
	s := NewSource(newClient(t, kgo.ShareGroup("s"), kgo.Rack("r")))
	want := append(keysOf(s.Collect(Share)), keysOf(s.Collect(Producer))...)
	slices.Sort(want)
	assert.Equal(t, slices.Compact(want), keysOf(s.Collect(Share|Producer)))
	assert.NotContains(t, keysOf(s.Collect(Share)), "client.rack")
}

func TestReadGivesKeysOutsideTheDefaultSet(t *testing.T) {
	s := NewSource(newClient(t, kgo.ShareGroup("s")))
	for _, key := range []string{"bootstrap.servers", "metadata.max.age.ms"} {
		e, ok := s.Read(key, Share)
		assert.True(t, ok, key)
		assert.Equal(t, key, e.Key)
		assert.NotContains(t, keysOf(s.Collect(Share)), key)
	}
	for _, key := range []string{"acks", "session.timeout.ms", "max.block.ms", "max.poll.interval.ms", "ssl.protocol", "my.key", ""} {
		e, ok := s.Read(key, Share)
		assert.False(t, ok, "%q", key)
		assert.Zero(t, e)
	}
	_, ok := s.Read("bootstrap.servers", 0)
	assert.False(t, ok, "no kind, no key")
}

// OptValue reads the two fetch limits without a lock, so the race detector fails this test if the Source
// reads them again after NewSource.
func TestSourceKeepsTheInitialFetchLimits(t *testing.T) {
	cl := newClient(t, kgo.ConsumerGroup("g"))
	s := NewSource(cl)
	want := s.Collect(Consumer)
	var wg sync.WaitGroup
	wg.Go(func() {
		for i := range int32(1000) {
			cl.UpdateFetchMaxBytes(i, i)
		}
	})
	for range 2 {
		wg.Go(func() { assert.Equal(t, want, s.Collect(Consumer)) })
	}
	wg.Wait()
	assert.Contains(t, want, sensitive.Entry{Key: "fetch.max.bytes", Value: "52428800", Type: sensitive.Int, IsDefault: true})
}

// collectingHook calls Collect in OnNewClient, as a plugin would.
type collectingHook struct{ entries []sensitive.Entry }

func (h *collectingHook) OnNewClient(cl *kgo.Client) { h.entries = Collect(cl, 0) }

func TestCollectReturnsTheSameValuesInOnNewClient(t *testing.T) {
	h := &collectingHook{}
	cl := newClient(t, kgo.ConsumerGroup("g"), kgo.TransactionalID("tx"), kgo.WithHooks(h))
	assert.Equal(t, Collect(cl, 0), h.entries)
	assert.Contains(t, h.entries, sensitive.Entry{Key: "enable.auto.commit", Value: "false", Type: sensitive.Boolean, IsDefault: true})
}

func TestReferenceClientNeverDials(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"plain":        nil,
		"transactions": {kgo.ConsumerGroup("g"), kgo.TransactionalID("tx")},
		"KIP-848":      {kgo.ConsumerGroup("g"), kgo.ServerSideBalancer()},
		"share":        {kgo.ShareGroup("g")},
	} {
		referenceOpts := newOptionView(newClient(t, opts...).OptValues, allKinds).referenceOpts()
		assert.Len(t, referenceOpts, len(opts), name)
		cl, err := kgo.NewClient(append(referenceOpts, kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
			t.Errorf("%s: it dials", name)
			return nil, errors.New("no")
		}))...)
		require.NoError(t, err, name)
		cl.Close()
		assert.Equal(t, 45*time.Second, cl.OptValue(kgo.SessionTimeout), "a closed client still returns its options")
	}
}

const unreadableReason = "the value cannot be read: a function passed to kgo panicked, or this version of kgo is not supported"

func TestPanickingFunctionsOfTheApplicationAreSkipped(t *testing.T) {
	shouldPanic := false
	cl := newClient(t,
		kgo.ProducerBatchMaxBytesFn(func(string) int32 { // kgo's validation calls it too
			if shouldPanic {
				panic("secret")
			}
			return 1 << 20
		}),
		kgo.RetryTimeoutFn(func(int16) time.Duration { panic("secret") }),
	)
	shouldPanic = true
	s := NewSource(cl)
	keys := keysOf(s.Collect(allKinds))
	assert.NotContains(t, keys, "batch.size")
	assert.NotContains(t, keys, "default.api.timeout.ms")
	assert.Contains(t, keys, "acks")
	assert.Equal(t, []Skip{{"batch.size", unreadableReason}, {"default.api.timeout.ms", unreadableReason}}, s.Skipped(allKinds))
	assert.Equal(t, []Skip{{"batch.size", unreadableReason}}, s.Skipped(Producer))
}

// A newer kgo may return an option's value in a different form, or return no value at all.
func TestAnUnreadableOptionAffectsOnlyItsKeys(t *testing.T) {
	cl := newClient(t, kgo.ConsumerGroup("g"), kgo.Rack("r"), kgo.InstanceID("i"), kgo.RackAwarePartitioning(),
		kgo.ProducerBatchCompression(kgo.SnappyCompression(), kgo.GzipCompression()))
	keysByOption := map[string][]string{} // the keys that depend on each option
	values := map[string]string{}
	for _, r := range keyTable {
		v := newOptionView(cl.OptValues, allKinds)
		v.optValues = func(opt any) []any {
			if name := optName(opt); !slices.Contains(keysByOption[name], r.key) {
				keysByOption[name] = append(keysByOption[name], r.key)
			}
			return cl.OptValues(opt)
		}
		e, _ := r.read(v)
		values[r.key] = e.Value
	}
	require.Greater(t, len(keysByOption), 40)

	type unknown struct{}
	for brokenOption, keys := range keysByOption {
		for _, answer := range [][]any{nil, {nil}, {unknown{}}} {
			optValues := func(opt any) []any {
				if optName(opt) == brokenOption {
					return answer
				}
				return cl.OptValues(opt)
			}
			v := newOptionView(optValues, allKinds)
			v.kindOf(0)
			for _, r := range keyTable {
				e, _ := r.read(v)
				switch {
				case !slices.Contains(keys, r.key):
					assert.Equal(t, values[r.key], e.Value, "%s with %T for %s", r.key, answer, brokenOption)
				case brokenOption != "WithContext" && brokenOption != "WithCompressor": // nil is a valid value of these options
					assert.False(t, e.IsDefault, "%s with %v for %s", r.key, answer, brokenOption)
				}
			}
		}
	}
}

// optName returns the name of an option function, as kgo's OptValues does.
func optName(opt any) string {
	name := runtime.FuncForPC(reflect.ValueOf(opt).Pointer()).Name()
	return name[strings.LastIndexByte(name, '.')+1:]
}
