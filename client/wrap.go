package client

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/override"
)

// wrappedValues records what enableOverrides has wrapped, so that reports show the configured values.
type wrappedValues struct {
	retryTimeout kgox.RetryTimeoutFunc // nil unless it is wrapped

	hasCompressor          bool
	compressor             kgo.Compressor // nil for no compression
	fixedCompressionReason string         // why the client cannot apply compression.type although it accepts the key
}

// disableOverrides records why the client only reports. Call it before start.
func (a *agent) disableOverrides(reason error) {
	a.disabledReason = reason
	a.updateStatus(func(s *Status) { s.Err = reason })
}

// enableOverrides creates the overrider and wraps the client's dialer. It also wraps the retry timeout and the
// compressor if an accepted key needs them. Call it from OnNewClient, before start.
func (a *agent) enableOverrides() {
	joinReleased := make(chan struct{})
	a.releaseJoin = sync.OnceFunc(func() { close(joinReleased) })
	group := kgox.Option[string](a.cl, kgo.ConsumerGroup)
	a.overrider = override.New(override.Config{
		Ready:               joinReleased,
		OnChange:            a.wakeLoop,
		OnConnLost:          a.cl.ForceMetadataRefresh,
		OnPanic:             a.onPanic,
		Group:               group,
		StaticMember:        kgox.Option[string](a.cl, kgo.InstanceID) != "",
		HeartbeatInterval:   kgox.Option[time.Duration](a.cl, kgo.HeartbeatInterval),
		FetchMaxWait:        kgox.Option[time.Duration](a.cl, kgo.FetchMaxWait),
		UpdateFetchMaxBytes: a.cl.UpdateFetchMaxBytes,
		FetchSizes: override.FetchSizes{
			Max:       kgox.Option[int32](a.cl, kgo.FetchMaxBytes),
			Partition: kgox.Option[int32](a.cl, kgo.FetchMaxPartitionBytes),
		},
		AllowNoAck: a.opts.limits.MinAcks == string(NoAck) &&
			kgox.Option[bool](a.cl, kgo.DisableIdempotentWrite) && kgox.Option[kgo.Acks](a.cl, kgo.RequiredAcks) != kgo.NoAck(),
	})
	kgox.WrapDialer(a.cl, override.WrapDialer)
	if group != "" && slices.Contains(a.opts.acceptedKeys, dynconfig.SessionTimeout) {
		kgox.WrapRetryTimeout(a.cl, a.wrapRetryTimeout)
	}
	if slices.Contains(a.opts.acceptedKeys, dynconfig.CompressionType) {
		kgox.WrapCompressor(a.cl, a.wrapCompressor)
	}
}

// wrapRetryTimeout makes kgo's default retry timeout follow an overridden session timeout. By default,
// kgo retries group requests for the configured session timeout and then gives up the member's
// partitions. That moment must follow the timeout that the coordinator enforces, or the member keeps
// partitions that the coordinator has already reassigned. The application's own retry timeout wins, as it
// does over kgo.SessionTimeout.
func (a *agent) wrapRetryTimeout(configured kgox.RetryTimeoutFunc) kgox.RetryTimeoutFunc {
	if !kgox.IsDefaultRetryTimeout(configured) {
		return configured
	}
	a.wrapped.retryTimeout = configured
	return func(key int16) time.Duration {
		switch kmsg.Key(key) {
		case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat:
			if timeout, overridden := a.overrider.Group.ShortestSessionTimeout(); overridden {
				return timeout
			}
		}
		return configured(key)
	}
}

// wrapCompressor makes kgo's own compressor follow an overridden codec.
func (a *agent) wrapCompressor(configured kgo.Compressor) kgo.Compressor {
	switch {
	case kgox.Option[bool](a.cl, kgo.StreamingCompression):
		a.wrapped.fixedCompressionReason = "the client uses kgo.StreamingCompression, which needs a fixed codec"
		return configured
	case configured != nil && !kgox.IsBuiltin(configured):
		a.wrapped.fixedCompressionReason = "the client uses a custom compressor (kgo.WithCompressor)"
		return configured
	}
	a.wrapped.hasCompressor = true
	a.wrapped.compressor = configured
	return a.overrider.WrapCompressor(configured)
}

// Unwrapped implements kgox.Wrapper.
func (a *agent) Unwrapped(cl *kgo.Client, opt any) (any, bool) {
	switch {
	case cl != a.cl: // another client borrowed this hook
	case kgox.SameCode[any](opt, kgo.RetryTimeoutFn):
		return a.wrapped.retryTimeout, a.wrapped.retryTimeout != nil
	case kgox.SameCode[any](opt, kgo.WithCompressor):
		return a.wrapped.compressor, a.wrapped.hasCompressor
	}
	return nil, false
}
