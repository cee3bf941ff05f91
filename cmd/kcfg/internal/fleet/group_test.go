package fleet

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCoverListsOnlyMembersThatDoNotReport(t *testing.T) {
	g := ConsumerGroup{Name: "billing"}
	for _, host := range []string{"/10.0.0.1:4000", "[::1]:4000", "/0:0:0:0:0:0:0:2"} {
		g.Described = append(g.Described, GroupMember{ID: host, Host: host})
	}
	g.Described = append(g.Described, GroupMember{ID: "m", ClientID: "password=made-up"})
	withheld := new(Client)
	withheld.Group = g.Name
	withheld.Withheld.ClientID = "a password"

	got := Cover([]ConsumerGroup{g}, []*Client{withheld})[0]
	assert.Equal(t, []UnreportedMembers{{Members: 3, Hosts: []string{"10.0.0.1", "::1", "0:0:0:0:0:0:0:2"}}}, got.Unreported)
}
