package override

import (
	"encoding/binary"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	responseHeaderSize = 8 // the size and the correlation ID
	// maxProduceResponse bounds the bytes that are copied. A response takes about 35 bytes per partition.
	maxProduceResponse = 1 << 20
)

// responseReader follows the responses that kgo reads from one connection, and decodes a copy of those that
// answer a watched Produce request. It matches them by correlation ID, so it skips all other responses, such
// as those of a reauthentication.
type responseReader struct {
	mu      sync.Mutex
	watched map[int32]*watchedProduce // the unanswered requests, by correlation ID
	closed  bool

	// These fields describe the response that kgo is reading.
	header  [responseHeaderSize]byte
	offset  int64 // the number of bytes that were read
	request *watchedProduce
	body    []byte
}

// expect registers a request before it is sent. It ignores a nil request.
func (r *responseReader) expect(request *watchedProduce) {
	if request == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed { // kgo closed the connection after a failed read, just before this write
		request.finish(nil)
		return
	}
	if r.watched == nil {
		r.watched = make(map[int32]*watchedProduce)
	}
	r.watched[request.correlationID] = request
}

// add takes the bytes of one Read, which may start and end anywhere in a response.
func (r *responseReader) add(b []byte) {
	for len(b) > 0 {
		end := r.size()
		if r.offset < responseHeaderSize {
			end = min(end, responseHeaderSize)
		}
		n := min(int64(len(b)), end-r.offset)
		if r.offset < responseHeaderSize {
			copy(r.header[r.offset:], b[:n])
		} else if r.request != nil && end <= maxProduceResponse {
			r.body = append(r.body, b[:n]...)
		}
		b = b[n:]
		r.offset += n
		if r.offset == responseHeaderSize {
			r.mu.Lock()
			r.request = r.watched[int32(binary.BigEndian.Uint32(r.header[4:]))]
			r.mu.Unlock()
		}
		if r.offset == r.size() {
			r.finishResponse()
		}
	}
}

// size returns the size of the current response, or of its size prefix until that prefix is complete.
func (r *responseReader) size() int64 {
	if r.offset < 4 {
		return 4
	}
	return 4 + int64(binary.BigEndian.Uint32(r.header[:]))
}

func (r *responseReader) finishResponse() {
	request, body := r.request, r.body
	r.request, r.body, r.offset = nil, r.body[:0], 0
	if request == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.watched[request.correlationID] == request { // unless the connection was closed
		delete(r.watched, request.correlationID)
		request.finish(decodeProduceResponse(request.version, body))
	}
}

// close gives up on the unanswered requests.
func (r *responseReader) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, request := range r.watched {
		request.finish(nil)
	}
	r.watched = nil
	r.closed = true
}

// decodeProduceResponse decodes the bytes after the correlation ID. If they are invalid, it returns a
// response without partitions.
func decodeProduceResponse(version int16, body []byte) *kmsg.ProduceResponse {
	resp := &kmsg.ProduceResponse{Version: version}
	in := kbin.Reader{Src: body}
	if resp.IsFlexible() {
		kmsg.SkipTags(&in)
	}
	if resp.ReadFrom(in.Src) != nil {
		resp.Topics = nil
	}
	return resp
}
