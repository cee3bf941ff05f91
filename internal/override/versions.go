package override

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokerAge is what a broker's ApiVersions response reveals about how it treats the session timeout of a
// member that rejoins. Kafka ignored that timeout before 3.3.2 (KAFKA-14009), a release that added no request
// version.
type brokerAge int32

const (
	unknownAge    brokerAge = iota // Kafka 3.2 to 3.4, or no readable response
	beforeKafka32                  // JoinGroup ends below version 9
	sinceKafka35                   // Fetch version 15 or later
)

// readVersions reads the response to an ApiVersions request of the given version.
func (c *conn) readVersions(version int16, body []byte) {
	resp := &kmsg.ApiVersionsResponse{Version: version}
	if len(body) >= 2 && int16(binary.BigEndian.Uint16(body)) == kerr.UnsupportedVersion.Code {
		resp.Version = 0
	}
	if resp.ReadFrom(body) != nil {
		resp = new(kmsg.ApiVersionsResponse)
	}
	c.age.Store(int32(ageOf(resp)))
	c.versions.Store(resp)
}

// ageOf returns a broker's age. The versions of kgo's own requests do not show it, because kgo.MaxVersions can
// lower them.
func ageOf(resp *kmsg.ApiVersionsResponse) (age brokerAge) {
	for _, k := range resp.ApiKeys {
		switch key := kmsg.Key(k.ApiKey); {
		case key == kmsg.Fetch && k.MaxVersion >= 15:
			return sinceKafka35
		case key == kmsg.JoinGroup && k.MaxVersion < 9:
			age = beforeKafka32
		}
	}
	return age
}
