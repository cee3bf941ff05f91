package testenv

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"testing"
)

// gcPercent is four times Go's default. Most tests have a small heap, and so they collect very often.
const gcPercent = 400

// savedThreads is the number of threads before SaveCPU reduced it, or 0.
var savedThreads int

// SaveCPU makes a package's tests run on one thread, and collect garbage less often. Call it from TestMain.
//
// In virtual time, goroutines mostly take turns, so more threads only spin, on cores that other packages could use. GOGC,
// GOMAXPROCS and -cpu take precedence. Nothing changes for benchmarks and fuzzing, or for the race detector, which finds
// more with several threads.
func SaveCPU() {
	flag.Parse()
	if hasRaceDetector || hasFlag("test.bench") || hasFlag("test.fuzz") {
		return
	}
	if !hasVariable("GOGC") {
		debug.SetGCPercent(gcPercent)
		_ = os.Setenv("GOGC", strconv.Itoa(gcPercent)) // or the command would set its own value; fails only for an invalid name
	}
	if !hasVariable("GOMAXPROCS") && !hasFlag("test.cpu") {
		savedThreads = runtime.GOMAXPROCS(1)
	}
}

// Parallel is t.Parallel for a package that calls SaveCPU. Parallel tests start after all others, and get all threads back.
func Parallel(t *testing.T) {
	t.Helper()
	t.Parallel()
	runtime.GOMAXPROCS(savedThreads) // 0 changes nothing
}

func hasFlag(name string) bool { return flag.Lookup(name).Value.String() != "" }

func hasVariable(name string) bool { return os.Getenv(name) != "" } //nolint:forbidigo // the runtime's own settings, in tests only
