package wire

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestEntityOfIsTheInverseOfPartsOf(t *testing.T) {
	for _, e := range []dynconfig.Entity{
		dynconfig.User("alice"),
		dynconfig.User(""),
		dynconfig.User("alice").Client("orders"),
		dynconfig.User("alice").Client(""),
	} {
		got, err := EntityOf(PartsOf(e))
		require.NoError(t, err, e)
		assert.Equal(t, e, got)
	}
}

func TestEntityOfRejectsInvalidParts(t *testing.T) {
	name := new("x")
	for want, parts := range map[string][]EntityPart{
		"the entity has no user":                       nil,
		"has no user":                                  {{EntityClientID, name}},
		`unknown entity type "ip"`:                     {{"ip", name}},
		"two components of type user":                  {{EntityUser, name}, {EntityUser, name}},
		"the default user is not supported":            {{EntityUser, nil}},
		"the default client-id is not supported: name": {{EntityUser, name}, {EntityClientID, nil}},
	} {
		_, err := EntityOf(parts)
		assert.ErrorContains(t, err, want)
	}
}
