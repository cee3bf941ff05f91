package serve

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

const passwordNote = "on host-1 has reported that its group ID contains a password"

func inJava(r *admin.ClientReport)        { r.Software = "apache-kafka-java/4.1.2" }
func inAShareGroup(r *admin.ClientReport) { r.Kind = pushconfig.Share }

// unlinkedSecret returns the report of a consumer that withholds both names, and has no member ID.
func unlinkedSecret(edits ...func(*admin.ClientReport)) admin.Reports {
	reports := secretReport("", "", "")
	for _, edit := range edits {
		edit(&reports.Clients[0])
	}
	return reports
}

func TestOnlyAClientThatMayBeAnyMemberHidesTheMembersOfItsKind(t *testing.T) {
	filtered := func(r *admin.ClientReport) { r.Withheld.Group = sensitive.CheckIdentity("password=made-up").String() }
	openID := func(r *admin.ClientReport) { r.ClientID, r.Withheld.ClientID = "orders", "" }
	for name, tt := range map[string]struct {
		reports                admin.Reports
		hidesShare, hidesOther bool
	}{
		"a share consumer":         {unlinkedSecret(inAShareGroup), true, false},
		"a share consumer in Java": {unlinkedSecret(inAShareGroup, inJava), true, false},
		"a Java consumer":          {unlinkedSecret(inJava), false, true},
		"a Go consumer":            {reports: unlinkedSecret()},
		"a recognizable group":     {reports: unlinkedSecret(inJava, filtered)},
		"an open client ID":        {reports: unlinkedSecret(inAShareGroup, openID)},
		"a closed client":          {reports: closed(unlinkedSecret(inJava))},
	} {
		share := groupOf("invoices", "printer")
		share.Type = "share"
		got := newJobReader(t).readBoth(0, tt.reports, share, groupOf("newsletter", "mailer"))
		for text, isHidden := range map[string]bool{
			"invoices": tt.hidesShare, "printer": tt.hidesShare, "newsletter": tt.hidesOther, "mailer": tt.hidesOther,
		} {
			assert.Equal(t, !isHidden, strings.Contains(got, text), "%s: %s", name, text)
		}
		assert.Equal(t, tt.hidesShare || tt.hidesOther, strings.Contains(got, passwordNote), name)
	}
}

func TestMembersStayHiddenAfterTheClientWithAPasswordHasStopped(t *testing.T) {
	j, reports := newJobReader(t), unlinkedSecret(inJava)
	first, next := groupOf("a-hunter2", "id-hunter2"), groupOf("b-hunter2", "next-hunter2")
	for _, got := range []string{
		j.readBoth(0, reports, first),
		j.readBoth(time.Minute, closed(reports), groupOf(first.Name)),
		j.readBoth(time.Hour, admin.Reports{}, groupOf(first.Name), next), // the next run has yet to report
		j.readBoth(2*time.Hour, admin.Reports{}, groupOf(first.Name), groupOf(next.Name)),
	} {
		assert.NotContains(t, got, "hunter2")
		assert.Regexp(t, passwordNote+".*Change the password, and then restart kcfg serve", got)
	}
	j.readBoth(3*time.Hour, admin.Reports{})
	assert.Empty(t, j.secrets.strangers.groups, "brokers no longer list them")
}

func TestAGroupIsShownAgainOnceAllItsMembersReport(t *testing.T) {
	j, reports := newJobReader(t), unlinkedSecret(inJava)
	group := fleet.ConsumerGroup{Name: "billing", Described: []fleet.GroupMember{{ID: "2-member", ClientID: "billing"}}}
	assert.NotContains(t, j.readBoth(0, reports, group), `"group":"billing"`)
	reports.Clients = append(reports.Clients, newReport("2", "billing", pushconfig.Consumer, nil))
	assert.Contains(t, j.readBoth(time.Second, reports, group), `"group":"billing"`)
}
