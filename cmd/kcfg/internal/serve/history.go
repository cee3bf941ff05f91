package serve

import (
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// historyRow is a row of the history with the command that reverts it.
type historyRow struct {
	fleet.HistoryRow

	Prefix string `json:"topicsPrefix,omitempty"`
	Undo   string `json:"undo,omitempty"`
}

func (t *team) historyRows(events []dynconfig.Event, now time.Time) []historyRow {
	var rows []historyRow
	for _, r := range fleet.History(events, now) {
		row := historyRow{HistoryRow: r, Prefix: t.prefix}
		if r.CanUndo {
			row.Undo = fmt.Sprint(t.command("undo"), r.ID)
		}
		rows = append(rows, row)
	}
	return rows
}
