package override

import (
	"bytes"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func writeCopy(t *testing.T, c net.Conn, b []byte) {
	t.Helper()
	_, err := c.Write(bytes.Clone(b))
	require.NoError(t, err)
}

func TestAConnectionStopsParsingAfterAWriteThatIsNotOneRequest(t *testing.T) {
	produce := requestFrame(plainProduce(-1), 9, 0)
	for _, unframedWrite := range [][]byte{produce[:4], produce[:20], slices.Repeat(produce, 2)} {
		inner := new(fakeConn)
		c := connWithOverrides(inner, values{acksKey: 1})
		writeCopy(t, c, unframedWrite)
		writeCopy(t, c, produce) // could be the value of a record
		assert.Equal(t, slices.Concat(unframedWrite, produce), inner.written)

		o := overridesOf(c)
		other := wrapConn(new(fakeConn))
		o.Bind(other)
		writeCopy(t, other, produce)
		_, reason, carried := o.Effective(acksKey)
		assert.False(t, carried, "one connection does not carry the override")
		assert.Equal(t, UnreadableReason, reason)

		require.NoError(t, c.Close())
		_, _, carried = o.Effective(acksKey)
		assert.False(t, carried, "no request was sent since")
		writeCopy(t, other, produce)
		_, _, carried = o.Effective(acksKey)
		assert.True(t, carried)
	}
}

func TestResponsesStayInOrderWhenAConnectionWithoutAcksStopsParsing(t *testing.T) {
	fromBroker := []byte{0, 0, 0, 4, 0, 0, 0, 1, 0, 0, 0, 4, 0, 0, 0, 2}
	c := connWithOverrides(&fakeConn{responses: fromBroker}, values{acksKey: 0})
	writeCopy(t, c, requestFrame(plainProduce(-1), 9, 0))
	writeCopy(t, c, slices.Concat(requestFrame(plainProduce(-1), 9, 1), requestFrame(plainProduce(-1), 9, 2)))
	got, err := io.ReadAll(c)
	require.ErrorIs(t, err, errBrokerClosed)
	local, found := bytes.CutSuffix(got, fromBroker)
	assert.True(t, found)
	assert.NotEmpty(t, local)
}
