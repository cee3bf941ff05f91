package agent

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestFailingClientsAreLimitedButNeverHiddenByHealthyOnes(t *testing.T) {
	claims := func(a *attempts, client func(name string) closingClient) (n int) {
		for i := range 30 {
			if a.claim(client(strconv.Itoa(i))) {
				n++
			}
		}
		return n
	}
	failing := func(name string) closingClient { return closingClient{failingInstance: name} }
	assert.Equal(t, maxClosedReports, claims(&attempts{at: make(map[closingClient]time.Time)}, failing))

	a := &attempts{at: make(map[closingClient]time.Time)}
	assert.Equal(t, maxClosedReports, claims(a, func(name string) closingClient { return closingClient{applicationName: name} }))
	assert.Equal(t, 1, claims(a, failing))
}
