package sensitive

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// nearlyAnEntry returns JSON in the form that MarshalJSON writes, after up to two small random edits.
func nearlyAnEntry(random *rand.Rand) []byte {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	text := fmt.Sprintf(`{"key":%q,"value":%q,"type":%d,"isDefault":%s}`,
		pick("acks", "orders.note", "client.id", "db.password", ""), pick("", "1", "true", "all", "!a~", "u:p@h"),
		random.IntN(10), pick("true", "false"))
	for range random.IntN(3) {
		from := random.IntN(len(text) + 1)
		to := min(len(text), from+[]int{0, 0, 1, 1, random.IntN(len(text) + 1)}[random.IntN(5)])
		text = text[:from] + pick(
			"", "", string([]byte{byte(random.IntN(256))}),
			`"`, `\`, `\"`, `\\`, `\u0041`, `\ud800`, " ", "\n", "\x1f", "\x7f", "\xff", "\u00e9",
			"/", "0", "9", ":", "-", ".0", ",", "}", "null", `","key":"ssl.x`, `","Value":"x`, `,"type":8`,
		) + text[to:]
	}
	return []byte(text)
}

func TestUnmarshalJSONAgreesWithEncodingJSONAndFilter(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const inputs = 20_000
	var fast, slow, invalid int
	for range inputs {
		text := nearlyAnEntry(random)
		var got Clean
		err := got.UnmarshalJSON(text)

		var e Entry
		if json.Unmarshal(text, &e) != nil {
			require.Error(t, err, "%q", text)
			invalid++
			continue
		}
		require.NoError(t, err, "%q", text)
		var want Clean
		if clean, _ := Filter(e); len(clean) > 0 {
			want = clean[0]
		}
		require.Equal(t, want.Entry(), got.Entry(), "%q", text)
		if _, ok := parseUnescapedEntry(text); ok {
			fast++
		} else {
			slow++
		}
	}
	require.Greater(t, min(fast, slow, invalid), inputs/20, "all three kinds of input must be common: %d, %d, %d", fast, slow, invalid)
}
