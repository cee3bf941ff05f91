package wire

import (
	"bytes"
	"encoding/hex"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/sensitive"
)

// emptyLike returns an empty message with the same type and API key as m.
func emptyLike(m body) body {
	if r, ok := m.(kmsg.Request); ok {
		return r.ResponseKind().RequestKind().(body)
	}
	return m.(kmsg.Response).RequestKind().ResponseKind().(body)
}

func TestMessagesAreWrittenAndReadAsInTheGoldenFiles(t *testing.T) {
	for name, want := range golden() {
		b := loadHex(t, name)
		header := []byte("bytes of a header")
		assert.Equal(t, slices.Concat(header, b), want.AppendTo(header), name)

		got := emptyLike(want)
		require.NoError(t, got.ReadFrom(b), name)
		require.NoError(t, got.ReadFrom(b), "%s, once more", name)
		clear(b) // kgo reuses its buffers
		assert.Equal(t, want, got, name)
	}
}

func TestReadFromRejectsTruncatedBodiesAndTrailingBytes(t *testing.T) {
	for name, m := range golden() {
		b := loadHex(t, name)
		for n := range b {
			assert.ErrorIs(t, emptyLike(m).ReadFrom(b[:n]), kbin.ErrNotEnoughData, "%s, %d bytes", name, n)
		}
		assert.ErrorContains(t, emptyLike(m).ReadFrom(append(b, 0)), "1 bytes after the end", name)
	}
}

func TestReadFromRejectsNullInNonNullableFields(t *testing.T) {
	for _, tt := range []struct {
		name string
		m    body
		body string
	}{
		{"configs", new(PushConfigRequest), "00 00"},
		{"key to push", new(PushConfigRequest), "02 00 01 00 00 00 00"},
		{"value to push", new(PushConfigRequest), "02 01 00 00 00 00 00"},
		{"components", new(DescribeClientConfigsRequest), "ffffffffffffffff 00 00"},
		{"entity type", new(DescribeClientConfigsRequest), "00000001 ffff 00 ffff ffffffff 00 00"},
		{"entity", new(DescribeClientConfigsResponse), "00000000 0000 ffff 00000001 ffffffff 00000000"},
		{"values", new(DescribeClientConfigsResponse), "00000000 0000 ffff 00000001 00000000 ffffffff"},
		{"entries", new(AlterClientConfigsRequest), "ffffffff 00"},
		{"results", new(AlterClientConfigsResponse), "00000000 ffffffff"},
	} {
		assert.ErrorIs(t, tt.m.ReadFrom(unhex(t, tt.body)), kbin.ErrNotEnoughData, tt.name)
	}
}

func TestUnknownTagsAreSkippedButCountTowardConfigsSize(t *testing.T) {
	b := unhex(t, `
		02                  # one entry
		82 00 61 01 02 00   # a, in a length of two bytes, without a value, INT
		01 05 02 ffff       # its tag 5 of two bytes
		01 80 01 01 ff      # a tag of the request
	`)
	r := new(PushConfigRequest)
	require.NoError(t, r.ReadFrom(b))
	assert.Equal(t, []sensitive.Entry{{Key: "a", Type: sensitive.Int}}, r.Configs())
	assert.Equal(t, len(b)-5, r.ConfigsSize()) // the last 5 bytes are the request's tagged fields
}

func TestARequestWithAStringThatIsTooLongIsNotEncoded(t *testing.T) {
	longest := strings.Repeat("m", math.MaxInt16)
	for _, tt := range []struct {
		name string
		make func(s string) kmsg.Request
	}{
		{"client id", func(s string) kmsg.Request {
			return &DescribeClientConfigsRequest{Components: []DescribeComponent{{EntityType: EntityClientID, Match: &s}}}
		}},
		{"key", func(s string) kmsg.Request {
			return &AlterClientConfigsRequest{Entries: []AlterEntry{{Ops: []Op{{Key: s}}}}}
		}},
		{"value to push", func(s string) kmsg.Request {
			return &PushConfigRequest{configs: []sensitive.Entry{{Value: s}}}
		}},
	} {
		var f kmsg.RequestFormatter
		assert.NotNil(t, f.AppendRequest(nil, tt.make(longest), 1), tt.name)
		assert.Nil(t, f.AppendRequest(nil, tt.make(longest+"m"), 1), tt.name)
	}
}

