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

// versionsResponse collects the response to an ApiVersions request while kgo reads it. The versions of kgo's
// own requests do not show the broker's age, because kgo.MaxVersions can lower them.
type versionsResponse struct {
	version int16 // of the request
	frame   []byte
}

// maxVersionsResponse bounds the bytes that are collected. Kafka's response has about 1 KB.
const maxVersionsResponse = 64 << 10

// add appends bytes that kgo has read. done is set once the response is complete or too large.
func (r *versionsResponse) add(b []byte) (age brokerAge, done bool) {
	const headerSize = 8 // the size and the correlation ID
	if len(r.frame)+len(b) > maxVersionsResponse {
		return unknownAge, true
	}
	r.frame = append(r.frame, b...)
	if len(r.frame) < headerSize+2 || int64(len(r.frame)-4) < int64(binary.BigEndian.Uint32(r.frame)) {
		return unknownAge, false
	}
	body := r.frame[headerSize:]
	resp := kmsg.ApiVersionsResponse{Version: r.version}
	if int16(binary.BigEndian.Uint16(body)) == kerr.UnsupportedVersion.Code {
		resp.Version = 0
	}
	if resp.ReadFrom(body) != nil {
		return unknownAge, true
	}
	for _, k := range resp.ApiKeys {
		switch key := kmsg.Key(k.ApiKey); {
		case key == kmsg.Fetch && k.MaxVersion >= 15:
			return sinceKafka35, true
		case key == kmsg.JoinGroup && k.MaxVersion < 9:
			age = beforeKafka32
		}
	}
	return age, true
}
