package wire

import (
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// message is implemented by every request and response in this package.
type message interface {
	IsFlexible() bool
	// fields passes each field to c in schema order, so that one method serves for both reading and writing.
	fields(c *codec)
}

// header implements the methods that kmsg requires of every message. All messages have only version 0.
type header struct{ key, version int16 }

func (h *header) Key() int16         { return h.key }
func (*header) MaxVersion() int16    { return 0 }
func (h *header) SetVersion(v int16) { h.version = v }
func (h *header) GetVersion() int16  { return h.version }
func (*header) IsFlexible() bool     { return false }

// codec reads or writes the fields of one message.
type codec struct {
	flexible bool // the message uses compact lengths and tagged fields

	reading bool
	src     kbin.Reader
	dst     []byte
	tooLong bool // a string exceeds Kafka's limit of 32767 bytes
}

func encode(m message, dst []byte) []byte {
	c := codec{flexible: m.IsFlexible(), dst: dst}
	c.message(m)
	if c.tooLong {
		return nil
	}
	return c.dst
}

// decode overwrites every field, so a message can be read more than once.
func decode(m message, src []byte) error {
	c := codec{flexible: m.IsFlexible(), reading: true, src: kbin.Reader{Src: src}}
	c.message(m)
	if err := c.src.Complete(); err != nil {
		return fmt.Errorf("%T: %w", m, err)
	}
	if n := len(c.src.Src); n > 0 {
		return fmt.Errorf("%T: %d bytes after the end of the message", m, n)
	}
	return nil
}

func (c *codec) message(m message) {
	m.fields(c)
	if tagged, ok := m.(interface{ tags(c *codec) }); ok {
		tagged.tags(c)
	} else {
		c.tags()
	}
}

// tags handles the tagged fields at the end of a flexible message or array element that defines none. It
// writes an empty list, and skips any tagged fields when reading.
func (c *codec) tags() {
	switch {
	case !c.flexible:
	case c.reading:
		kmsg.SkipTags(&c.src)
	default:
		c.dst = append(c.dst, 0)
	}
}

// scalar reads or writes a value of a fixed size.
func scalar[T any](c *codec, v *T, read func(*kbin.Reader) T, write func([]byte, T) []byte) {
	if c.reading {
		*v = read(&c.src)
	} else {
		c.dst = write(c.dst, *v)
	}
}

func (c *codec) bool(v *bool)   { scalar(c, v, (*kbin.Reader).Bool, kbin.AppendBool) }
func (c *codec) int8(v *int8)   { scalar(c, v, (*kbin.Reader).Int8, kbin.AppendInt8) }
func (c *codec) int16(v *int16) { scalar(c, v, (*kbin.Reader).Int16, kbin.AppendInt16) }
func (c *codec) int32(v *int32) { scalar(c, v, (*kbin.Reader).Int32, kbin.AppendInt32) }

func (c *codec) string(v *string) {
	p := v
	c.nullableString(&p)
	switch {
	case !c.reading:
	case p == nil:
		c.src.Span(-1) // null is not allowed here, so put the reader into its error state
	default:
		*v = *p
	}
}

func (c *codec) nullableString(v **string) {
	if !c.reading {
		c.tooLong = c.tooLong || *v != nil && len(**v) > math.MaxInt16
	}
	switch {
	case c.reading && c.flexible:
		*v = c.src.CompactNullableString()
	case c.reading:
		*v = c.src.NullableString()
	case c.flexible:
		c.dst = kbin.AppendCompactNullableString(c.dst, *v)
	default:
		c.dst = kbin.AppendNullableString(c.dst, *v)
	}
}

// errorMessage is like nullableString, but truncates a string that is too long to write instead of failing.
func (c *codec) errorMessage(v **string) {
	if !c.reading && *v != nil && len(**v) > math.MaxInt16 {
		cut := strings.ToValidUTF8((**v)[:math.MaxInt16], "")
		v = new(&cut)
	}
	c.nullableString(v)
}

// array reads or writes a non-nullable array, and calls element for each element. It writes nil as an empty
// array.
func array[T any](c *codec, v *[]T, element func(*T)) {
	if !c.reading && *v == nil {
		v = &[]T{}
	}
	nullableArray(c, v, element)
	if c.reading && *v == nil {
		c.src.Span(-1) // null is not allowed here, so put the reader into its error state
	}
}

func nullableArray[T any](c *codec, v *[]T, element func(*T)) {
	if !c.reading {
		if c.flexible {
			c.dst = kbin.AppendCompactNullableArrayLen(c.dst, len(*v), *v == nil)
		} else {
			c.dst = kbin.AppendNullableArrayLen(c.dst, len(*v), *v == nil)
		}
		for i := range *v {
			element(&(*v)[i])
			c.tags()
		}
		return
	}
	var n int32
	if c.flexible {
		n = c.src.CompactArrayLen()
	} else {
		n = c.src.ArrayLen()
	}
	if n < 0 {
		*v = nil
		return
	}
	*v = []T{}
	for ; n > 0 && c.src.Ok(); n-- { // n is untrusted, so do not preallocate n elements
		var e T
		element(&e)
		c.tags()
		*v = append(*v, e)
	}
}
