// Package layers keeps the imports of the library and the command pointing in one direction.
package layers

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const module = "github.com/kcfg-go/kcfg/"

const command = "cmd/kcfg/internal/"

// pure are the packages of the command that only compute.
var pure = []string{command + "fleet", command + "plan"}

// layers are the packages from the top down. One imports only those below it.
var layers = []string{
	"docs", "examples", "cmd/kcfg",
	command + "e2e", command + "released", command + "cli", command + "serve", command + "demo", command + "plan",
	command + "snapshot", command + "fleet", command + "clientfile", command + "overridefile",
	command + "connect", command + "rules", command + "output", command + "textfile",
	"kcfgtest", "internal/bench", "internal/differential", "internal/integration", "internal/kafkatest", "internal/testcluster",
	"internal/fakebroker", "internal/fakebroker/memnet",
	"client", "admin", "internal/identifier", "internal/control", "internal/override", "internal/wire", "dynconfig", "pushconfig", "internal/kgox", "internal/panics", "sensitive", "errors", "internal/errtext",
}

// others are the modules that an application gets with the library.
var others = []string{"github.com/twmb/franz-go/", "github.com/cenkalti/backoff/v4"}

func layer(path string) int {
	name, ok := strings.CutPrefix(path, module)
	if !ok {
		return -1
	}
	if dir, _, _ := strings.Cut(name, "/"); dir == "examples" {
		name = dir
	}
	return slices.Index(layers, name)
}

func TestImportsPointDown(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-json=ImportPath,Imports", module+"...").Output()
	require.NoError(t, err)
	seen := 0
	for d := json.NewDecoder(strings.NewReader(string(out))); ; seen++ {
		var p struct {
			ImportPath string
			Imports    []string
		}
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		if p.ImportPath == module+"internal/layers" {
			continue
		}
		own := layer(p.ImportPath)
		require.GreaterOrEqual(t, own, 0, "%s has no place in the list", p.ImportPath)
		for _, path := range p.Imports {
			if slices.Contains(pure, layers[own]) {
				assert.NotRegexp(t, `^(github.com/spf13|net|os)(/|$)`, path, "%s must not use flags or I/O", p.ImportPath)
			}
			switch below := layer(path); {
			case below >= 0:
				assert.Greater(t, below, own, "%s must not import %s", p.ImportPath, path)
			case strings.Contains(path, ".") && own >= slices.Index(layers, "client"):
				assert.True(t, slices.ContainsFunc(others, func(o string) bool { return strings.HasPrefix(path, o) }), "%s imports %s", p.ImportPath, path)
				assert.NotContains(t, path, "kfake")
			}
		}
	}
	assert.Greater(t, seen, len(layers), "go list found all packages")
}
