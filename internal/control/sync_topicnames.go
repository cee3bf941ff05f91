package control

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TopicNames returns the names of those of the application's topics that a broker can find by ID. It asks the
// broker that receives the instance's next report, so it needs no additional connection. The names only add
// detail to that report, so an error is just logged.
func (s *Session) TopicNames(ctx context.Context, instance string, ids [][16]byte) map[[16]byte]string {
	if s.route.transport() != Topics || s.route.reports == nil {
		return nil
	}
	conn, err := s.leader(s.route.reports, s.route.reports.partition(s.reportPosition([]byte(instance))))
	if err != nil {
		return nil // the report fails with the same error
	}
	req := kmsg.NewPtrMetadataRequest()
	for _, id := range ids {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{TopicID: id})
	}
	ctx, cancel := context.WithTimeout(ctx, optionalReadTimeout)
	defer cancel()
	resp, err := req.RequestWith(ctx, conn)
	if err == nil {
		err = ResponseError(resp.ErrorCode)
	}
	if err != nil {
		s.cfg.Log(kgo.LogLevelDebug, "kcfg: could not look up the names of rejected topics", "err", err)
		return nil
	}
	names := make(map[[16]byte]string)
	for _, t := range resp.Topics {
		if t.Topic != nil && t.ErrorCode == 0 {
			names[t.TopicID] = *t.Topic
		}
	}
	return names
}