func TestALongErrorMessageIsCutBetweenRunes(t *testing.T) {
	for message, want := range map[string]string{
		strings.Repeat("m", 32767):            strings.Repeat("m", 32767),
		strings.Repeat("m", 1<<20):            strings.Repeat("m", 32767),
		strings.Repeat("m", 32766) + "\u00e9": strings.Repeat("m", 32766),
	} {
		var got PushConfigResponse
		require.NoError(t, got.ReadFrom((&PushConfigResponse{ErrorMessage: &message}).AppendTo(nil)))
		assert.Equal(t, want, *got.ErrorMessage)
	}
}

// Lengths are untrusted: a small response must not make a client allocate gigabytes.
func TestReadersAllocateInProportionToTheBody(t *testing.T) {
	padding := make([]byte, 1<<16)
	for name, m := range golden() {
		for _, length := range []string{"ffffffff07", "0000ffff", "00000000 0000 ffff 0000ffff"} {
			src := slices.Concat(unhex(t, length), padding)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_ = m.ReadFrom(src)
			runtime.ReadMemStats(&after)
			assert.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(64*len(src)), name)
		}
	}
}

func TestKgoGivesOurMessagesNoSpecialHandling(t *testing.T) {
	for name, m := range golden() {
		for iface, ok := range map[string]bool{
			"TimeoutRequest":   implements[kmsg.TimeoutRequest](m), // sent on a separate connection, which is closed when the context ends
			"ThrottleResponse": implements[kmsg.ThrottleResponse](m),
			"AdminRequest":     implements[kmsg.AdminRequest](m), // sent to the controller
			"UnsafeReadFrom":   implements[kmsg.UnsafeReadFrom](m),
		} {
			assert.False(t, ok, "%s is a %s", name, iface)
		}
	}
}

func implements[T any](v any) bool {
	_, ok := v.(T)
	return ok
}

func TestFramesHaveTheHeaderOfTheirSchema(t *testing.T) {
	f := kmsg.NewRequestFormatter(kmsg.FormatterClientID("x"))
	for _, tt := range []struct {
		r      kmsg.Request
		header string
	}{
		{NewDescribeClientConfigsRequest(DefaultProtocol()), "0384 0000 01020304 0001 78"},
		{NewAlterClientConfigsRequest(DefaultProtocol()), "0385 0000 01020304 0001 78"},
		{NewPushConfigRequest(DefaultProtocol()), "0386 0000 01020304 0001 78 00"}, // flexible: ends in a tag count of 0
	} {
		frame := f.AppendRequest(nil, tt.r, 0x01020304)
		assert.Equal(t, tt.r.AppendTo(unhex(t, tt.header)), frame[4:])
	}
}

func TestPushConfigRequestReturnsACopyOfItsEntries(t *testing.T) {
	clean, _ := sensitive.Filter(sensitive.Entry{Key: "acks", Value: "all", Type: sensitive.String})
	r := NewPushConfigRequest(DefaultProtocol(), clean...)
	r.Configs()[0].Value = "of a copy"
	assert.Equal(t, []sensitive.Entry{clean[0].Entry()}, r.Configs())
}

func FuzzReadFrom(f *testing.F) {
	for name := range golden() {
		f.Add(loadHex(f, name))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		before := slices.Clone(src)
		for _, m := range golden() {
			got := emptyLike(m)
			if got.ReadFrom(src) != nil {
				continue
			}
			b := got.AppendTo(nil)
			again := emptyLike(m)
			if b == nil {
				continue // a compact string exceeds Kafka's length limit
			}
			require.NoError(t, again.ReadFrom(b))
			require.True(t, bytes.Equal(b, again.AppendTo(nil)))
		}
		require.Equal(t, before, src)
	})
}

func TestPushConfigCarriesTheInstanceIDInTag10000(t *testing.T) {
	const text = "0b1f6f2e-93a1-4f0c-8f5e-1c9d8f1f7a10"
	sent := PushConfigRequest{ClientInstanceID: ParseInstanceID(text)}
	got := new(PushConfigRequest)
	body := sent.AppendTo(nil)
	assert.Equal(t, "01"+"01"+"904e"+"10"+"0b1f6f2e93a14f0c8f5e1c9d8f1f7a10", hex.EncodeToString(body))
	require.NoError(t, got.ReadFrom(body))
	assert.Equal(t, text, FormatInstanceID(got.ClientInstanceID))
}
