package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// readBoth gives the reader a read of the reports and then of the groups. It returns all that shows those groups.
func (j *jobReader) readBoth(after time.Duration, reports admin.Reports, groups ...fleet.ConsumerGroup) string {
	j.read(after, reports)
	j.groups = groups
	j.secrets.noteGroups(groups)
	j.rebuildModel(j.t.Context())
	return j.body("/api/groups") + j.body("/groups") + j.body("/")
}

func closed(reports admin.Reports) admin.Reports {
	r := reports.Clients[0]
	r.Closed = true
	return admin.Reports{Closed: []admin.ClientReport{r}}
}

func TestNamesStayWithheldAfterAClientWithoutAMemberIDCloses(t *testing.T) {
	for name, tt := range map[string]struct {
		reports admin.Reports
		group   fleet.ConsumerGroup
	}{
		"the group": {secretReport("orders", "", ""), groupOf("billing-hunter2", "orders")},
		"the ID":    {secretReport("", "billing", ""), groupOf("billing", "orders-hunter2")},
	} {
		j := newJobReader(t)
		assert.NotContains(t, j.readBoth(0, tt.reports, tt.group), "hunter2", name)
		assert.NotContains(t, j.readBoth(time.Second, closed(tt.reports), tt.group), "hunter2", name)
		assert.NotContains(t, j.readBoth(2*time.Second, admin.Reports{}, tt.group), "hunter2", name)
		assert.NotContains(t, j.readBoth(time.Hour, admin.Reports{}, groupOf(tt.group.Name)), "hunter2", name)
		assert.Contains(t, j.body("/api/groups?q=hunt"), `"total":0`, name)

		assert.NotContains(t, newJobReader(t).readBoth(time.Second, closed(tt.reports), tt.group), "hunter2", "only the last report withholds %s", name)
	}
}

func TestNewGroupsAreWithheldUntilANewClientReportsItsMemberID(t *testing.T) {
	j, old := newJobReader(t), groupOf("mail", "mailer")
	j.readBoth(0, admin.Reports{}, old)
	groups := []fleet.ConsumerGroup{old, {Name: "audit"}, groupOf("g-hunter2", "id-hunter2")}
	groups[0].Described[0].ID = "mailer" + secondUUID
	got := j.readBoth(30*time.Second, secretReport("", "", ""), groups...)
	assert.NotContains(t, got, "hunter2")
	assert.Contains(t, got, `"group":"mail"`)
	assert.Contains(t, got, `"clientId":"mailer"`)

	got = j.readBoth(time.Minute, secretReport("", "", "f6b-6a2d0c1e9b3f"), groups...)
	assert.NotContains(t, got, "hunter2")
	assert.Contains(t, got, `"group":"audit"`)
}

func TestTheGroupOfAJobThatRanBetweenTwoReadsIsWithheld(t *testing.T) {
	for _, clientID := range []string{"", "orders"} {
		j, job := newJobReader(t), closed(secretReport(clientID, "", "f6b-6a2d0c1e9b3f"))
		j.readBoth(0, admin.Reports{})
		assert.NotContains(t, j.readBoth(30*time.Second, job, groupOf("g-hunter2")), "hunter2")
		got := j.readBoth(time.Hour, job, groupOf("g-hunter2"), groupOf("audit"))
		assert.NotContains(t, got, "hunter2")
		assert.Contains(t, got, `"group":"audit"`)
	}
}

func TestAClientThatNeverReportsAMemberIDDoesNotHideLaterGroups(t *testing.T) {
	j, reports := newJobReader(t), secretReport("", "", "")
	j.readBoth(0, reports)
	assert.Contains(t, j.readBoth(3*time.Minute, reports, groupOf("audit")), `"group":"audit"`)
}

func TestADefaultClientIDDoesNotHideTheGroupsThatReportsName(t *testing.T) {
	reports := secretReport("kgo", "", "")
	open := newReport("2", "kgo", pushconfig.Consumer, nil)
	open.Group = "mail"
	reports.Clients = append(reports.Clients, open)
	j := newJobReader(t)
	j.readBoth(0, admin.Reports{})
	got := j.readBoth(time.Second, reports, groupOf("g-hunter2", "kgo"), groupOf("mail", "kgo"))
	assert.NotContains(t, got, "hunter2")
	assert.Contains(t, got, `"group":"mail"`)
}

func TestThePlaceOfAWithheldClientIDDoesNotShowHowItStarts(t *testing.T) {
	for _, id := range []string{"a-hunter2", "z-hunter2"} {
		g := groupOf("g", id, id)
		g.Described = append(g.Described, fleet.GroupMember{ID: "m-1", ClientID: "mailer"})
		got := newJobReader(t).readBoth(0, secretReport("", "g", "f6b-6a2d0c1e9b3f"), g)
		assert.Equal(t, []string{withheld, "mailer"}, captures(`"clientId":"([^"]*)"`, got), id)
	}
}
