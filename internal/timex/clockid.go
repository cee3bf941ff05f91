package timex

import (
	"runtime"
	"strings"
)

// ClockID names the clock that time.Now reads. It is empty outside of a testing/synctest bubble. Package state that limits
// what a process does is kept for each clock, because every bubble starts at the same time, and tests would otherwise
// suppress each other.
//
// Go names the bubble only in the header of a stack trace: "goroutine 7 [running, synctest bubble 2]".
func ClockID() string {
	var trace [96]byte
	header, _, _ := strings.Cut(string(trace[:runtime.Stack(trace[:], false)]), "]")
	_, bubble, _ := strings.Cut(header, "synctest bubble ")
	return bubble
}
