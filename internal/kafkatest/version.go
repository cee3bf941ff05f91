package kafkatest

import (
	"embed"
	"fmt"
	"os"
	"strings"
)

// DefaultVersion is the Kafka that Start starts by default.
const DefaultVersion = "4.4.0"

//go:embed checksums-*.txt
var checksumFiles embed.FS

// RequestedVersion returns which Kafka the environment asks tests to start, and false if it asks for
// none: KCFG_KAFKA names a version, and REQUIRE_KAFKA=1 asks for the default one. Tests skip
// if they are not asked, and fail if they are and Kafka does not start.
func RequestedVersion() (version string, asked bool) {
	version = os.Getenv("KCFG_KAFKA")
	if version == "" && os.Getenv("REQUIRE_KAFKA") == "1" {
		version = DefaultVersion
	}
	return version, version != ""
}

// checksums returns the SHA-256 of a version's jars by their names.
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
