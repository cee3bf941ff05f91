package dynconfig

import (
	"fmt"
	"strconv"
	"strings"
)

// Entity is whose clients an override is for: all of a user, or those of a user with
// one client id. It can be compared and be the key of a map.
type Entity struct {
	user, clientID string
	one            bool // has a client id, which may be empty
}

// User returns the entity of all clients of a user, without "User:".
func User(name string) Entity { return Entity{user: name} }

// Client narrows e to the clients with a client id.
func (e Entity) Client(id string) Entity { return Entity{e.user, id, true} }

// User returns the name of the user.
func (e Entity) User() string { return e.user }

// ClientID returns the client id, and false for all clients of the user.
func (e Entity) ClientID() (string, bool) { return e.clientID, e.one }

// String returns e as in: user "alice", client id "orders".
func (e Entity) String() string {
	s := "user " + strconv.QuoteToASCII(e.user)
	if e.one {
		s += ", client id " + strconv.QuoteToASCII(e.clientID)
	}
	return s
}

// UserName returns the name in a principal, which may begin with "User:". It refuses other
// spellings such as user:alice: Kafka takes them for another type, which no client has.
func UserName(principal string) (string, error) {
	kind, name, typed := strings.Cut(principal, ":")
	switch {
	case !typed || !strings.EqualFold(kind, "User"):
		return principal, nil
	case kind != "User":
		return "", fmt.Errorf("kcfg: %q is not a valid principal; use %q", principal, "User:"+name)
	}
	return name, nil
}
