package override

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestForgetResponsesForgetsThatBrokersWereTooOldForZstd(t *testing.T) {
	o := New(Config{OnChange: func() {}})
	o.SetCodec(map[string]int32{dynconfig.CompressionType: int32(kgo.CodecZstd)}, "none")
	o.WrapCompressor(nil).Compress(new(bytes.Buffer), []byte("batch"), kgo.CompressDisableZstd)
	_, reason, _ := o.Effective(dynconfig.CompressionType)
	require.Equal(t, noZstdReason, reason)

	o.ForgetResponses()
	_, reason, _ = o.Effective(dynconfig.CompressionType)
	assert.Empty(t, reason)
}
