package control

import "github.com/kcfg-go/kcfg/dynconfig"

// IsGroupKey reports whether key is a consumer group setting, whose canary takes whole groups. Package dynconfig has its
// own test, which it does not export.
func IsGroupKey(key string) bool {
	return key == dynconfig.SessionTimeout || key == dynconfig.HeartbeatInterval
}
