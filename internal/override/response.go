package override

import (
	"encoding/binary"
	"sync"
)

const (
	responseHeaderSize = 8 // the size and the correlation ID
	// maxResponse bounds the bytes that are copied. A Produce response takes about 35 bytes per partition.
	maxResponse = 1 << 20
)

// responseHandler receives the bytes after a response's correlation ID. body is empty
// if the response is too large. answered is false if the connection was closed first.
type responseHandler func(body []byte, answered bool)

// responseReader follows the responses that kgo reads from one connection, and copies those that have a
// handler. It matches them by correlation ID, so it skips all others, such as those of a reauthentication.
type responseReader struct {
	mu       sync.Mutex
	handlers map[int32]responseHandler // of the unanswered requests, by correlation ID
	closed   bool

	// These fields describe the response that kgo is reading.
	header     [responseHeaderSize]byte
	offset     int64 // the number of bytes that were read
	hasHandler bool
	body       []byte
}

// expect registers the handler of a request that is about to be sent. It ignores a nil handler.
func (r *responseReader) expect(request []byte, handle responseHandler) {
	if handle == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed { // kgo closed the connection after a failed read, just before this write
		handle(nil, false)
		return
	}
	if r.handlers == nil {
		r.handlers = make(map[int32]responseHandler)
	}
	r.handlers[int32(binary.BigEndian.Uint32(request[8:]))] = handle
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
		} else if r.hasHandler && end <= maxResponse {
			r.body = append(r.body, b[:n]...)
		}
		b = b[n:]
		r.offset += n
		if r.offset == responseHeaderSize {
			r.mu.Lock()
			r.hasHandler = r.handlers[r.correlationID()] != nil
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

func (r *responseReader) correlationID() int32 { return int32(binary.BigEndian.Uint32(r.header[4:])) }

func (r *responseReader) finishResponse() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if handle := r.handlers[r.correlationID()]; r.hasHandler && handle != nil { // nil once the connection is closed
		delete(r.handlers, r.correlationID())
		handle(r.body, true)
	}
	r.hasHandler, r.body, r.offset = false, nil, 0
}

// close gives up on the unanswered requests.
func (r *responseReader) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, handle := range r.handlers {
		handle(nil, false)
	}
	r.handlers = nil
	r.closed = true
}
