package dynconfig

import "time"

// Event is one change in the history of the topic of the overrides.
type Event struct {
	// ID is the offset of the first record.
	ID int64
	// At is when the broker got it.
	At         time.Time
	By, Reason string
	// Overrides are those that it changed, with the settings before.
	Overrides []Override
	// Header is set instead if the topic was set up, or clients were suspended or resumed.
	Header *Header
	// Undone is set for a change that was taken back, and for the one that did it.
	Undone bool
	// Undoes is the ID of the change that this one took back, 0 for none.
	Undoes int64
	// Restored is set for both events of a restore: the overrides and the header.
	Restored bool
}
