package connect

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

const providerPackage = "org.apache.kafka.common.config.provider."

// providerVariable matches ${provider:key} and ${provider:path:key}.
var providerVariable = regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)

var errUnresolved = errors.New("variable is undefined or not allowed")

// resolveVariables returns the connection properties with their config provider variables replaced.
// As in Kafka, replacements are not expanded again, and an unresolved variable is left unchanged.
func resolveVariables(props map[string]textfile.Property, warn *warnings) (map[string]string, error) {
	resolved := make(map[string]string)
	for _, key := range slices.Sorted(maps.Keys(props)) {
		if key != "bootstrap.servers" && !securityKeys.MatchString(key) {
			continue
		}
		var replacements []string
		for _, match := range providerVariable.FindAllStringSubmatch(props[key].Value, -1) {
			value, err := lookUpVariable(props, match[1], match[2], match[3])
			switch {
			case errors.Is(err, errUnresolved):
				warn.add(errtext.Key(key, true), "contains an unresolved variable, which is used literally; check config.providers and that the variable is defined and allowed")
			case err != nil:
				return nil, fmt.Errorf("%s: the config provider failed: %w", errtext.Key(key, true), err)
			default:
				replacements = append(replacements, match[0], value)
			}
		}
		value := strings.NewReplacer(replacements...).Replace(props[key].Value)
		resolved[key] = javaTrim(value)
	}
	return resolved, nil
}

// lookUpVariable returns the value of one variable from the config provider that the variable names.
func lookUpVariable(props map[string]textfile.Property, provider, path, key string) (string, error) {
	prefix := "config.providers." + provider
	class := props[prefix+".class"].Value
	if class == "" || !slices.Contains(splitList(props["config.providers"].Value), provider) {
		return "", errUnresolved
	}
	allowedPaths := splitList(props[prefix+".param.allowed.paths"].Value)
	switch class {
	case providerPackage + "FileConfigProvider":
		return lookUpInFile(path, key, allowedPaths)
	case providerPackage + "DirectoryConfigProvider":
		return lookUpInDirectory(path, key, allowedPaths)
	case providerPackage + "EnvVarConfigProvider":
		if path != "" {
			return "", errors.New("EnvVarConfigProvider does not accept a path; use ${provider:NAME}")
		}
		return lookUpInEnvironment(key, props[prefix+".param.allowlist.pattern"].Value)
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
	p, ok := values[key]
	if !ok {
		return "", errUnresolved
	}
	return p.Value, nil
}

func lookUpInDirectory(dir, name string, allowedPaths []string) (string, error) {
	if dir == "" || name != filepath.Base(name) || !pathAllowed(dir, allowedPaths) {
		return "", errUnresolved
	}
	value, err := textfile.ReadSecret(filepath.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return "", errUnresolved
	}
	return value, err
}

func lookUpInEnvironment(name, pattern string) (string, error) {
	allowed, err := regexp.MatchString(`^(?:`+cmp.Or(pattern, ".*")+`)$`, name)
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
