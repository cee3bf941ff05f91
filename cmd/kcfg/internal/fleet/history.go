package fleet

import (
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// HistoryRow is what an operator did to one override, or to all.
type HistoryRow struct {
	ID       int64            `json:"id"` // of the change, which may have several rows
	At       time.Time        `json:"at"`
	By       string           `json:"by"`
	Reason   string           `json:"reason,omitempty"`
	Action   string           `json:"action"` // alter, setup, restore, suspend or resume
	User     string           `json:"user,omitempty"`
	ClientID *string          `json:"clientId,omitempty"`
	Key      string           `json:"key,omitempty"`
	Before   *string          `json:"before"`
	After    *string          `json:"after"`
	State    string           `json:"state,omitempty"`
	CanUndo  bool             `json:"-"` // it is not a restore, and no later change conflicts with it
	Entity   dynconfig.Entity `json:"-"`
	Others   int              `json:"-"` // rows of the same change
}

// History takes the events with the newest first, and keeps their order.
func History(events []dynconfig.Event, now time.Time) (rows []HistoryRow) {
	later := make(map[dynconfig.Target]bool)
	for i := range events {
		e := &events[i]
		row := HistoryRow{ID: e.ID, At: e.At, By: e.By, Reason: e.Reason, Action: "alter"}
		if e.Header != nil {
			row.Action = action(e.Header, events[i+1:])
			rows = append(rows, row)
			continue
		}
		if row.State, row.Others = output.ChangeState(e, now), len(e.Overrides)-1; !e.Undone {
			row.CanUndo = !e.Restored
			for _, o := range e.Overrides {
				if later[o.Target()] {
					row.CanUndo = false
				}
				later[o.Target()] = true
			}
		}
		for _, o := range e.Overrides {
			row.User, row.ClientID, row.Key, row.Reason = o.Entity.User(), ClientIDOf(o.Entity), o.Key, o.Reason
			row.Entity = o.Entity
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
	case h.Restored && !h.Suspended:
		return "restore"
	case h.Suspended == suspended:
		return "setup"
	case h.Suspended:
		return "suspend"
	}
	return "resume"
}

// ClientIDOf returns the client ID of an entity, or nil for all clients of a user.
func ClientIDOf(e dynconfig.Entity) *string {
	if id, one := e.ClientID(); one {
		return &id
	}
	return nil
}
