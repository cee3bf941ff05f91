package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	firstUUID  = "-1b7c2d54-6f0e-4a0e-9f6b-6a2d0c1e9b3f"
	secondUUID = "-7e2b9c14-6a3d-4f58-b1c7-2d9e0f4a6b83"
)

// secretReport returns the report of a consumer that withholds each empty name.
func secretReport(clientID, group, memberSuffix string) admin.Reports {
	r := newReport("1", clientID, pushconfig.Consumer, nil)
	r.Group, r.Member, r.MemberSuffix = group, "", memberSuffix
	if clientID == "" {
		r.Withheld.ClientID = pushconfig.RepeatsWithheld
	}
	if group == "" {
		r.Withheld.Group = pushconfig.RepeatsWithheld
	}
	return admin.Reports{Clients: []admin.ClientReport{r}}
}

func groupOf(name string, clientIDs ...string) fleet.ConsumerGroup {
	g := fleet.ConsumerGroup{Name: name}
	for i, id := range clientIDs {
		g.Described = append(g.Described, fleet.GroupMember{ID: id + []string{firstUUID, secondUUID}[i], ClientID: id})
	}
	return g
}

func TestAReportWithholdsEveryNameThatMayBeItsOwn(t *testing.T) {
	const first = "f6b-6a2d0c1e9b3f"
	for name, tt := range map[string]struct {
		reports admin.Reports
		group   fleet.ConsumerGroup
		want    string
	}{
		"a neighbor keeps its ID":          {secretReport("", "", first), groupOf("g-hunter2", "id-hunter2", "audit"), `"clientId":"audit"`},
		"a replica without a report":       {secretReport("", "g", first), groupOf("g", "id-hunter2", "id-hunter2"), `"group":"g"`},
		"Java's default ID has the group":  {secretReport("", "", first), groupOf("g-hunter2", "id-hunter2", "consumer-g-hunter2-1"), `"reporting":1`},
		"no member ID, and only the group": {secretReport("", "g", ""), groupOf("g", "audit", "id-hunter2"), `"reporting":1`},
		"no member ID, and only the ID":    {secretReport("orders", "", ""), groupOf("g-hunter2", "orders"), `"reporting":1`},
	} {
		h := handlerFor(t, tt.reports, admin.Overrides{}, tt.group)
		got := get(t, h, "/api/groups").Body.String()
		assert.Contains(t, got, tt.want, name)
		assert.NotContains(t, got+get(t, h, "/").Body.String(), "hunter2", name)
		assert.Contains(t, get(t, h, "/api/groups?q=hunt").Body.String(), `"total":0`, name)
	}
}

func TestASecretNameStaysWithheldUntilBrokersDropIt(t *testing.T) {
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}, groups: []fleet.ConsumerGroup{groupOf("g-hunter2", "id-hunter2")}}
	for _, suffix := range []string{"f6b-6a2d0c1e9b3f", "", "1c7-2d9e0f4a6b83"} { // the client restarts, and the groups are not read again
		reports := secretReport("", "", suffix)
		reports.Clients[0].Instance += suffix
		reader.teams[0].update(reports, admin.Overrides{}, nil, reader.rules, time.Now())
		reader.rebuildModel(t.Context())
		assert.NotContains(t, get(t, newHandler(reader), "/api/groups").Body.String(), "hunter2", suffix)
	}
	reader.secrets.noteGroups(reader.groups)
	assert.Len(t, reader.secrets.ofGone, 3)
	reader.secrets.noteGroups([]fleet.ConsumerGroup{groupOf("other", "other")})
	assert.Empty(t, reader.secrets.ofGone)
}

func TestGroupsWaitForTheFirstReadOfTheReports(t *testing.T) {
	reader := &clusterReader{rules: builtInRules(t), teams: []*team{{}}, groups: []fleet.ConsumerGroup{groupOf("billing", "orders")}}
	reader.rebuildModel(t.Context())
	assert.NotContains(t, get(t, newHandler(reader), "/api/groups").Body.String(), "billing")

	reader.logProblem = func(string) {}
	reader.teams[0].update(admin.Reports{}, admin.Overrides{}, assert.AnError, reader.rules, time.Now())
	reader.rebuildModel(t.Context())
	assert.Contains(t, get(t, newHandler(reader), "/api/groups").Body.String(), "billing", "a cluster without setup still lists its groups")
}
