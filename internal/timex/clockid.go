//go:build !synctests

package timex

// ClockID names the clock that time.Now reads. Package state that limits what a process does is kept for each clock, so
// that tests in virtual time do not suppress each other. kgo needs the build tag synctests for such tests, so without
// that tag, there is one clock.
func ClockID() string { return "" }
