package fleet

import (
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// StoppedClients calls [Scope.StoppedClient] for each report.
func (s *Scope) StoppedClients(reports []admin.ClientReport, set *rules.Set) []*Client {
	clients := make([]*Client, len(reports))
	checker := s.Checker(set)
	for i := range reports {
		clients[i] = s.StoppedClient(&reports[i], checker)
	}
	return clients
}

// StoppedClient is like [Scope.Client] for the report of a stopped application. The result has the overrides that the
// application's next run gets, and is never failing.
func (s *Scope) StoppedClient(r *admin.ClientReport, checker *Checker) *Client {
	c := s.client(r, s.nextRunStates(r), checker)
	c.Stopped = true
	return c
}

func (s *Scope) nextRunStates(r *admin.ClientReport) []KeyState {
	if r.PollProblem == "" && s.Stored.Header.Version != 0 {
		return s.decide(&r.Report)
	}
	// Only the last run shows what the next one gets.
	last := *r
	last.Closed, last.Overrides = false, slices.Clone(r.Overrides)
	for i := range last.Overrides {
		last.Overrides[i].Problem = ""
	}
	return slices.DeleteFunc(s.keyStates(&last), func(k KeyState) bool { return k.State == Failing }) // only kcfg derives that state
}

// WouldUse reports whether the next run of a stopped application would use the result of a rollout.
func (c *Client) WouldUse(r *Rollout) bool {
	if c.PollProblem != "" || !Targets(r.Entity, &c.Report) {
		return false
	}
	if k := findState(c.Keys, r.Key); k != nil && !r.Removed() {
		return k.Source == r.Entity && k.State == pushconfig.Applied
	}
	_, hasKey := c.Config(r.Key)
	return slices.Contains(c.Accepts, r.Key) && (hasKey || c.Partial)
}
