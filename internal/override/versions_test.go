package override

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestVersionsResponseIsReadInPiecesOfAnySize(t *testing.T) {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.JoinGroup.Int16(), MaxVersion: 7}}
	frame := request{version: 3}.encodeResponse(resp)
	for size := 1; size <= len(frame); size++ {
		r := versionsResponse{version: 3}
		for piece := range slices.Chunk(frame, size) {
			age, done := r.add(piece)
			assert.Equal(t, len(r.frame) == len(frame), done)
			assert.Equal(t, done, age == beforeKafka32)
		}
	}
}

func TestVersionsResponseThatIsInvalidRevealsNothing(t *testing.T) {
	for _, frame := range [][]byte{
		make([]byte, 10),
		{0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 100},
		slices.Repeat([]byte{0xff}, maxVersionsResponse+1),
	} {
		age, done := (&versionsResponse{version: 3}).add(frame)
		assert.True(t, done)
		assert.Equal(t, unknownAge, age)
	}
}
