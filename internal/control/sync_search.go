package control

import (
	"context"
	"iter"
	"sync"
	"time"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// answer is the result of asking one broker in a search.
type answer[T any] struct {
	addr  string
	value T
	err   error
}

// searchBrokers asks brokers until the caller has the answer that it needs. It starts with one broker. After each answer
// and each nextBrokerDelay without one, it asks two more, so that neither a broker that drops packets nor a large
// cluster uses up the deadline.
//
// It asks no more brokers once maxDiscoveryBrokers have failed, or after a rejection, because repeating a wrong
// password can cause a lockout. So the search has covered all brokers only if no answer has an error.
func searchBrokers[T any](ctx context.Context, addrs []string, ask func(ctx context.Context, addr string) (T, error)) iter.Seq[answer[T]] {
	return func(yield func(answer[T]) bool) {
		answers := make(chan answer[T], len(addrs))
		var requests sync.WaitGroup
		defer requests.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		var unanswered, failed int
		askMore := func(n int) {
			n = min(n, len(addrs))
			for _, addr := range addrs[:n] {
				requests.Go(func() {
					value, err := ask(ctx, addr)
					answers <- answer[T]{addr, value, err}
				})
			}
			addrs = addrs[n:]
			unanswered += n
		}
		for askMore(1); unanswered > 0; askMore(2) {
			select {
			case <-time.After(nextBrokerDelay):
			case got := <-answers:
				if !yield(got) {
					return
				}
				unanswered--
				if got.err != nil {
					failed++
				}
				if failed == maxDiscoveryBrokers || cfgerrors.Final(got.err) {
					addrs = nil
				}
			}
		}
	}
}
