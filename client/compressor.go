package client

import (
	"bytes"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// These are the reasons why compression.type is not applicable.
const (
	customCompressorReason = "the client uses a custom compressor (kgo.WithCompressor)"
	streamingReason        = "the client uses kgo.StreamingCompression, which needs a fixed codec"
	sharedCompressorReason = "several live clients share one option list and its compressor; call client.New or Plugin.Opts for each client"
)

// compression is how a client would compress without kcfg.
type compression struct {
	compressor kgo.Compressor // nil for no compression
	codecs     []kgo.CompressionCodec
	streaming  bool
}

func compressionOf(cl *kgo.Client) compression {
	return compression{
		compressor: kgox.Option[kgo.Compressor](cl, kgo.WithCompressor),
		codecs:     kgox.Option[[]kgo.CompressionCodec](cl, kgo.ProducerBatchCompression),
		streaming:  kgox.Option[bool](cl, kgo.StreamingCompression),
	}
}

// Compress implements kgo.Compressor.
func (c *compression) Compress(dst *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	if c.compressor == nil {
		return src, kgo.CodecNone
	}
	return c.compressor.Compress(dst, src, flags...)
}

// fixed returns why the codec cannot be switched, or "".
func (c *compression) fixed() string {
	switch {
	case c.streaming:
		return streamingReason
	case c.compressor != nil && !kgox.IsBuiltin(c.compressor):
		return customCompressorReason
	}
	return ""
}

// compressor is the switchable kgo.Compressor of one option list. kgo does not tell it which client
// calls it, so it applies an override only while the list has exactly one live client.
type compressor struct {
	mu         sync.Mutex
	configured *compression // of the first live client, or else of the list
	agents     []*agent
}

// compressorOption installs a compressor. It comes before the application's options, so that a
// kgo.WithCompressor among them replaces it.
type compressorOption struct {
	kgo.Opt
	*compressor
}

func newCompressor(ofList compression) *compressor { return &compressor{configured: &ofList} }

func (c *compressor) option() kgo.Opt { return compressorOption{kgo.WithCompressor(c), c} }

// current returns the configured compression, and the agent of the only live client or nil.
func (c *compressor) current() (configured *compression, only *agent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.agents) == 1 {
		only = c.agents[0]
	}
	return c.configured, only
}

// Compress implements kgo.Compressor.
func (c *compressor) Compress(dst *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	configured, only := c.current()
	if only == nil || only.ov == nil {
		return configured.Compress(dst, src, flags...)
	}
	return only.ov.Compress(configured, dst, src, flags...)
}

// Replaced implements kgox.Replacer, so that reports show the configured codec.
func (c *compressor) Replaced(cl *kgo.Client, opt any) (any, bool) {
	if !kgox.SameCode[any](opt, kgo.WithCompressor) || kgox.Option[*compressor](cl, kgo.WithCompressor) != c {
		return nil, false
	}
	configured, _ := c.current()
	return configured.compressor, true
}

// joinCompressor adds the agent's client to the compressor of its option list, if it uses one.
func (a *agent) joinCompressor(configured compression) {
	a.compression = configured
	a.compressor = kgox.Option[*compressor](a.cl, kgo.WithCompressor)
	if a.compressor == nil {
		return
	}
	a.compressor.update(func(agents []*agent) []*agent { return append(agents, a) })
	used, _ := a.compressor.current()
	if configured.streaming || used.fixed() != configured.fixed() || !slices.Equal(used.codecs, configured.codecs) {
		a.log(kgo.LogLevelWarn, "kcfg: this client's compression options are ignored because it uses the compressor of "+
			"an existing option list; pass them to client.New or client.NewPlugin")
	}
}

func (c *compressor) remove(a *agent) {
	c.update(func(agents []*agent) []*agent {
		return slices.DeleteFunc(agents, func(other *agent) bool { return other == a })
	})
}

// update changes the live clients, and makes each of them evaluate its overrides again.
func (c *compressor) update(change func([]*agent) []*agent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.agents = change(c.agents)
	for _, a := range slices.Backward(c.agents) {
		if a.compression.compressor != kgo.Compressor(c) { // borrowed through OptValue: it must not call itself
			c.configured = &a.compression
		}
		a.notify()
	}
}

// fixedCompression returns why a client that accepts compression.type cannot apply it, or "".
func (a *agent) fixedCompression() string {
	if !slices.Contains(a.o.accept, dynconfig.CompressionType) {
		return ""
	}
	if reason := a.compression.fixed(); reason != "" {
		return reason
	}
	if a.compressor == nil {
		return customCompressorReason
	}
	if _, only := a.compressor.current(); only != a {
		return sharedCompressorReason
	}
	return ""
}
