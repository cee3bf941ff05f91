package kafkatest

import (
	"context"
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// DefaultVersion is the Kafka version that Start uses by default.
const DefaultVersion = "4.4.0"

//go:embed checksums-*.txt
var checksumFiles embed.FS

//go:embed pom.xml
var pom []byte

// RequestedVersion returns the Kafka version that the environment asks tests to start, or false if it asks
// for none. KCFG_KAFKA names a version, and REQUIRE_KAFKA=1 selects DefaultVersion. Tests skip if no version
// is requested, and fail if the requested version does not start.
func RequestedVersion() (version string, requested bool) {
	version = os.Getenv("KCFG_KAFKA")
	if version == "" && os.Getenv("REQUIRE_KAFKA") == "1" {
		version = DefaultVersion
	}
	return version, version != ""
}

// checksums returns the SHA-256 of each jar of a version, by file name.
func checksums(version string) (map[string]string, error) {
	text, err := checksumFiles.ReadFile("checksums-" + version + ".txt")
	if err != nil {
		return nil, fmt.Errorf("kafkatest: no checksums for Kafka %q: see the package documentation", version)
	}
	sums := make(map[string]string)
	for line := range strings.Lines(string(text)) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		sums[name] = sum
	}
	return sums, nil
}

// ensureJars returns the directory with the verified jars of a version. It downloads them if they are not
// cached.
func ensureJars(ctx context.Context, cache, version string, sums map[string]string) (string, error) {
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", fmt.Errorf("kafkatest: cache: %w", err)
	}
	unlock, err := lockFile(filepath.Join(cache, version+".lock")) // go test runs packages concurrently
	if err != nil {
		return "", fmt.Errorf("kafkatest: cache: %w", err)
	}
	defer unlock()
	dir := filepath.Join(cache, version)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return dir, downloadJars(ctx, cache, version, dir, sums)
	}
	if err := verifyJars(dir, sums); err != nil {
		return "", fmt.Errorf("%w\nremove the directory to fetch them again", err)
	}
	return dir, nil
}

// downloadJars downloads the jars with Maven, verifies them, and moves them to dir.
func downloadJars(ctx context.Context, cache, version, dir string, sums map[string]string) error {
	mvn, err := exec.LookPath("mvn")
	if err != nil {
		return fmt.Errorf("kafkatest: Kafka %s is fetched with Maven: %w", version, err)
	}
	tmp, err := os.MkdirTemp(cache, version+"-fetch-")
	if err != nil {
		return fmt.Errorf("kafkatest: cache: %w", err)
	}
	defer os.RemoveAll(tmp)
	pomFile := filepath.Join(tmp, "pom.xml")
	downloadDir := filepath.Join(tmp, "jars")
	if err := os.WriteFile(pomFile, pom, 0o600); err != nil {
		return fmt.Errorf("kafkatest: cache: %w", err)
	}
	cmd := exec.CommandContext(ctx, mvn, "--batch-mode", "--quiet", "--file", pomFile,
		"dependency:copy-dependencies", "-DincludeScope=runtime",
		"-Dkafka.version="+version, "-DoutputDirectory="+downloadDir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("kafkatest: fetch Kafka %s: %w\n%s", version, errors.Join(err, context.Cause(ctx)), tail(string(out)))
	}
	if err := verifyJars(downloadDir, sums); err != nil {
		return err
	}
	return os.Rename(downloadDir, dir)
}

// verifyJars returns an error unless dir contains exactly the files in sums, with matching checksums.
func verifyJars(dir string, sums map[string]string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("kafkatest: jars: %w", err)
	}
	if len(entries) != len(sums) {
		return fmt.Errorf("kafkatest: %s has %d jars, and there are checksums for %d", dir, len(entries), len(sums))
	}
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		jar, err := os.ReadFile(name)
		if err != nil {
			return fmt.Errorf("kafkatest: jars: %w", err)
		}
		if sum := fmt.Sprintf("%x", sha256.Sum256(jar)); sum != sums[e.Name()] {
			return fmt.Errorf("kafkatest: %s has the checksum %s, and not %q", name, sum, sums[e.Name()])
		}
	}
	return nil
}

// classpath lists every jar in sorted order, because Java does not define an order for "dir/*".
func classpath(dir string, sums map[string]string) string {
	var paths []string
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		paths = append(paths, filepath.Join(dir, name))
	}
	return strings.Join(paths, string(filepath.ListSeparator))
}

// findJava returns the java executable in JAVA_HOME or, if JAVA_HOME is not set, in PATH.
func findJava() (string, error) {
	name := "java"
	if home := os.Getenv("JAVA_HOME"); home != "" {
		name = filepath.Join(home, "bin", "java")
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("kafkatest: Kafka needs Java 17 or newer: %w", err)
	}
	return path, nil
}

// tail returns the last lines of a log, enough for a stack trace.
func tail(text string) string {
	const keep = 40
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-keep):], "\n")
}
