package rules

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestSharingValuesChangesNoAnswer(t *testing.T) {
	set := builtInSet(t)
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	var searches []*Search
	for _, text := range []string{"id-1", `acks == "1"`, `acks == "0" and retries > 0`, `"durable-writes" in violations`, "linger.ms > retries"} {
		s, err := ParseSearch(text)
		require.NoError(t, err)
		searches = append(searches, s)
	}
	var previous *Client
	sharing := 0
	for range 500 {
		properties := map[string]string{
			"client.id": fmt.Sprint("id-", random.IntN(3)), "acks": pick("0", "1", "all"), "retries": pick("0", "7"),
			"enable.idempotence": pick("true", "false"), pick("linger.ms", "linger.ms", "batch.size"): pick("5", "90000"),
		}
		input := FromProperties(properties, pick("java", "kgo"), pushconfig.Producer)
		alone, shared := set.Evaluate(input, time.Time{}), set.Evaluate(input, time.Time{})
		shared.ShareValues(previous)
		previous = shared
		sharing += min(1, len(shared.differences))

		require.Equal(t, alone.values, shared.cloneValues())
		for _, s := range searches {
			require.Equal(t, s.Selects(alone), s.Selects(shared))
		}
		for i := range set.Rules {
			require.Equal(t, set.Rules[i].FixFor(alone), set.Rules[i].FixFor(shared))
		}
	}
	require.Greater(t, sharing, 100)
}
