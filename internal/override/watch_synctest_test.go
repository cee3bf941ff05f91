//go:build synctests

package override

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestAWatchedRequestHasTheTimeoutOfItsProduceRequest(t *testing.T) {
	for wait, want := range map[time.Duration]string{10 * time.Second: "uncertain", 10*time.Second + time.Millisecond: "REQUEST_TIMED_OUT"} {
		synctest.Test(t, func(t *testing.T) {
			p := newProducer(t, values{acksKey: acksAll})
			for i, id := range []int32{p.send(), p.send(), p.send()} {
				time.Sleep(wait)
				p.respond(id, append(make([]*kerr.Error, i), kerr.RequestTimedOut)...)
			}
			assert.Equal(t, want, p.outcome(acksKey))
		})
	}
}
