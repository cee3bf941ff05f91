//go:build synctests

package testenv_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/testcluster"
	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

// Without the init of this package, the second bubble crashes the process with franz-go 1.22.6.
func TestMembersInSeveralBubblesMayCloseDuringTheirAssignment(t *testing.T) {
	for range 2 {
		synctest.Test(t, func(t *testing.T) {
			type offsets = map[string]map[int32]kgo.Offset
			isAssigning := make(chan struct{})
			cl := testcluster.New(t).PlainClient(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"),
				kgo.AdjustFetchOffsetsFn(func(ctx context.Context, o offsets) (offsets, error) {
					close(isAssigning)
					<-ctx.Done()
					return o, nil
				}))
			<-isAssigning
			cl.Close()
		})
	}
}
