package output

import (
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// Value returns a value that is set, or that is not.
func Value(v *string) string {
	if v == nil {
		return "the client's own"
	}
	return *v
}

// Setting returns what is set in words, nil for nothing.
func Setting(s dynconfig.Setting) *string {
	if s.Trial == nil {
		return s.Standing
	}
	text := Value(s.Trial.Value)
	if s.Trial.Percent > 0 {
		text += fmt.Sprintf(" for %d%%", s.Trial.Percent)
	}
	if !s.Trial.Until.IsZero() {
		text += " until " + s.Trial.Until.UTC().Format(time.RFC3339)
	}
	if s.Standing != nil {
		text += ", else " + *s.Standing
	}
	return &text
}

// ChangeState says what a change took back, or why it stands no more. It is empty for one that stands.
func ChangeState(e *dynconfig.Event, now time.Time) string {
	switch {
	case e.Undoes != 0:
		return fmt.Sprint("undoes ", e.Undoes)
	case e.Undone && !slices.ContainsFunc(e.Overrides, func(o dynconfig.Override) bool { return o.Trial == nil || o.Trial.Running(now) }):
		return "ended"
	case e.Undone:
		return "undone"
	}
	return ""
}
