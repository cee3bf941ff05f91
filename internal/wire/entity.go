package wire

import (
	"fmt"
	"strconv"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// The entity types.
const (
	EntityUser     = "user"
	EntityClientID = "client-id"
)

// EntityPart is a component of an entity.
type EntityPart struct {
	Type string
	Name *string // nil for the default entity
}

func (c *codec) entity(v *[]EntityPart) {
	array(c, v, func(p *EntityPart) {
		c.string(&p.Type)
		c.nullableString(&p.Name)
	})
}

// PartsOf converts an entity to the form that requests and responses use.
func PartsOf(e dynconfig.Entity) []EntityPart {
	parts := []EntityPart{{EntityUser, new(e.User())}}
	if id, ok := e.ClientID(); ok {
		parts = append(parts, EntityPart{EntityClientID, &id})
	}
	return parts
}

// EntityOf is the inverse of PartsOf, and accepts the parts in any order. It rejects default entities,
// because an override for a default entity would reach no client.
func EntityOf(parts []EntityPart) (dynconfig.Entity, error) {
	names := make(map[string]string)
	for _, p := range parts {
		switch _, duplicate := names[p.Type]; {
		case p.Type != EntityUser && p.Type != EntityClientID:
			return dynconfig.Entity{}, fmt.Errorf("unknown entity type %s: it must be %s or %s", strconv.QuoteToASCII(p.Type), EntityUser, EntityClientID)
		case duplicate:
			return dynconfig.Entity{}, fmt.Errorf("the entity has two components of type %s", p.Type)
		case p.Name == nil:
			return dynconfig.Entity{}, fmt.Errorf("the default %s is not supported: name one", p.Type)
		}
		names[p.Type] = *p.Name
	}
	user, ok := names[EntityUser]
	if !ok {
		return dynconfig.Entity{}, fmt.Errorf("the entity has no %s", EntityUser)
	}
	e := dynconfig.User(user)
	if id, ok := names[EntityClientID]; ok {
		e = e.Client(id)
	}
	return e, nil
}
