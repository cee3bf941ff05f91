package wire

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDefaultProtocolUsesNumbersThatKafkaHasNotAssigned(t *testing.T) {
	p := DefaultProtocol()
	for _, key := range p.Keys() {
		assert.Nil(t, kmsg.RequestForKey(key), "%d", key)
	}
	for _, code := range []int16{p.ConfigTooLargeCode, p.ResourceIdentifierTooLargeCode} {
		assert.ErrorIs(t, kerr.ErrorForCode(code), kerr.UnknownServerError, "%d", code)
	}
}

func TestCanonicalCode(t *testing.T) {
	moved := DefaultProtocol()
	moved.ConfigTooLargeCode = 138
	moved.ResourceIdentifierTooLargeCode = 900
	for _, tt := range []struct {
		p          Protocol
		code, want int16
	}{
		{DefaultProtocol(), 0, 0},
		{DefaultProtocol(), -1, -1},
		{DefaultProtocol(), 40, 40},
		{DefaultProtocol(), 900, 900},
		{DefaultProtocol(), 901, 901},
		{moved, 0, 0},
		{moved, 40, 40},
		{moved, 138, 900},
		{moved, 900, 901},
		{moved, 901, -1},
		{Protocol{}, 0, 0},
	} {
		assert.Equal(t, tt.want, CanonicalCode(tt.p, tt.code), "%d with %+v", tt.code, tt.p)
	}
}
