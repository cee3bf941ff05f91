package control

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestWriteErrorAdvisesAnACLOnlyIfAuthorizationFailed(t *testing.T) {
	overrides := &topic{name: "overrides"}
	assert.ErrorContains(t, overrides.writeError("Produce", kerr.TopicAuthorizationFailed), "the user needs Write on topic overrides")
	assert.NotContains(t, overrides.writeError("Metadata", kerr.SaslAuthenticationFailed).Error(), "the user needs")
}
