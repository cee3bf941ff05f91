package fleet

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestNewUsersNamesWhoRunsAClientIDWithoutItsOverride(t *testing.T) {
	lost := minBytes(dynconfig.User("old").Client("orders"), "2")
	as := func(user, id string) *Client { return &Client{Report: pushconfig.Report{User: user, ClientID: id}} }
	silent := func(c *Client) *Client { c.Silent = true; return c }
	closed := func(c *Client) *Client { c.Closed = true; return c }
	withheld := as("", "orders")
	withheld.Withheld.User = "looks like a secret"
	moved, newUser := as("new", "orders"), dynconfig.User("new")
	type overrides = []dynconfig.Override
	for name, tt := range map[string]struct {
		clients []*Client
		more    overrides
		want    []string
	}{
		"a new user":                  {[]*Client{moved, moved, as("another", "orders")}, nil, []string{"another", "new"}},
		"the old clients have ended":  {[]*Client{moved, silent(as("old", "orders")), closed(as("old", "orders"))}, nil, []string{"new"}},
		"an old client runs":          {[]*Client{moved, as("old", "orders")}, nil, nil},
		"an old client may run":       {[]*Client{moved, withheld}, nil, nil},
		"the new clients have ended":  {[]*Client{silent(as("new", "orders")), closed(as("new", "orders"))}, nil, nil},
		"another ID, or no user":      {[]*Client{as("new", "billing"), as("", "orders")}, nil, nil},
		"the override is copied":      {[]*Client{moved}, overrides{minBytes(newUser.Client("orders"), "2")}, nil},
		"the whole user has it":       {[]*Client{moved}, overrides{minBytes(newUser, "2")}, nil},
		"another value has priority":  {[]*Client{moved}, overrides{minBytes(newUser, "2"), minBytes(newUser.Client("orders"), "3")}, []string{"new"}},
		"another ID has the override": {[]*Client{moved}, overrides{minBytes(newUser.Client("billing"), "2")}, []string{"new"}},
	} {
		assert.Equal(t, tt.want, scopeOf(nil, append(tt.more, lost)...).NewUsers(tt.clients)[lost.Target()], name)
	}
	lost.Standing = nil
	assert.Empty(t, scopeOf(nil, lost).NewUsers([]*Client{moved}), "a removed override")
}
