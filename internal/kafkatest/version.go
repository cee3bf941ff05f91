package kafkatest

import (
	"embed"
	"fmt"
	"os"
	"strings"
)

// DefaultVersion is the Kafka version that Start uses by default.
const DefaultVersion = "4.4.0"

//go:embed checksums-*.txt
var checksumFiles embed.FS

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
