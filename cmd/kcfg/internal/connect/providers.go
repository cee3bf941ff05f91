package connect

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/joined"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

const providerPackage = "org.apache.kafka.common.config.provider."

// providerVariable matches ${provider:key} and ${provider:path:key}.
var providerVariable = regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)

var errUnresolved = errors.New("variable is undefined or not allowed")

// resolveVariables returns the connection properties with their config provider variables replaced.
// As in Kafka, replacements are not expanded again, and an unresolved variable is left unchanged.
func resolveVariables(props map[string]string, warn *warnings) (map[string]string, error) {
	resolved := make(map[string]string)
	for _, key := range slices.Sorted(maps.Keys(props)) {
		// A file that was appended brings its byte-order mark, which becomes part of its first key.
		bareKey, hasMark := strings.CutPrefix(key, "\ufeff")
		if bareKey != "bootstrap.servers" && !securityKeys.MatchString(bareKey) {
			continue
		}
		if hasMark {
			warn.add(errtext.Key(bareKey, true), "is ignored, because its line starts with a byte-order mark (U+FEFF); delete that character")
			continue
		}
		var replacements []string
		for _, match := range providerVariable.FindAllStringSubmatch(props[key], -1) {
			value, err := lookUpVariable(props, match[1], match[2], match[3])
			switch {
			case errors.Is(err, errUnresolved):
				warn.add(errtext.Key(key, true), "contains an unresolved variable, which is used literally; check config.providers and that the variable is defined and allowed")
			case err != nil:
				name := errtext.Key(key, true)
				return nil, joined.Explain(fmt.Errorf("%s: %w", name, err), name, match[0])
			default:
				replacements = append(replacements, match[0], value)
			}
		}
		value := strings.NewReplacer(replacements...).Replace(props[key])
		resolved[key] = javaTrim(value)
	}
	return resolved, nil
}

// lookUpVariable returns the value of one variable from the config provider that the variable names.
func lookUpVariable(props map[string]string, provider, path, key string) (string, error) {
	prefix := "config.providers." + provider
	class := props[prefix+".class"]
	if class == "" || !slices.Contains(splitList(props["config.providers"]), provider) {
		return "", errUnresolved
	}
	allowedPaths := splitList(props[prefix+".param.allowed.paths"])
	switch class {
	case providerPackage + "FileConfigProvider":
		return lookUpInFile(path, key, allowedPaths)
	case providerPackage + "DirectoryConfigProvider":
		return lookUpInDirectory(path, key, allowedPaths)
	case providerPackage + "EnvVarConfigProvider":
		if path != "" {
			return "", errors.New("EnvVarConfigProvider does not accept a path; use ${provider:NAME}")
		}
		return lookUpInEnvironment(key, props[prefix+".param.allowlist.pattern"])
	}
	return "", fmt.Errorf("%s.class is not supported; use Kafka's FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider", prefix)
}

func lookUpInFile(path, key string, allowedPaths []string) (string, error) {
	if path == "" || !pathAllowed(path, allowedPaths) {
		return "", errUnresolved
	}
	values, err := textfile.ReadProperties(path)
	if err != nil {
		return "", err
	}
	value, ok := values[key]
	if !ok {
		return "", errUnresolved
	}
	return value, nil
}

func lookUpInDirectory(dir, name string, allowedPaths []string) (string, error) {
	if dir == "" || name != filepath.Base(name) || !pathAllowed(dir, allowedPaths) {
		return "", errUnresolved
	}
	value, err := textfile.Read(filepath.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return "", errUnresolved
	}
	return value, err
}

func lookUpInEnvironment(name, pattern string) (string, error) {
	if pattern == "" {
		pattern = ".*"
	}
	allowed, err := regexp.MatchString(`^(?:`+pattern+`)$`, name)
	if err != nil {
		return "", errors.New("allowlist.pattern is not a valid RE2 regular expression")
	}
	value, ok := os.LookupEnv(name)
	if !ok || !allowed {
		return "", errUnresolved
	}
	return value, nil
}

// pathAllowed reports whether path is within allowed.paths. An empty list allows every path.
func pathAllowed(path string, allowedPaths []string) bool {
	for _, root := range allowedPaths {
		relative, err := filepath.Rel(realPath(root), realPath(path))
		if err == nil && filepath.IsLocal(relative) {
			return true
		}
	}
	return len(allowedPaths) == 0
}

func realPath(path string) string {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return path
	}
	return target
}
