//go:build race

package testenv

const hasRaceDetector = true
