//go:build synctests

package testenv

import (
	"context"
	"errors"
	"net"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// All kgo clients without a consumer session share one placeholder. franz-go 1.22.6 locks its mutex if a group member closes
// while it gets its partitions. With the tag synctests, that mutex is a channel that belongs to the first bubble that locks it,
// and a lock in any other bubble is fatal. So init locks it first, outside of any bubble.
func init() { //nolint:gochecknoinits // only tests import this package
	noDial := func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported }
	cl, err := kgo.NewClient(kgo.ConsumeTopics("none"), kgo.Dialer(noDial), kgo.DisableClientMetrics())
	if err != nil {
		panic(err)
	}
	cl.PurgeTopicsFromConsuming("none") // stores the placeholder
	cl.Close()
	if session, ok := fieldAddress(cl, "consumer", "session").(*atomic.Value); ok {
		if mu, ok := fieldAddress(session.Load(), "listOrEpochMu").(sync.Locker); ok {
			mu.Lock()
			defer mu.Unlock()
		}
	}
}

// fieldAddress returns a pointer to a nested private field of the struct that p points to, or nil if there is no such field.
func fieldAddress(p any, names ...string) any {
	v := reflect.Indirect(reflect.ValueOf(p))
	for _, name := range names {
		if v.Kind() != reflect.Struct {
			return nil
		}
		v = v.FieldByName(name)
	}
	if !v.CanAddr() {
		return nil
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Interface()
}
