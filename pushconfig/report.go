package pushconfig

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/sensitive"
)

// Report describes a client and its configuration. The reports topic stores it as JSON. Different
// versions of kcfg share that format, so fields may be added but never changed.
//
// Every field is self-reported and unverified. An application with Write permission on the topic
// can write any report, even for another client. The kcfg command relies on reports for its guards
// and to infer the user of a client ID.
type Report struct {
	Version  int    `json:"version"` // ReportVersion
	Cluster  string `json:"cluster"` // Kafka's cluster ID
	Instance string `json:"instance"`
	// User is the name of the client's principal, without "User:". It is empty if the client
	// does not know it.
	User     string `json:"user,omitempty"`
	ClientID string `json:"clientId"`
	Group    string `json:"group,omitempty"`
	Member   string `json:"member,omitempty"` // the group member ID
	Host     string `json:"host,omitempty"`
	Kind     Kind   `json:"kind"`
	Software string `json:"software"` // such as kgo/v1.22.4
	// Application is the program's main package and module version.
	Application string    `json:"application,omitempty"`
	Since       time.Time `json:"since"`
	// IntervalMillis is how often the client reports, or 0 if it reports only once.
	IntervalMillis int64 `json:"intervalMs,omitempty"`
	// Withheld gives the reason for each name above that the sensitive filter removed.
	Withheld Withheld `json:"withheld,omitzero"`

	// ApplicationName is the name that the application states for itself, if any.
	ApplicationName string `json:"applicationName,omitempty"`
	// MainClass is the main class of a Java program, or the Start-Class with Spring Boot.
	MainClass string `json:"mainClass,omitempty"`

	// Partial is set if an allow-list limits Configs. A missing key is then unknown: the
	// client may still have a value for it.
	Partial bool `json:"partial,omitempty"`
	// Configs are sorted by key.
	Configs []sensitive.Clean `json:"configs"`
	// Accepts lists the keys that operators can override (supported.configs in KIP-649). It is
	// empty for a client that only reports.
	Accepts   []string   `json:"accepts,omitempty"`
	Limits    Limits     `json:"limits,omitzero"`
	Overrides []Override `json:"overrides,omitempty"`
}

// ReportVersion is the version of the report format. Readers skip reports of other versions.
const ReportVersion = 1

// Limits restricts the override values that a client can use. Limits come from the application's
// options, from kgo and from broker responses. A client built before a limit was introduced neither
// reports nor enforces that limit.
type Limits struct {
	MinAcks                 string `json:"minAcks,omitempty"` // all, 1 or 0
	MinSessionTimeoutMillis int64  `json:"minSessionTimeoutMs,omitempty"`
	MaxSessionTimeoutMillis int64  `json:"maxSessionTimeoutMs,omitempty"`
	MaxFetchWaitMillis      int64  `json:"maxFetchWaitMs,omitempty"`
	// RefusedSessionMillis are session timeouts that the group's coordinator refused.
	RefusedSessionMillis []int64 `json:"refusedSessionMs,omitempty"`
	// MaxHeartbeatMillis is the configured heartbeat interval, which an override can only shorten.
	MaxHeartbeatMillis int64 `json:"maxHeartbeatMs,omitempty"`
	// NoGroup is set if the client has no group, and Transactional if it has a transactional ID.
	// Both are accurate even if the report withholds the names.
	NoGroup       bool `json:"noGroup,omitempty"`
	Transactional bool `json:"transactional,omitempty"`
	// FixedCompression says why a client that accepts compression.type cannot switch its codec.
	FixedCompression string `json:"fixedCompression,omitempty"`
}

// Override describes the state of one override on one client.
type Override struct {
	Key     string `json:"key"`
	Entity  string `json:"entity,omitempty"` // the targeted entity type: user or client-id
	Value   string `json:"value"`            // the operator's value; empty selects the configured value
	State   State  `json:"state"`
	InForce string `json:"inForce"`
	Own     string `json:"own"` // the value configured in the application
	Reason  string `json:"reason,omitempty"`
}

// State says whether a client has applied an override.
type State string

// These are the states of an override.
const (
	Applied       State = "applied"
	Pending       State = "pending"        // accepted; Reason says what the client is waiting for
	Refused       State = "refused"        // Reason says what to change
	NotApplicable State = "not applicable" // the key cannot be overridden on this client
)

// Config returns the value of key and whether the report contains it.
func (r *Report) Config(key string) (string, bool) {
	for _, c := range r.Configs {
		if e := c.Entry(); e.Key == key {
			return e.Value, true
		}
	}
	return "", false
}

// MaxReport is the maximum size in bytes of an encoded report, for both reading and writing.
const MaxReport = 64 << 10

// MaxApplicationName is the limit, in bytes, of a report's ApplicationName and MainClass.
// [ParseReport] drops a name that is longer or that looks like a credential.
const MaxApplicationName = 200

// maxListed is how many items all lists of a report have together. It bounds the memory: an
// empty item takes 3 bytes in JSON and up to 100 in memory.
const maxListed = 1000

// ParseReport decodes a report and drops the entries that the sensitive filter withholds. Its
// errors quote nothing from the report except the version.
func ParseReport(b []byte) (*Report, error) {
	if len(b) > MaxReport {
		return nil, fmt.Errorf("kcfg: the report has %d bytes: the limit is %d", len(b), MaxReport)
	}
	r := new(Report)
	if json.Unmarshal(b, r) != nil {
		return nil, errors.New("kcfg: the report is not valid JSON, or a field has the wrong type")
	}
	if r.Version != ReportVersion {
		return nil, fmt.Errorf("kcfg: the report has version %d: only %d is supported", r.Version, ReportVersion)
	}
	if len(r.Configs)+len(r.Accepts)+len(r.Overrides)+len(r.Limits.RefusedSessionMillis) > maxListed {
		return nil, fmt.Errorf("kcfg: the report lists more than %d items", maxListed)
	}
	r.Configs = slices.DeleteFunc(r.Configs, func(c sensitive.Clean) bool { return c == sensitive.Clean{} })
	r.normalizeWithheld()
	r.ApplicationName = filterApplicationName(r.ApplicationName)
	r.MainClass = filterApplicationName(r.MainClass)
	return r, nil
}

func filterApplicationName(name string) string {
	if name == "" || len(name) > MaxApplicationName || sensitive.CheckValue(name) != sensitive.NotSensitive {
		return ""
	}
	return name
}
