package testenv

import "testing"

// Seeds returns how many of its n seeds a long generated test runs: all of them, or a quarter with -short. CI passes
// that flag to the race detector, which makes such tests five times slower.
func Seeds(n uint64) uint64 {
	if testing.Short() {
		return (n + 3) / 4
	}
	return n
}
