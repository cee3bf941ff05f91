//go:build synctests

package differential_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	assigned = "assigned"
	revoked  = "revoked"
	lost     = "lost"
)

// event is something that an application observed.
type event struct {
	at             time.Duration
	clientID, what string
}

func (e event) String() string { return fmt.Sprintf("\n  %v %s: %s", e.at, e.clientID, e.what) }

// timeline records the events of a run between begin and end. Events count partitions instead of
// naming them, because the sticky balancers break ties at random.
type timeline struct {
	mu    sync.Mutex
	began time.Time      // zero while nothing is recorded
	owned map[string]int // partitions by client ID

	callbacks, records, produceResults, errors []event
}

func (l *timeline) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.began = time.Now()
}

func (l *timeline) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.began = time.Time{}
}

// add appends an event to one of the lists. The caller must hold l.mu.
func (l *timeline) add(list *[]event, clientID, what string) {
	if !l.began.IsZero() {
		*list = append(*list, event{time.Since(l.began), clientID, what})
	}
}

// callback returns a partition callback that records each call and the resulting ownership.
func (l *timeline) callback(clientID, name string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
		n := len(changed[topic])
		if name == lost && n == 0 {
			return // kgo repeats this call for every failed join
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if name == assigned {
			l.owned[clientID] += n
		} else {
			l.owned[clientID] -= n
		}
		l.add(&l.callbacks, clientID, fmt.Sprintf("%s %d, owns %d", name, n, l.owned[clientID]))
	}
}

func (l *timeline) recordConsumed(clientID string, record *kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(&l.records, clientID, "consumed "+string(record.Key))
}

func (l *timeline) recordProduced(record *kgo.Record, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(&l.produceResults, subjectID, fmt.Sprintf("produced %s: %v", record.Key, err))
}

// recordError records the first occurrence of an error. kgo repeats an error while a fault lasts.
func (l *timeline) recordError(clientID string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.ContainsFunc(l.errors, event{clientID: clientID, what: errorText(err)}.same) {
		l.add(&l.errors, clientID, errorText(err))
	}
}

// errorText returns an error's message, with the same text for both of kgo's errors for a closed connection.
// Which error kgo returns depends on which of its goroutines notices the close first.
func errorText(err error) string {
	const died = "the broker connection has died and the request will be retried on a new connection"
	return strings.ReplaceAll(err.Error(), died, "read tcp: use of closed network connection")
}

func (e event) same(other event) bool { return e.clientID == other.clientID && e.what == other.what }

func (e event) near(other event, tolerance time.Duration) bool {
	return e.clientID == other.clientID && (e.at-other.at).Abs() <= tolerance
}

// unmatched pairs each event with the same event in others, and returns those without a partner.
func unmatched(events, others []event, tolerance time.Duration) (rest []event) {
	others = slices.Clone(others)
	for _, e := range events {
		i := slices.IndexFunc(others, func(other event) bool { return e.same(other) && e.near(other, tolerance) })
		if i < 0 {
			rest = append(rest, e)
			continue
		}
		others = slices.Delete(others, i, i+1)
	}
	return rest
}

// unmatchedRecords returns the records that only l consumed. It leaves out a record if, in the other run, the
// same client lost or gave up partitions at about that time, because the client may have just missed it.
func unmatchedRecords(l, other *timeline, tolerance time.Duration) []event {
	return slices.DeleteFunc(unmatched(l.records, other.records, tolerance), func(record event) bool {
		return slices.ContainsFunc(other.callbacks, func(call event) bool {
			return !strings.HasPrefix(call.what, assigned) && call.near(record, tolerance)
		})
	})
}

func compareTimelines(t *testing.T, inCode, withOverride *timeline, tolerance, fetchDelay time.Duration) {
	t.Helper()
	check := func(side string, l, other *timeline) {
		assertNone := func(what string, events []event) {
			if len(events) > 0 {
				t.Errorf("%d %s occur only %s, starting with %v", len(events), what, side, events[:min(len(events), 4)])
			}
		}
		assertNone("callbacks", unmatched(l.callbacks, other.callbacks, tolerance))
		assertNone("errors", unmatched(l.errors, other.errors, tolerance))
		assertNone("produce results", unmatched(l.produceResults, other.produceResults, tolerance))
		assertNone("records", unmatchedRecords(l, other, tolerance+fetchDelay))
	}
	check("with the value in code", inCode, withOverride)
	check("with the override", withOverride, inCode)
}
