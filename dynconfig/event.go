package dynconfig

import "time"

// Event is one change in the history of the overrides topic.
type Event struct {
	// ID is the offset of the first record.
	ID int64
	// At is when the broker received the change.
	At         time.Time
	By, Reason string
	// Overrides lists the changed overrides, including their previous settings.
	Overrides []Override
	// Header is set instead of Overrides for a setup, suspend or resume.
	Header *Header
	// Undone is set both for a reverted change and for the change that reverted it.
	Undone bool
	// IsUndo is set if this event reverted the change with the ID Undoes.
	IsUndo bool
	// Undoes is 0 unless IsUndo is set. 0 is also a valid ID: that of a restore into a new topic.
	Undoes int64
	// Restored is set for both events of a restore: the overrides and the header.
	Restored bool
}
