package describe

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/sensitive"
)

func TestACommitReplacesOnlyAMissingVersion(t *testing.T) {
	const commit = "4be1c07a93d25f68e0b7a1c4d9f3265b0a1b2c3d"
	for name, tt := range map[string]struct{ version, commit, want string }{
		"go.mod in a subdirectory": {"(devel)", commit, "4be1c07a93d2"},
		"a short revision":         {"(devel)", "4711", "4711"},
		"no commit":                {"(devel)", "", "(devel)"},
		"a tag":                    {"v1.2.3", commit, "v1.2.3"},
		"a pseudo-version":         {"v0.0.0-20260102030405-4be1c07a93d2+dirty", commit, "v0.0.0-20260102030405-4be1c07a93d2+dirty"},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: tt.version}, Settings: []debug.BuildSetting{{Key: "GOOS", Value: "linux"}}}
		if tt.commit != "" {
			info.Settings = append(info.Settings, debug.BuildSetting{Key: "vcs.revision", Value: tt.commit})
		}
		assert.Equal(t, tt.want, versionOf(info), name)
		assert.Equal(t, sensitive.NotSensitive, sensitive.CheckIdentity("example.com/shop@"+versionOf(info)), name)
	}
}
