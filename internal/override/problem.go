package override

import (
	"encoding/binary"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// causedBy maps the Produce errors that an override can cause to the override's key.
var causedBy = map[int16]string{
	kerr.NotEnoughReplicas.Code:            dynconfig.Acks,
	kerr.NotEnoughReplicasAfterAppend.Code: dynconfig.Acks,
	kerr.RequestTimedOut.Code:              dynconfig.Acks,
	kerr.MessageTooLarge.Code:              dynconfig.CompressionType,
	kerr.RecordListTooLarge.Code:           dynconfig.CompressionType,
	kerr.UnsupportedCompressionType.Code:   dynconfig.CompressionType,
}

const (
	rejectionLifetime = time.Minute
	maxRejections     = 1000 // per key

	// firstRequestsPeriod is how long requests count as the first requests with a value. It is shorter than
	// the 2 seconds after which a client reports the value, so healthy brokers have answered them by then.
	firstRequestsPeriod = 1500 * time.Millisecond
)

// Outcome describes how brokers respond to the Produce requests that carry an override.
type Outcome struct {
	// Problem is the name of a recent error that the override can cause, or empty.
	Problem string
	// Uncertain is set while brokers have yet to answer the first requests, or the retry of a rejected request.
	Uncertain bool
	// Expires is when the Outcome may change without a call of OnChange, or zero.
	Expires time.Time
}

// Outcome returns the outcome of the override of key. It is zero unless the override has raised acks to all
// or changed the codec of a request.
func (o *Overrides) Outcome(key string) (outcome Outcome) {
	o.mu.Lock()
	w := o.watches[key]
	o.mu.Unlock()
	if w == nil {
		return outcome
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	outcome.Uncertain = !w.answered || w.firstUnanswered > 0
	if end := w.since.Add(firstRequestsPeriod); time.Now().Before(end) {
		outcome.Expires = end
	}
	for _, r := range w.rejections {
		if r.expired() {
			continue
		}
		if expires := r.at.Add(rejectionLifetime); outcome.Expires.IsZero() || expires.Before(outcome.Expires) {
			outcome.Expires = expires
		}
		switch {
		case !r.counts:
			outcome.Uncertain = true
		case outcome.Problem == "" || r.err.Message < outcome.Problem: // the same choice every time
			outcome.Problem = r.err.Message
		}
	}
	return outcome
}

// watch collects the responses to the requests that carry one value of an override.
type watch struct {
	key   string
	value int32
	since time.Time // when the first request was sent

	mu              sync.Mutex
	sent            int64 // the number of requests
	answered        bool  // any request got a response
	firstUnanswered int   // how many of the first requests are in flight
	rejections      map[partition]rejection
}

// partition identifies a partition in a Produce response, which has either topic names or topic IDs.
type partition struct {
	topic   string
	topicID [16]byte
	number  int32
}

// rejection is the latest error of a partition.
type rejection struct {
	err *kerr.Error
	at  time.Time
	// counts is set once a retry was rejected too, or at once for an error that kgo does not retry.
	counts bool
	// sentBefore is the number of requests that were sent before the partition's first error arrived. kgo can
	// have several requests in flight, and only a later request is a retry.
	sentBefore int64
}

func (r rejection) expired() bool { return time.Since(r.at) >= rejectionLifetime }

// watchedRequest is a request's place in one watch.
type watchedRequest struct {
	*watch
	index   int64 // the number of earlier requests
	isFirst bool  // see firstRequestsPeriod
}

// watchProduce starts to watch the Produce request b, which patchAcks has edited. It returns nil if the
// overrides cannot make the request fail, or if the response cannot tell.
func (o *Overrides) watchProduce(b []byte, raisedAcks bool) responseHandler {
	keys := make([]string, 0, 2)
	if raisedAcks {
		keys = append(keys, dynconfig.Acks)
	}
	if c := o.codec.Load(); c != nil && c.compressor != nil {
		keys = append(keys, dynconfig.CompressionType)
	}
	if len(keys) == 0 {
		return nil
	}
	r, ok := parseRequest(b)
	if !ok || binary.BigEndian.Uint16(r.values) == 0 { // acks=0 has no response
		return nil
	}
	var requests []watchedRequest
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, key := range keys {
		value, overridden := o.value(key)
		if !overridden || key == dynconfig.Acks && value != acksAll { // the override has just changed
			continue
		}
		if o.watches[key] == nil {
			o.watches[key] = &watch{key: key, value: value, since: time.Now(), rejections: make(map[partition]rejection)}
		}
		requests = append(requests, o.watches[key].addRequest())
	}
	version := r.version // the handler must not retain the request's records
	return func(body []byte, answered bool) {
		topics := decodeProduceResponse(version, body)
		for _, request := range requests {
			if request.record(topics, answered) {
				o.cfg.OnChange()
			}
		}
	}
}

// decodeProduceResponse decodes the bytes after the correlation ID. It returns nil if they are invalid.
func decodeProduceResponse(version int16, body []byte) []kmsg.ProduceResponseTopic {
	resp := kmsg.ProduceResponse{Version: version}
	in := kbin.Reader{Src: body}
	if resp.IsFlexible() {
		kmsg.SkipTags(&in)
	}
	if resp.ReadFrom(in.Src) != nil {
		return nil
	}
	return resp.Topics
}

func (w *watch) addRequest() watchedRequest {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := watchedRequest{watch: w, index: w.sent, isFirst: !w.answered || time.Since(w.since) < firstRequestsPeriod}
	w.sent++
	if r.isFirst {
		w.firstUnanswered++
	}
	return r
}

// record adds a response to the watch, and reports whether the Outcome may have changed.
func (r watchedRequest) record(topics []kmsg.ProduceResponseTopic, answered bool) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isFirst {
		r.firstUnanswered--
		// Within the period, a busy producer would call OnChange for every response.
		changed = r.firstUnanswered == 0 && time.Since(r.since) >= firstRequestsPeriod
	}
	if !answered {
		return changed
	}
	changed = changed || !r.answered
	r.answered = true
	for _, t := range topics {
		for _, p := range t.Partitions {
			changed = r.recordPartition(partition{t.Topic, t.TopicID, p.Partition}, p.ErrorCode) || changed
		}
	}
	return changed
}

// recordPartition is record for one partition. The caller holds the watch's lock.
func (r watchedRequest) recordPartition(p partition, code int16) (changed bool) {
	previous, wasRejected := r.rejections[p]
	// A success cures an error that kgo retries. After any other error, the records have failed.
	if code == 0 && wasRejected && previous.err.Retriable {
		delete(r.rejections, p)
		return true
	}
	if causedBy[code] != r.key {
		return false
	}
	next := rejection{err: kerr.TypedErrorForCode(code), at: time.Now(), sentBefore: previous.sentBefore}
	if !wasRejected {
		next.sentBefore = r.sent
		if !r.makeRoom() {
			return false
		}
	}
	next.counts = !next.err.Retriable || previous.counts || r.index >= next.sentBefore
	r.rejections[p] = next
	return next.err != previous.err || next.counts != previous.counts || previous.expired()
}

// makeRoom reports whether the watch can hold another rejection. Expired rejections stay until the room is
// needed, because the retry of a request with a long timeout can fail minutes later.
func (w *watch) makeRoom() bool {
	if len(w.rejections) == maxRejections {
		maps.DeleteFunc(w.rejections, func(_ partition, r rejection) bool { return r.expired() })
	}
	return len(w.rejections) < maxRejections
}
