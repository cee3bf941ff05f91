package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestPendingTimeCountsFromWhenTheValueBecamePending(t *testing.T) {
	type steps = [][]pushconfig.Override // one second apart; the report follows the last at once
	type millis = map[string]int64
	var (
		all       = pushconfig.Override{Key: "acks", Value: "all", State: pushconfig.Pending}
		inherited = pushconfig.Override{Key: "acks", Value: "all", State: pushconfig.Pending, Entity: "user"}
		applied   = pushconfig.Override{Key: "acks", Value: "all", State: pushconfig.Applied}
		unused    = pushconfig.Override{Key: "acks", Value: "all", State: pushconfig.NotApplicable}
		one       = pushconfig.Override{Key: "acks", Value: "1", State: pushconfig.Pending}
		removal   = pushconfig.Override{Key: "session.timeout.ms", State: pushconfig.Pending}
	)
	for name, tt := range map[string]struct {
		steps steps
		want  millis
	}{
		"just arrived":      {steps{{}, {all}}, millis{"acks": 0}},
		"unchanged":         {steps{{all}, {all}, {all}}, millis{"acks": 2000}},
		"another entity":    {steps{{all}, {inherited}}, millis{"acks": 1000}},
		"another value":     {steps{{all}, {one}, {one}}, millis{"acks": 1000}},
		"changed back":      {steps{{all}, {one}, {all}}, millis{"acks": 0}},
		"set again":         {steps{{all}, {}, {all}}, millis{"acks": 0}},
		"became applicable": {steps{{unused}, {all}}, millis{"acks": 0}},
		"another key":       {steps{{all}, {all, removal}}, millis{"acks": 1000, "session.timeout.ms": 0}},
		"applied":           {steps{{all}, {applied}}, nil},
		"removed":           {steps{{all}, {}}, nil},
	} {
		var pending pendingValues
		now := time.Unix(1e9, 0)
		for _, states := range tt.steps {
			now = now.Add(time.Second)
			pending = pending.next(states, now)
		}
		assert.Equal(t, tt.want, pending.millis(now), name)
	}
}

func TestOnlyAcksAndTheCodecAwaitAProduceRequest(t *testing.T) {
	pending := pendingValues{
		"acks":               {since: time.Unix(1, 0)},
		"compression.type":   {since: time.Unix(2, 0)},
		"fetch.min.bytes":    {since: time.Unix(3, 0)},
		"session.timeout.ms": {since: time.Unix(4, 0)},
	}
	assert.ElementsMatch(t, []time.Time{time.Unix(1, 0), time.Unix(2, 0)}, pending.awaitingProduce())
}
