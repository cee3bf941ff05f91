package control

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// RecheckOverridesTopic looks for an overrides topic that the route lacks, and reports whether the topic or the
// user's access to it has changed. If so, or if the request fails, the next Discover queries the cluster.
//
// Call it after a successful SendReport. It uses that report's connection, so that a cluster that is meant only
// for reports sees one connection per sync.
func (s *Session) RecheckOverridesTopic(ctx context.Context) (changed bool) {
	conn := s.reportConn.Load()
	if s.route.overrides != nil || s.discovered || conn == nil {
		return false
	}
	cachedCode := kerr.UnknownTopicOrPartition.Code
	if s.route.overridesDenied {
		cachedCode = kerr.TopicAuthorizationFailed.Code
	}
	code, err := s.overridesTopicCode(ctx, *conn)
	if err == nil && code == cachedCode {
		return false
	}
	expired := *s.route
	expired.discoveredAt = time.Time{}
	s.lastRoute.CompareAndSwap(s.route, &expired)
	return err == nil
}

// overridesTopicCode returns the topic's error code in a Metadata response. It bypasses kgo, which would open a
// second connection because it sends only Produce requests on this one. kgo reads only while it expects a
// response, which kgox.Check has verified for any client that polls.
func (s *Session) overridesTopicCode(ctx context.Context, conn net.Conn) (int16, error) {
	ctx, cancel := context.WithTimeout(ctx, optionalReadTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	const (
		version  = 4 // the first that can forbid the topic's automatic creation
		maxBytes = 4 << 20
	)
	req := &kmsg.MetadataRequest{Version: version, Topics: []kmsg.MetadataRequestTopic{{Topic: &s.cfg.Names.Overrides}}}
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(kgox.Option[string](s.cfg.Client, kgo.ClientID)))
	if _, err := conn.Write(formatter.AppendRequest(nil, req, 0)); err != nil {
		return 0, err
	}
	var header [8]byte // the size and the correlation ID
	if _, err := io.ReadFull(conn, header[:]); err != nil {
		return 0, err
	}
	body, err := io.ReadAll(io.LimitReader(conn, min(int64(binary.BigEndian.Uint32(header[:]))-4, maxBytes)))
	if err != nil {
		return 0, err
	}
	resp := &kmsg.MetadataResponse{Version: version}
	if resp.ReadFrom(body) != nil || len(resp.Topics) != 1 {
		return 0, errInvalidResponse
	}
	return resp.Topics[0].ErrorCode, nil
}
