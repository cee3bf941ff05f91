package produce

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Request is a request's place in one Watch. Set the exported fields that concern the override, and then call Record
// once.
type Request struct {
	*Watch
	index          int64 // the number of earlier requests
	isFirst        bool  // see firstRequestsPeriod
	sentAt         time.Time
	timeoutsBefore int64 // the watch's timeouts at sentAt

	Timeout    time.Duration // for acks, how long the broker waits for replicas
	Broker     string        // for a codec, the broker's address
	Compressed Batches       // for a codec, the batches that use it
}

// Add adds a request that is being sent.
func (w *Watch) Add() Request {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	r := Request{Watch: w, index: w.sent, sentAt: now, timeoutsBefore: w.timeouts}
	r.isFirst = !w.answered || now.Sub(w.since) < firstRequestsPeriod
	w.sent++
	if r.isFirst {
		w.firstUnanswered++
	}
	return r
}

// Record adds the response to the watch, and reports whether the Outcome may have changed. answered is false if the
// connection was closed first.
func (r *Request) Record(topics []kmsg.ProduceResponseTopic, answered bool) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isFirst {
		r.firstUnanswered--
		// Within the period, a busy producer would call OnChange for every response.
		changed = r.firstUnanswered == 0 && time.Since(r.since) >= firstRequestsPeriod
	}
	if !answered {
		return r.recordNoAnswer() || changed
	}
	changed = changed || !r.answered
	r.answered = true
	before := r.streaks[r.Broker]
	var timedOut, readCodec bool
	for _, t := range topics {
		for _, result := range t.Partitions {
			p, code := partition{Topic{t.Topic, t.TopicID}, result.Partition}, result.ErrorCode
			changed = r.recordPartition(p, code) || changed
			timedOut = timedOut || code == kerr.RequestTimedOut.Code
			if r.Compressed.has(p) {
				readCodec = readCodec || code == 0 || len(result.ErrorRecords) > 0
				r.extendStreak(p.Topic, code)
			}
		}
	}
	if timedOut {
		r.timeouts++
	}
	if readCodec { // last, because the batches of one request have no order
		r.streaks[r.Broker] = streak{readsCodec: true}
		r.anyReadsCodec = true
	}
	after := r.streaks[r.Broker]
	return changed || after.readsCodec != before.readsCodec || after.rejection != before.rejection && after.differsFrom(before.rejection)
}

// extendStreak records the result of a compressed batch, if it suggests that the broker cannot read the codec. A
// streak outlasts its expiry, because a quiet producer takes minutes to send enough batches.
func (r *Request) extendStreak(topic Topic, code int16) {
	s := r.streaks[r.Broker]
	if row, ok := unreadableBatchErrors[code]; !ok || row.alsoForBadRecords && s.readsCodec {
		return
	}
	s.batches++
	s.topic = topic
	s.rejection = rejection{err: kerr.TypedErrorForCode(code), at: time.Now(), counts: s.batches >= repeatsToCount}
	r.streaks[r.Broker] = s
}

// recordNoAnswer is Record for a request whose connection was closed first. The caller holds the watch's lock.
func (r *Request) recordNoAnswer() (changed bool) {
	s := r.streaks[r.Broker]
	if r.Compressed.isEmpty() || s.readsCodec {
		return false
	}
	s.unansweredAt = time.Now()
	r.streaks[r.Broker] = s
	return true
}

// recordPartition is Record for one partition. The caller holds the watch's lock.
func (r *Request) recordPartition(p partition, code int16) (changed bool) {
	previous, wasRejected := r.rejections[p]
	// A success cures an error that kgo retries. After any other error, the records have failed.
	if code == 0 && wasRejected && previous.err.Retriable {
		delete(r.rejections, p)
		return true
	}
	if !slices.Contains(r.causes, code) {
		return false
	}
	next := rejection{err: kerr.TypedErrorForCode(code), at: time.Now(), sentBefore: previous.sentBefore}
	if !wasRejected {
		next.sentBefore = r.sent
		if !r.makeRoom() {
			return false
		}
	}
	isRetry := r.index >= next.sentBefore
	next.counts = !next.err.Retriable || previous.counts || isRetry || r.waitedBehindTimeouts()
	r.rejections[p] = next
	return next.differsFrom(previous)
}

// waitedBehindTimeouts reports whether other requests kept timing out while this request was in flight. A broker
// handles one request of a connection at a time, so each of them has taken the whole timeout.
func (r *Request) waitedBehindTimeouts() bool {
	return r.timeouts-r.timeoutsBefore >= repeatsToCount-1 && time.Since(r.sentAt) > repeatsToCount*r.Timeout
}
