package fleet

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestCoverMatchesEachReportToAtMostOneMember(t *testing.T) {
	type reports = []pushconfig.Report
	group := ConsumerGroup{Name: "billing", Described: []GroupMember{
		{ID: "1", ClientID: "orders"}, {ID: "2", ClientID: "orders"}, {ID: "3", ClientID: "password=one"}, {ID: "4", ClientID: "password=two"},
	}}
	outdated := pushconfig.Report{Group: "billing", ClientID: "orders", Member: "0"}
	current := pushconfig.Report{Group: "billing", ClientID: "orders", Member: "1"}
	withheld := pushconfig.Report{Group: "billing", Withheld: pushconfig.Withheld{ClientID: "a password"}}
	repeating := pushconfig.Report{Group: "billing", Withheld: pushconfig.Withheld{ClientID: pushconfig.RepeatsWithheld}}
	for name, tt := range map[string]struct {
		reports reports
		want    int
	}{
		"member ID":                     {reports{{Member: "2"}}, 1},
		"one member twice":              {reports{current, current}, 1},
		"outdated member ID":            {reports{outdated}, 1},
		"current and outdated":          {reports{current, outdated}, 2},
		"more than members":             {reports{outdated, outdated, outdated}, 2},
		"another group":                 {reports{{Group: "audit", ClientID: "orders"}}, 0},
		"another client ID":             {reports{{Group: "billing", ClientID: "audit"}}, 0},
		"withheld":                      {reports{withheld}, 1},
		"an ID that repeats a password": {reports{withheld, withheld, repeating}, 3},
		"more withheld than IDs":        {reports{withheld, withheld, withheld}, 2},
	} {
		var clients []*Client
		for _, r := range tt.reports {
			clients = append(clients, &Client{Report: r})
		}
		got := Cover([]ConsumerGroup{group}, clients)[0]
		assert.Equal(t, 4, got.Members, name)
		assert.Equal(t, tt.want, got.Reporting, name)
	}
}

func TestCoverListsTheLargestClientIDFirstWithThreeHosts(t *testing.T) {
	groups := []ConsumerGroup{{Described: []GroupMember{{ClientID: "mail", Host: "a"}, {ClientID: "audit", Host: "a"}}}}
	for _, host := range []string{"a", "a", "b", "c", "d"} {
		groups[0].Described = append(groups[0].Described, GroupMember{ClientID: "orders", Host: host})
	}
	assert.Equal(t, []UnreportedMembers{
		{"orders", 5, []string{"a", "b", "c"}}, {"audit", 1, []string{"a"}}, {"mail", 1, []string{"a"}},
	}, Cover(groups, nil)[0].Unreported)
	assert.Zero(t, groups[0].Members, "Cover returns a copy")
}
