//go:build !race

package testenv

const hasRaceDetector = false
