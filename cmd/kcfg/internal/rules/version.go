package rules

import (
	"fmt"
	"regexp"
	"strings"
)

var confluentSuffix = regexp.MustCompile(`-(ccs|ce)\b`)

// confluentReleases maps the x.0 releases of Confluent Platform before 7.0 to Kafka releases.
// Since 7.0, Confluent's major version is Kafka's plus 4.
var confluentReleases = map[int]Version{5: {Major: 2}, 6: {Major: 2, Minor: 6}}

// Version is a release of a client library.
type Version struct {
	Major, Minor, Patch int
	// vendorPatch orders Confluent's patch releases, which do not correspond to Kafka's.
	vendorPatch int
}

// ParseVersion parses a version such as v1.22.4. It converts a Confluent Platform version to the
// Kafka release that it is based on: 7.6.1-ccs is 3.6.0.
// Rules therefore do not know which fixes Confluent has backported to its patch releases.
func ParseVersion(text string) (Version, error) {
	var v Version
	if n, _ := fmt.Sscanf(strings.TrimPrefix(text, "v"), "%d.%d.%d", &v.Major, &v.Minor, &v.Patch); n < 2 {
		return Version{}, fmt.Errorf("%q is not a valid version; use a form such as 1.22.4", text)
	}
	if v.Major < 5 || !confluentSuffix.MatchString(text) {
		return v, nil
	}
	base, ok := confluentReleases[v.Major]
	if !ok {
		base.Major = v.Major - 4
	}
	return Version{Major: base.Major, Minor: base.Minor + v.Minor, vendorPatch: v.Patch}, nil
}

// versionNumber implements the version function of conditions. It returns a larger number for a later
// version.
func versionNumber(args ...any) (any, error) {
	text, _ := args[0].(string)
	v, err := ParseVersion(text)
	if err != nil {
		return nil, err
	}
	return float64(v.Major)*1e10 + float64(v.Minor)*1e5 + float64(v.Patch) + float64(v.vendorPatch)/1e3, nil
}
