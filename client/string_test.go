package client_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestStringMethodsAcceptZeroAndUnknownValues(t *testing.T) {
	values := []fmt.Stringer{dynconfig.Entity{}, sensitive.Clean{}, sensitive.Secret{}}
	for n := -128; n < 256; n++ {
		values = append(values, client.TransportKind(n), pushconfig.Kind(n), sensitive.Reason(n), sensitive.Type(n),
			sensitive.Entry{Type: sensitive.Type(n)}, sensitive.Held{Reason: sensitive.Reason(n)}, admin.Resource{Type: kmsg.ConfigResourceType(n)})
	}
	for _, v := range values {
		assert.NotPanics(t, func() { _ = v.String() }, "%T", v)
	}
	assert.Equal(t, "rpc, transport 3", fmt.Sprintf("%v, %v", client.TransportRPC, client.TransportRPC+1))
}
