package testenv

import (
	"flag"
	"os"
)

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
