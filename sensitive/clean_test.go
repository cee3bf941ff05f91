package sensitive_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/kcfg-go/kcfg/sensitive"
)

func TestACleanEntryHasTheJSONOfItsEntry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := sensitive.Entry{
			Key:       rapid.SampledFrom([]string{"acks", `a"b`, `a\b`, "a<b"}).Draw(t, "key"),
			Value:     rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{"", "all", `","type":`, `{"key":"a"}`})).Draw(t, "value"),
			Type:      sensitive.Type(rapid.Int8Range(0, 6).Draw(t, "type")),
			IsDefault: rapid.Bool().Draw(t, "default"),
		}
		clean, _ := sensitive.Filter(e, sensitive.Entry{Key: "linger.ms", Value: "5", Type: sensitive.Long})
		var got []sensitive.Clean
		text, err := json.Marshal(clean)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, &got))
		require.Equal(t, clean, got)

		want, err := json.Marshal(e)
		require.NoError(t, err)
		if len(clean) == 2 {
			require.Contains(t, string(text), string(want))
		}
	})
}

func TestAWithheldEntryIsEmptyAfterDecoding(t *testing.T) {
	for _, text := range []string{
		`{"key":"db.password","value":"x","type":1,"isDefault":false}`,
		`{"key":"proxy","value":"http:\/\/u:p@h","type":1}`,
		`{"key":"proxy","value":"AKIAIOSFODNN7EXAMPLE","type":1,"isDefault":true}`,
		`{"key":"acks","value":"all","type":8,"isDefault":false}`,
		`{"key":"acks","value":"all","type":-1,"isDefault":false}`,
		`{"key":"acks","key":"sasl.x","value":"all","type":1}`,
		`{"key":"note","value":"hunter2"}`,
		`{}`, `null`,
	} {
		c, _ := sensitive.Filter(sensitive.Entry{Key: "acks", Value: "1", Type: sensitive.String})
		require.NoError(t, json.Unmarshal([]byte(text), &c[0]), text)
		require.Zero(t, c[0], text)
		require.Zero(t, c[0].Entry(), text)
	}
}

func TestTheErrorOfMalformedJSONDoesNotQuoteIt(t *testing.T) {
	for _, text := range []string{`{"key":"acks","value":` + secretValue, `{"key":"acks","value":["` + secretValue + `"]}`, `{"type":"` + secretValue + `"}`, `"` + secretValue + `"`, `acks","value":"` + secretValue + `","type":1,"isDefault":true}`} {
		var c sensitive.Clean
		err := c.UnmarshalJSON([]byte(text))
		require.EqualError(t, err, "kcfg: the JSON is not a valid configuration entry", text)
		require.Zero(t, c)
	}
}

// FuzzUnmarshal compares the fast path of UnmarshalJSON with json.Unmarshal. Inserting a space into the
// input disables the fast path.
func FuzzUnmarshal(f *testing.F) {
	f.Add(`{"key":"acks","value":"all","type":1,"isDefault":true}`)
	f.Add(`{"key":"a","value":"\u0041","type":1,"isDefault":false}`)
	f.Add(`{"key":"a","x":"b","value":"","type":1,"isDefault":true}`)
	f.Add(`{"key":"password","value":"x","type":11,"isDefault":true,"type":1}`)
	f.Fuzz(func(t *testing.T, text string) {
		var fast, slow []sensitive.Clean
		err1 := json.Unmarshal([]byte("["+text+"]"), &fast)
		err2 := json.Unmarshal([]byte("["+strings.ReplaceAll(text, `"type":`, `"type": `)+"]"), &slow)
		require.Equal(t, err1 == nil, err2 == nil)
		if err1 == nil && !strings.Contains(text, `\"type`) {
			require.Equal(t, slow, fast)
		}
		for _, c := range fast {
			if e := c.Entry(); c != (sensitive.Clean{}) {
				_, withheld := sensitive.Filter(e)
				require.Empty(t, withheld)
			}
		}
	})
}

// BenchmarkUnmarshal decodes as many entries as 10,000 clients report.
func BenchmarkUnmarshal(b *testing.B) {
	report, _ := sensitive.Filter(
		sensitive.Entry{Key: "client.id", Value: "orders-api-7d9f8b6c5-x2x4q", Type: sensitive.String},
		sensitive.Entry{Key: "max.in.flight.requests.per.connection", Value: "5", Type: sensitive.Int, IsDefault: true},
		sensitive.Entry{Key: "metadata.max.age.ms", Value: "300000", Type: sensitive.Long, IsDefault: true},
		sensitive.Entry{Key: "compression.type", Value: "snappy", Type: sensitive.String, IsDefault: true},
		sensitive.Entry{Key: "partition.assignment.strategy", Value: "org.apache.kafka.clients.consumer.CooperativeStickyAssignor", Type: sensitive.List},
	)
	text, err := json.Marshal(report)
	require.NoError(b, err)
	for b.Loop() {
		for range 250_000 / len(report) {
			var got []sensitive.Clean
			if err := json.Unmarshal(text, &got); err != nil {
				b.Fatal(err)
			}
		}
	}
}
