package serve

import (
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// historyRow is what an operator did to one override, or to all.
type historyRow struct {
	ID       int64     `json:"id"` // of the change, which may have several rows
	Prefix   string    `json:"topicsPrefix,omitempty"`
	At       time.Time `json:"at"`
	By       string    `json:"by"`
	Reason   string    `json:"reason,omitempty"`
	Action   string    `json:"action"` // alter, setup, suspend or resume
	User     string    `json:"user,omitempty"`
	ClientID *string   `json:"clientId,omitempty"`
	Key      string    `json:"key,omitempty"`
	Before   *string   `json:"before"`
	After    *string   `json:"after"`
	Fate     string    `json:"state,omitempty"`
	Undo     string    `json:"undo,omitempty"` // the command, unless a later change is in its way
	Others   int       `json:"-"`              // rows of the same change
}

// historyRows takes the events with the newest first, and keeps their order.
func (t *team) historyRows(events []dynconfig.Event, now time.Time) (rows []historyRow) {
	later := make(map[dynconfig.Target]bool)
	for i := range events {
		e := &events[i]
		row := historyRow{ID: e.ID, Prefix: t.prefix, At: e.At, By: e.By, Reason: e.Reason, Action: "alter"}
		if e.Header != nil {
			row.Action = action(e.Header, events[i+1:])
			rows = append(rows, row)
			continue
		}
		if row.Fate, row.Others = output.Fate(e, now), len(e.Overrides)-1; !e.Undone {
			row.Undo = fmt.Sprint(t.command("undo"), e.ID)
			for _, o := range e.Overrides {
				if later[o.Target()] {
					row.Undo = ""
				}
				later[o.Target()] = true
			}
		}
		for _, o := range e.Overrides {
			row.User, row.ClientID, row.Key, row.Reason = o.Entity.User(), clientID(o.Entity), o.Key, o.Reason
			row.Before, row.After = output.Setting(o.Before), output.Setting(o.Setting)
			rows = append(rows, row)
		}
	}
	return rows
}

// action returns the verb that wrote a header.
func action(h *dynconfig.Header, earlier []dynconfig.Event) string {
	suspended := false
	for _, e := range earlier {
		if e.Header != nil {
			suspended = e.Header.Suspended
			break
		}
	}
	switch {
	case h.Suspended == suspended:
		return "setup"
	case h.Suspended:
		return "suspend"
	}
	return "resume"
}
