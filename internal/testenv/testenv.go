// Package testenv keeps a developer's environment from changing the results of tests. Import it for its side
// effect in every test package that starts a client or the command.
package testenv

import (
	"bytes"
	"flag"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
)

func init() { //nolint:gochecknoinits // only tests import this package
	for _, name := range []string{"KCFG_DISABLED", "KCFG_TOPICS_PREFIX", "KCFG_BOOTSTRAP_SERVER", "KCFG_COMMAND_CONFIG"} {
		_ = os.Unsetenv(name) // fails only for an invalid name
	}
}

// FixRapidSeed makes the property tests of pgregory.net/rapid draw the same inputs in every run. Call it from
// TestMain. The flag -rapid.seed and the variable RAPID_SEED still take precedence, and 0 selects a new seed.
func FixRapidSeed() {
	if os.Getenv("RAPID_SEED") != "" { //nolint:forbidigo // rapid's own setting, in tests only
		return
	}
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic(err) // the package does not use rapid
	}
}

// Seeds returns how many of its n seeds a long generated test runs: all of them, or a quarter with -short. CI passes
// that flag to the race detector, which makes such tests five times slower.
func Seeds(n uint64) uint64 {
	if testing.Short() {
		return (n + 3) / 4
	}
	return n
}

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
