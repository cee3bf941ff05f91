package control

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lastVersionWithNames is the last version of Produce and Fetch that names a topic. Later versions carry its ID.
const lastVersionWithNames = 12

// byName sends Produce and Fetch requests in a version that names the topic.
//
// kgo picks the newest version that a broker offers, but that version does not show that topics have IDs. They have
// none while inter.broker.protocol.version is below 2.8, and kgo.MaxVersions can hide them from Metadata.
type byName struct{ kmsg.Requestor }

// Request implements kmsg.Requestor.
func (b byName) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch typed := req.(type) {
	case *kmsg.ProduceRequest:
		req = produceByName{typed}
	case *kmsg.FetchRequest:
		req = fetchByName{typed}
	}
	return b.Requestor.Request(ctx, req)
}

// These types embed the concrete requests, so that kgo still finds optional methods such as Timeout.
type (
	produceByName struct{ *kmsg.ProduceRequest }
	fetchByName   struct{ *kmsg.FetchRequest }
)

// MaxVersion implements kmsg.Request.
func (produceByName) MaxVersion() int16 { return lastVersionWithNames }

// MaxVersion implements kmsg.Request.
func (fetchByName) MaxVersion() int16 { return lastVersionWithNames }
