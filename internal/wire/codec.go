package wire

import (
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// message is what all requests and responses have in common.
type message interface {
	IsFlexible() bool
	// fields visits every field in the order of the schema, to read or to write it.
	fields(c *codec)
}

// codec reads or writes the fields of one message.
type codec struct {
	flexible bool // has compact lengths and tags

	reading bool
	src     kbin.Reader
	dst     []byte
	tooLong bool // a string does not fit its length
}

func encode(m message, dst []byte) []byte {
	c := codec{flexible: m.IsFlexible(), dst: dst}
	c.message(m)
	if c.tooLong {
		return nil
	}
	return c.dst
}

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

// tags ends a flexible message or element that has no tagged fields. Those of a peer are skipped.
func (c *codec) tags() {
	switch {
	case !c.flexible:
	case c.reading:
		kmsg.SkipTags(&c.src)
	default:
		c.dst = append(c.dst, 0)
	}
}

func (c *codec) bool(v *bool) {
	if c.reading {
		*v = c.src.Bool()
	} else {
		c.dst = kbin.AppendBool(c.dst, *v)
	}
}

func (c *codec) int8(v *int8) {
	if c.reading {
		*v = c.src.Int8()
	} else {
		c.dst = kbin.AppendInt8(c.dst, *v)
	}
}

func (c *codec) int16(v *int16) {
	if c.reading {
		*v = c.src.Int16()
	} else {
		c.dst = kbin.AppendInt16(c.dst, *v)
	}
}

func (c *codec) int32(v *int32) {
	if c.reading {
		*v = c.src.Int32()
	} else {
		c.dst = kbin.AppendInt32(c.dst, *v)
	}
}

func (c *codec) string(v *string) {
	p := v
	c.nullable(&p)
	switch {
	case !c.reading:
	case p == nil:
		c.src.Span(-1) // null is not allowed here: this marks the source as bad
	default:
		*v = *p
	}
}

func (c *codec) nullable(v **string) {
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

// text is nullable for an error message, which is cut if it is too long.
func (c *codec) text(v **string) {
	if !c.reading && *v != nil && len(**v) > math.MaxInt16 {
		cut := strings.ToValidUTF8((**v)[:math.MaxInt16], "")
		v = new(&cut)
	}
	c.nullable(v)
}

// array visits the elements of an array that is not null.
func array[T any](c *codec, v *[]T, element func(*T)) {
	if !c.reading && *v == nil {
		v = &[]T{}
	}
	nullableArray(c, v, element)
	if c.reading && *v == nil {
		c.src.Span(-1)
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
		return
	}
	*v = []T{}
	for ; n > 0 && c.src.Ok(); n-- { // grown and not made: n is only a claim
		var e T
		element(&e)
		c.tags()
		*v = append(*v, e)
	}
}
