package pushconfig

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/sensitive"
)

// A readCase lists the expected values of some keys for a client with the given options. Each string in
// want has the form that formatEntry returns: a value, a value + isDefault, or the constant absent.
type readCase struct {
	name string
	kind Kind
	opts []kgo.Opt
	want map[string]string
}

const (
	isDefault = " (default)"
	absent    = "absent"
)

func formatEntry(e sensitive.Entry, ok bool) string {
	switch {
	case !ok:
		return absent
	case e.IsDefault:
		return e.Value + isDefault
	}
	return e.Value
}

func readCases() []readCase {
	var all []readCase
	for _, cases := range [][]readCase{
		clientCases(), producerCases(), compressionCases(), consumerCases(),
		offsetCases(), balancerCases(), shareCases(),
	} {
		all = append(all, cases...)
	}
	return all
}

func TestReadReturnsValuesInKafkasFormat(t *testing.T) {
	wasRead := map[string]bool{}
	asDefault := map[string]bool{}
	asChange := map[string]bool{}
	for _, c := range readCases() {
		s := NewSource(newClient(t, c.opts...))
		for key, want := range c.want {
			e, ok := s.Read(key, c.kind)
			assert.Equal(t, want, formatEntry(e, ok), "%s: %s", c.name, key)
			if !ok {
				continue
			}
			assert.Equal(t, TypeOf(key), e.Type, key)
			assert.NoError(t, CheckValue(e.Type, e.Value), key)
			wasRead[key] = true
			asDefault[key] = asDefault[key] || e.IsDefault
			asChange[key] = asChange[key] || !e.IsDefault
		}
	}

	// Check that the cases are complete: every key that can be read from kgo must appear both with its
	// default and with another value.
	noDefault := []string{"client.rack", "group.id", "group.instance.id", "transactional.id"}
	onlyDefault := []string{"retry.backoff.ms", "retry.backoff.max.ms"}
	for _, r := range keyTable {
		assert.Equal(t, r.value != nil, wasRead[r.key], r.key)
		assert.Equal(t, wasRead[r.key] && !slices.Contains(noDefault, r.key), asDefault[r.key], "%s as a default", r.key)
		assert.Equal(t, wasRead[r.key] && !slices.Contains(onlyDefault, r.key), asChange[r.key], "%s as a change", r.key)
	}
}
