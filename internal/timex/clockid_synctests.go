//go:build synctests

package timex

import (
	"runtime"
	"strings"
)

// ClockID names the caller's testing/synctest bubble, and is empty outside of one. Bubbles start at the same time, and
// their kfake clusters have the same ID and addresses, so nothing else tells two tests apart.
//
// Go names the bubble only in the header of a stack trace: "goroutine 7 [running, synctest bubble 2]".
func ClockID() string {
	var trace [96]byte
	header, _, _ := strings.Cut(string(trace[:runtime.Stack(trace[:], false)]), "]")
	_, bubble, _ := strings.Cut(header, "synctest bubble ")
	return bubble
}
