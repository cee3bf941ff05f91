//go:build synctests

package timex

import (
	"sync"
	"time"
)

var (
	processStart = time.Now().UTC()
	bubbleStart  = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC) // see testing/synctest
	restarts     sync.Map                                                 // of time.Time, by ClockID
)

// ProcessStart returns when the process started. Each testing/synctest bubble is a process of its own.
func ProcessStart() time.Time {
	clock := ClockID()
	if at, ok := restarts.Load(clock); ok {
		return at.(time.Time)
	}
	if clock != "" {
		return bubbleStart
	}
	return processStart
}

// RestartProcess makes the clients that a test creates from now on belong to a new process. Call it in a bubble.
func RestartProcess() {
	restarts.Store(ClockID(), Latest(time.Now().UTC(), ProcessStart().Add(time.Nanosecond)))
}
