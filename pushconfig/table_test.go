package pushconfig

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/sensitive"
)

// keymapRow is a line of testdata/keymap.tsv.
type keymapRow struct {
	kind     Kind
	key      string
	typ      string
	readable string // whether kgo exposes the value: yes, partial, no, or refused (by Kafka's share consumer)
}

func readKeymap(t *testing.T) []keymapRow {
	t.Helper()
	file, err := os.ReadFile("testdata/keymap.tsv")
	require.NoError(t, err)

	var out []keymapRow
	for line := range strings.Lines(string(file)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		cols := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		require.Len(t, cols, 4)
		var kind Kind
		require.NoError(t, kind.UnmarshalText([]byte(cols[0])))
		out = append(out, keymapRow{kind, cols[1], cols[2], cols[3]})
	}
	require.Len(t, out, 374)
	return out
}

func TestTableIsSortedAndHasEachKeyOnce(t *testing.T) {
	for i := 1; i < len(keyTable); i++ {
		assert.Less(t, keyTable[i-1].key, keyTable[i].key)
	}
}

func TestTheTableHasTheKeysOfKafkaWithTheirTypes(t *testing.T) {
	var keys []string
	for _, row := range readKeymap(t) {
		keys = append(keys, row.key)
		assert.Equal(t, row.typ, TypeOf(row.key).String(), row.key)
		assert.Equal(t, row.readable != "refused", KindsOf(row.key).Has(row.kind), "%s of a %s", row.key, row.kind)
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)
	assert.Equal(t, keys, Keys())
}

// Together, the clients in this test have a value for every key that can be read from kgo.
func TestKeysAreReadWhereKgoHasAnEquivalent(t *testing.T) {
	sources := map[Kind][]*Source{
		Producer: {NewSource(newClient(t, kgo.Rack("r"), kgo.TransactionalID("tx"), kgo.ProducerBatchCompression(kgo.GzipCompression())))},
		Consumer: {
			NewSource(newClient(t, kgo.Rack("r"), kgo.ConsumerGroup("g"), kgo.InstanceID("i"))),
			NewSource(newClient(t, kgo.ConsumerGroup("g"), kgo.ServerSideBalancer())),
		},
		Share: {NewSource(newClient(t, kgo.Rack("r"), kgo.ShareGroup("g")))},
		Admin: {NewSource(newClient(t))},
	}
	for _, row := range readKeymap(t) {
		readable := slices.ContainsFunc(sources[row.kind], func(s *Source) bool {
			_, ok := s.Read(row.key, row.kind)
			return ok
		})
		assert.Equal(t, row.readable == "yes" || row.readable == "partial", readable, "%s of a %s", row.key, row.kind)
	}
}

func TestWithheldKeysAreNeverRead(t *testing.T) {
	withheld := 0
	for _, r := range keyTable {
		if sensitive.Check(r.key, r.typ) == sensitive.NotSensitive {
			continue
		}
		withheld++
		assert.Nil(t, r.value, r.key)
	}
	assert.Greater(t, withheld, 50)
}

func TestTypeOfAnUnknownKeyIsUnknown(t *testing.T) {
	for _, key := range []string{"", "acks ", "ACKS", "a", "zzz", "my.own.key"} {
		assert.Equal(t, sensitive.Unknown, TypeOf(key), "%q", key)
		assert.Zero(t, KindsOf(key), "%q", key)
	}
	assert.Equal(t, sensitive.Password, TypeOf("sasl.jaas.config"))
	assert.Equal(t, sensitive.Double, TypeOf("sasl.login.refresh.window.factor"))
	assert.Equal(t, sensitive.Short, TypeOf("sasl.login.refresh.buffer.seconds"))
}
