package override

import (
	"bufio"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/panics"
)

// responses gives kgo a response to each Produce on a connection. Brokers send none for
// records with acks=0, which kgo does not know of if that is an override.
type responses struct {
	net.Conn
	onLost  func()
	onPanic panics.Handler
	closed  atomic.Bool
	noAck   atomic.Bool // records left with acks=0

	mu      sync.Mutex
	waiting []response // what kgo waits for, in its order

	// reading is held by the goroutine that waits for the broker. It is not a mutex,
	// since a goroutine that waits for one stops the clock of testing/synctest.
	reading chan struct{}
	buf     *bufio.Reader
	err     error // of the last await

	// What is left of the response that kgo reads.
	local []byte
	rest  int // bytes from the broker
}

type response struct {
	corr  int32
	local []byte // given here: the broker gives none

	unframed bool // stands for everything that the broker sends from here on
}

func newResponses(inner net.Conn, onLost func(), onPanic panics.Handler) *responses {
	return &responses{Conn: inner, onLost: onLost, onPanic: onPanic, reading: make(chan struct{}, 1), buf: bufio.NewReaderSize(inner, 512)}
}

// write writes a request with the override of acks in it.
func (s *responses) write(b []byte, o *Overrides) (int, error) {
	next := response{corr: int32(binary.BigEndian.Uint32(b[8:]))}
	if kmsg.Key(binary.BigEndian.Uint16(b[4:])) == kmsg.Produce {
		if next.local = o.patchAcks(b); next.local != nil {
			s.noAck.Store(true)
		}
	}
	s.expect(next)
	n, err := s.Conn.Write(b)
	return n, s.ended(err)
}

func (s *responses) expect(r response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, r)
}

// Close closes the connection and waits for the goroutine of watch.
func (s *responses) Close() error {
	s.closed.Store(true)
	err := s.Conn.Close()
	s.reading <- struct{}{}
	<-s.reading
	return err
}

// Read reads a response or a part of one, never of two.
func (s *responses) Read(p []byte) (int, error) {
	if len(s.local) == 0 && s.rest == 0 {
		if err := s.next(); err != nil {
			return 0, err
		}
	}
	if len(s.local) > 0 {
		n := copy(p, s.local)
		s.local = s.local[n:]
		return n, nil
	}
	n, err := s.buf.Read(p[:min(len(p), s.rest)])
	s.rest -= n
	return n, err
}

// next waits for the response that kgo reads next.
func (s *responses) next() (err error) {
	s.mu.Lock()
	var r response
	if len(s.waiting) > 0 {
		r = s.waiting[0]
	}
	s.mu.Unlock()
	if r.local != nil {
		s.watch()
		s.local = r.local
	} else {
		s.reading <- struct{}{} // the goroutine of watch ends with the first byte
		defer func() { <-s.reading }()
		if s.rest, err = s.await(); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) > 0 && !s.waiting[0].unframed {
		s.waiting = slices.Delete(s.waiting, 0, 1)
	}
	return nil
}

// await waits for a response that the broker owes, and returns its size. It skips the
// responses of endpoints that answer a Produce with acks=0.
func (s *responses) await() (size int, err error) {
	if s.err != nil && !errors.Is(s.err, os.ErrDeadlineExceeded) {
		return 0, s.err
	}
	defer func() { s.err = s.ended(err) }()
	for {
		b, err := s.buf.Peek(8)
		if n := s.buf.Buffered(); err != nil && n > 0 && !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, nil // the last bytes of the connection
		}
		if err != nil {
			return 0, err
		}
		size := 4 + int(binary.BigEndian.Uint32(b))
		if s.owes(int32(binary.BigEndian.Uint32(b[4:]))) {
			return size, nil
		}
		if _, err := s.buf.Discard(size); err != nil {
			return 0, err
		}
	}
}

// owes reports whether the broker owes the response with a correlation id.
func (s *responses) owes(corr int32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.waiting {
		if r.local == nil {
			return r.unframed || r.corr == corr
		}
	}
	return false
}

// watch has a goroutine read from the broker while kgo does not: all that a broker can do
// about records that it cannot append and that came with acks=0 is to close the
// connection.
func (s *responses) watch() {
	select {
	case s.reading <- struct{}{}:
		go func() {
			s.onPanic.Run("the connection", func() { _, _ = s.await() })
			<-s.reading
		}()
	default: // it runs
	}
}

// ended closes the connection after an error that is not a timeout. The next Write fails,
// and kgo opens another connection. It returns err.
func (s *responses) ended(err error) error {
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) || s.closed.Swap(true) {
		return err
	}
	_ = s.Conn.Close()
	if s.noAck.Load() {
		s.onLost()
	}
	return err
}

// produced returns the response of a broker that appended everything. The offsets are
// not known.
func produced(req *kmsg.ProduceRequest) kmsg.Response {
	resp := kmsg.NewPtrProduceResponse()
	for _, t := range req.Topics {
		rt := kmsg.NewProduceResponseTopic()
		rt.Topic, rt.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			rp := kmsg.NewProduceResponseTopicPartition()
			rp.Partition, rp.BaseOffset = p.Partition, -1
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}
