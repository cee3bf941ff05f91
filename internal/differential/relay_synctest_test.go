//go:build synctests

package differential_test

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// damageKind is what happens to a frame.
type damageKind string

const (
	cut          damageKind = "cut"   // the connection closes at the byte
	stall        damageKind = "stall" // nothing arrives after the byte, but the connection stays open
	split        damageKind = "split" // the rest arrives 2 seconds later
	bytewise     damageKind = "bytewise"
	shortened    damageKind = "shortened" // a complete frame that ends at the byte
	padded       damageKind = "padded"
	largerSize   damageKind = "larger size" // the size promises bytes that never come
	negativeSize damageKind = "negative size"
	tlsAlert     damageKind = "TLS alert" // seven bytes that start with an excessive size
	wrongID      damageKind = "wrong correlation ID"
	repeated     damageKind = "repeated"
)

var (
	requestDamage  = []damageKind{cut, stall, split, bytewise, shortened, padded}
	responseDamage = append([]damageKind{largerSize, negativeSize, tlsAlert, wrongID, repeated}, requestDamage...)
)

// damage selects one frame on the application's connections, and says what happens to it.
type damage struct {
	kind       damageKind
	key        kmsg.Key
	isResponse bool
	skip       int // the number of such frames that pass first
	at         int // the byte, modulo the length of the frame
}

// pieces returns what arrives instead of a frame, and the pause between the pieces.
func (d damage) pieces(frame []byte) ([][]byte, time.Duration) {
	at := d.at % len(frame)
	size := uint32(len(frame) - 4)
	switch d.kind {
	case cut, stall:
		return [][]byte{frame[:at]}, 0
	case split:
		return [][]byte{frame[:at], frame[at:]}, 2 * time.Second
	case bytewise:
		return slices.Collect(slices.Chunk(frame, 1)), time.Millisecond
	case tlsAlert:
		return [][]byte{{21, 3, 3, 0, 2, 2, 40}}, 0
	case repeated:
		return [][]byte{frame, frame}, 0
	case shortened:
		frame = frame[:max(at, 4)]
		size = uint32(len(frame) - 4)
	case padded:
		frame = append(frame, make([]byte, at+1)...)
		size += uint32(at + 1)
	case largerSize:
		size += uint32(at + 1)
	case negativeSize:
		size = 1 << 31
	case wrongID:
		frame[4]++
	}
	binary.BigEndian.PutUint32(frame, size)
	return [][]byte{frame}, 0
}

// relay is a proxy between one client and the brokers. Unlike a link, it can deliver part of a frame.
type relay struct {
	run          *run
	answersNoAck bool // a Produce with acks=0 gets a response, as from some Kafka-compatible endpoints

	mu     sync.Mutex
	damage damage // zero once it has happened
}

// swapDamage sets the next damage, and returns the previous one if that has not happened.
func (r *relay) swapDamage(d damage) (previous damage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	previous, r.damage = r.damage, d
	return previous
}

// damageFor returns the damage for a frame, which is zero for all frames but one.
func (r *relay) damageFor(conn *recordingConn, key kmsg.Key, isResponse bool) (d damage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !conn.isAppConn.Load() || r.damage.key != key || r.damage.isResponse != isResponse:
	case r.damage.skip > 0:
		r.damage.skip--
	default:
		d, r.damage = r.damage, damage{}
	}
	return d
}

// dial is a kgo.Dialer. The synctest bubble waits for the goroutines that it starts.
func (r *relay) dial(ctx context.Context, network, host string) (net.Conn, error) {
	broker, err := r.run.net.DialContext(ctx, network, host)
	if err != nil {
		return nil, err
	}
	clientEnd, relayEnd := r.run.net.Pipe()
	conn := &recordingConn{Conn: clientEnd, recorder: &r.run.recorder}
	var keys sync.Map // by correlation ID
	go forward(relayEnd, broker, func(request []byte) damage {
		key := kmsg.Key(binary.BigEndian.Uint16(request[4:]))
		keys.Store(binary.BigEndian.Uint32(request[8:]), key)
		if key == kmsg.Produce && r.answersNoAck {
			askForResponse(request)
		}
		return r.damageFor(conn, key, false)
	})
	go forward(broker, relayEnd, func(response []byte) damage {
		key, ok := keys.LoadAndDelete(binary.BigEndian.Uint32(response[4:]))
		if !ok {
			return damage{}
		}
		return r.damageFor(conn, key.(kmsg.Key), true)
	})
	return conn, nil
}

// askForResponse changes acks=0 to acks=1 in a flexible Produce request without a transactional ID.
func askForResponse(request []byte) {
	afterClientID := request[14+binary.BigEndian.Uint16(request[12:]):]
	if acks := afterClientID[2:]; binary.BigEndian.Uint16(acks) == 0 { // after the tags and the transactional ID
		binary.BigEndian.PutUint16(acks, 1)
	}
}

// forward copies frames in one direction, and then closes both connections.
func forward(from, to net.Conn, damageFor func(frame []byte) damage) {
	defer from.Close()
	defer to.Close()
	for {
		frame, err := readFrame(from)
		if err != nil {
			return
		}
		d := damageFor(frame)
		pieces, pause := d.pieces(frame)
		for i, piece := range pieces {
			if i > 0 {
				time.Sleep(pause)
			}
			_, _ = to.Write(piece) // the other direction notices a closed connection
		}
		if d.kind == stall {
			_, _ = io.Copy(io.Discard, from)
		}
		if d.kind == cut {
			return
		}
	}
}

// readFrame reads a request or response, including its size.
func readFrame(r io.Reader) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(r, frame[4:])
	return frame, err
}
