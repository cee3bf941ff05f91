//go:build !synctests

package timex

import "time"

var processStart = time.Now().UTC()

// ProcessStart returns when the process started.
func ProcessStart() time.Time { return processStart }
