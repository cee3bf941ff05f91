package testenv

import (
	"bytes"
	"runtime"
	"testing/synctest"
)

// Goroutines waits until the other goroutines of the caller's synctest bubble are blocked, and returns the exact
// number of goroutines in bubbles. runtime.NumGoroutine is only an estimate: it can include a goroutine that has just
// ended, and is sometimes off by dozens.
func Goroutines() int {
	synctest.Wait()
	for size := 1 << 20; ; size *= 2 {
		stacks := make([]byte, size)
		if n := runtime.Stack(stacks, true); n < size {
			return bytes.Count(stacks[:n], []byte(", synctest bubble "))
		}
	}
}
