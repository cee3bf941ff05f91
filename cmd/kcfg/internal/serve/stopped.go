package serve

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	jobMemoryTime = 8 * 24 * time.Hour // enough for a weekly job
	maxJobRun     = 24 * time.Hour     // an application that ran for longer was a service, and is retired when it stops
	maxStopped    = 5000               // reports for each team
)

// jobMemory remembers stopped applications after their reports have expired.
type jobMemory struct {
	stopped []admin.ClientReport
	listed  []admin.ClientReport // the clients of the last complete read
}

// census is fleet.Census with the applications that stopped earlier, or were killed.
func (m *jobMemory) census(reports admin.Reports, stored admin.Overrides, isComplete bool, readStart, now time.Time) (clients, stopped []admin.ClientReport) {
	reports.Closed = slices.Concat(reports.Closed, m.stopped)
	for i := range m.listed {
		// While such a client is listed, it takes the place of this report. A client that has deregistered is gone sooner.
		r := &m.listed[i]
		interval := cmp.Or(time.Duration(r.IntervalMillis)*time.Millisecond, control.DefaultInterval)
		if isComplete && readStart.Sub(r.At)/2 >= interval {
			last := *r
			last.Silent = false
			reports.Closed = append(reports.Closed, last)
		}
	}
	clients, stopped = fleet.Census(reports, stored, isComplete, readStart, now)
	m.stopped = withinLimit(keepJobs(stopped, reports.ClosedSince, now), maxStopped)
	if isComplete {
		m.listed = clients
	}
	return clients, m.stopped
}

// keepJobs drops the reports that commands no longer know, except for those of recent jobs.
func keepJobs(stopped []admin.ClientReport, closedSince, now time.Time) (kept []admin.ClientReport) {
	workloads := make([]fleet.Workload, len(stopped))
	last := make(map[fleet.Workload]*admin.ClientReport)
	for i := range stopped {
		r := &stopped[i]
		workloads[i] = fleet.WorkloadOf(&r.Report)
		if other := last[workloads[i]]; other == nil || r.At.After(other.At) {
			last[workloads[i]] = r
		}
	}
	for i := range stopped {
		r, lastRun := &stopped[i], last[workloads[i]]
		isJob := lastRun.At.Sub(lastRun.Since) < maxJobRun
		if r.Closed && r.At.After(closedSince) || isJob && now.Sub(r.At) < jobMemoryTime {
			kept = append(kept, *r)
		}
	}
	return kept
}

// withinLimit drops the oldest reports of the programs that have the most. A program with a new client ID for each run
// therefore cannot push out the other jobs.
func withinLimit(stopped []admin.ClientReport, limit int) []admin.ClientReport {
	if len(stopped) <= limit {
		return stopped
	}
	newestFirst := slices.Clone(stopped)
	slices.SortStableFunc(newestFirst, func(a, b admin.ClientReport) int { return b.At.Compare(a.At) })
	rank := make(map[string]int) // by instance: the number of newer reports of the same program
	counts := make(map[fleet.Program]int)
	for i := range newestFirst {
		program := fleet.ProgramOf(&newestFirst[i].Report)
		rank[newestFirst[i].Instance] = counts[program]
		counts[program]++
	}
	slices.SortStableFunc(newestFirst, func(a, b admin.ClientReport) int { return rank[a.Instance] - rank[b.Instance] })
	isDropped := make(map[string]bool)
	for i := limit; i < len(newestFirst); i++ {
		isDropped[newestFirst[i].Instance] = true
	}
	return slices.DeleteFunc(stopped, func(r admin.ClientReport) bool { return isDropped[r.Instance] })
}

// nextRunCommand is a command that overrides a setting for the next run of a stopped application.
type nextRunCommand struct {
	Command string `json:"command"`
	// ForUser is set if the command changes all clients of the user, because the next run's client ID is unknown.
	ForUser bool `json:"forUser,omitempty"`
}

// nextRunCommands returns the distinct commands for an application's stopped clients.
func (m *model) nextRunCommands(clients []*fleet.Client) (commands []nextRunCommand) {
	const maxCommands = 5
	for _, c := range clients {
		t := m.teamOf(c)
		canOverride := c.Stopped && c.User != "" && len(c.Accepts) > 0 && t.overrides.Header.Version != 0 && t.loss == nil
		if !canOverride || len(commands) == maxCommands {
			continue
		}
		if command := t.nextRunCommand(c, m.fixingFlags(c, t.scope.Now)); !slices.Contains(commands, command) {
			commands = append(commands, command)
		}
	}
	return commands
}

func (t *team) nextRunCommand(c *fleet.Client, setFlags []string) nextRunCommand {
	entity, args := dynconfig.User(c.User), []string{output.Flag("user", c.User)}
	forUser := c.Withheld.ClientID != "" || fleet.HasHostInID(&c.Report)
	if !forUser {
		entity, args = entity.Client(c.ClientID), append(args, output.Flag("client-id", c.ClientID))
	}
	args = append(args, setFlags...)
	commandsKnow := func(c *fleet.Client) bool {
		return fleet.Targets(entity, &c.Report) && (!c.Stopped || c.Closed && c.At.After(t.closedSince))
	}
	if !slices.ContainsFunc(t.clients, commandsKnow) && !slices.ContainsFunc(t.stopped, commandsKnow) {
		args = append(args, "--force "+plan.UnknownTarget)
	}
	return nextRunCommand{output.Command(t.prefix, "alter", args...), forUser}
}

// fixingFlags returns the flags that set the fixes for a client's errors and warnings, as far as the client would apply
// them. If there are none, it returns a placeholder. A rule's fix for Java has Kafka's key, which overrides use too.
func (m *model) fixingFlags(c *fleet.Client, now time.Time) (flags []string) {
	for i := range m.Rules {
		r := &m.Rules[i]
		key, value, _ := strings.Cut(r.Fix["java"], "=")
		if r.Severity == "info" || !slices.Contains(c.Violations, r.Name) || !slices.Contains(c.Accepts, key) {
			continue
		}
		fix := dynconfig.Override{Entity: dynconfig.User(c.User), Key: key, Setting: dynconfig.Setting{Standing: &value}}
		isSet := func(flag string) bool { return strings.Contains(flag, " "+key+"=") }
		states := dynconfig.Decide(&c.Report, []dynconfig.Override{fix}, now).States
		if states[0].State == pushconfig.Applied && !slices.ContainsFunc(flags, isSet) {
			flags = append(flags, output.ChangeFlag(key, &value))
		}
	}
	if flags == nil {
		return []string{"--set KEY=VALUE"}
	}
	return flags
}
