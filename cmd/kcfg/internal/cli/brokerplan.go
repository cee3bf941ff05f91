package cli

import (
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/brokerconfig"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

// addBrokerSide adds the changes of quotas or configs, and their notes.
func (p *planView) addBrokerSide(planned brokerconfig.Plan) {
	for _, c := range planned.Changes {
		p.Changes = append(p.Changes, plannedChange{Planned: c})
	}
	p.Findings = append(slices.Clip(p.Findings), planned.Notes...)
}

// completeCommands adds the connection to the commands in the JSON form of a plan. A table does that by itself.
func (p *planView) completeCommands(c output.Connection) {
	p.Revert = c.Command(p.Revert)
	p.Findings = slices.Clone(p.Findings)
	for i := range p.Findings {
		p.Findings[i].Text = c.Complete(p.Findings[i].Text)
	}
	p.Clients, p.Stopped = slices.Clone(p.Clients), slices.Clone(p.Stopped)
	for i := range p.Clients {
		p.Clients[i].Reason = c.CompleteReason(p.Clients[i].Reason)
	}
	for i := range p.Stopped {
		p.Stopped[i].Reason = c.CompleteReason(p.Stopped[i].Reason)
	}
}

// brokerSideTable prints the plan of a change that has no overrides.
func (p *planView) brokerSideTable(t *output.Table) {
	if p.Cluster != "" {
		t.Line("On %s (%s):", output.Quote(p.Cluster), p.Bootstrap)
	} else {
		t.Line("On %s:", p.Bootstrap)
	}
	changesTable(t, p.Changes)
	t.Line("")
	p.printFindings(t, false)
	for _, c := range p.Changes {
		if c.Inherited && c.Then != nil { // setting the value in NOW again would stop the inheritance
			t.Line("%s is inherited. To inherit it again, use %s.", c.Key, output.ChangeFlag(c.Key, nil))
		}
	}
	t.Verbatim(`Brokers apply the change at once, and "kcfg undo" does not revert it.`)
	p.printFindings(t, true)
}

// printBrokerSideDone ends the output of a change that has no overrides. With likeKafka, no plan was shown.
func (p *planView) printBrokerSideDone(t *output.Table, likeKafka bool) {
	planned := &p.planned.BrokerSide
	if likeKafka {
		for _, f := range p.Findings {
			if f.Guard == "" && !f.IsRisk { // a risk is on standard error
				t.Line("%s", output.Advice(f.Text))
			}
		}
	}
	hasEffect := len(planned.Notes) < len(planned.Changes)
	if planned.Missed == nil && (hasEffect || likeKafka) { // scripts for kafka-configs.sh expect the line
		t.Line("%s", completedMessage(planned.Changes[0].Entity))
	}
	if !likeKafka {
		printRevert(t, planned, "the change")
	}
}

const revertGuardNote = "That command can delete records, so it will meet the guard " + plan.DeletesRecords + "."

// printRevert prints the command that reverts a change of quotas or configs, or why there is none.
func printRevert(t *output.Table, planned *brokerconfig.Plan, what string) {
	switch command, lostKeys := planned.Revert(); {
	case len(lostKeys) > 0:
		t.Line("kcfg cannot say how to revert %s, because the old value of %s is sensitive or unknown.", what, strings.Join(lostKeys, ", "))
	case command != "":
		t.Line("To revert %s, run:", what)
		t.Command(command)
		if planned.RevertDeletes {
			t.Line("%s", revertGuardNote)
		}
	}
}
