package pushconfig

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/sensitive"
)

// Report is what a client reports about itself. Its JSON is the record in the topic of the
// reports, which clients and readers of different versions share: fields may be added, but
// none may change.
//
// All of it is a claim. An application that may write to the topic can write any report, also
// one in the name of another client.
type Report struct {
	Version  int    `json:"version"` // ReportVersion
	Cluster  string `json:"cluster"` // Kafka's cluster id
	Instance string `json:"instance"`
	// User is the name of the client's principal, without "User:". It is empty if the client
	// does not know it.
	User     string `json:"user,omitempty"`
	ClientID string `json:"clientId"`
	Group    string `json:"group,omitempty"`
	Member   string `json:"member,omitempty"` // of the group
	Host     string `json:"host,omitempty"`
	Kind     Kind   `json:"kind"`
	Software string `json:"software"` // such as kgo/v1.22.4
	// Application is the main package of the program with its module's version.
	Application string    `json:"application,omitempty"`
	Since       time.Time `json:"since"`
	// IntervalMillis is how often the client reports, 0 if it reports once.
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
	// Accepts are the keys that can be overridden (supported.configs of KIP-649). A client
	// that only reports has none.
	Accepts   []string   `json:"accepts,omitempty"`
	Limits    Limits     `json:"limits,omitzero"`
	Overrides []Override `json:"overrides,omitempty"`
}

// ReportVersion is the version of the report's JSON. Readers skip any other.
const ReportVersion = 1

// Limits are the limits of overrides: those of the application, those of the client itself, and
// those of the cluster that the client knows. A client that was built before a limit existed
// does not report it, and does not keep it.
type Limits struct {
	MinAcks                 string `json:"minAcks,omitempty"` // all, 1 or 0
	MinSessionTimeoutMillis int64  `json:"minSessionTimeoutMs,omitempty"`
	MaxSessionTimeoutMillis int64  `json:"maxSessionTimeoutMs,omitempty"`
	MaxFetchWaitMillis      int64  `json:"maxFetchWaitMs,omitempty"`
	// RefusedSessionMillis are session timeouts that the group's coordinator refused.
	RefusedSessionMillis []int64 `json:"refusedSessionMs,omitempty"`
	// MaxHeartbeatMillis is the client's own heartbeat interval: kgo sends no fewer heartbeats.
	MaxHeartbeatMillis int64 `json:"maxHeartbeatMs,omitempty"`
	// NoGroup is set for a client without a group, and Transactional for one with a
	// transactional id. The report may hold back the names of both.
	NoGroup       bool `json:"noGroup,omitempty"`
	Transactional bool `json:"transactional,omitempty"`
	// FixedCompression says why a client that accepts compression.type cannot switch its codec.
	FixedCompression string `json:"fixedCompression,omitempty"`
}

// Override is the state of an override at a client.
type Override struct {
	Key     string `json:"key"`
	Entity  string `json:"entity,omitempty"` // what it is set for: user or client-id
	Value   string `json:"value"`            // what the operator set; empty for the client's own
	State   State  `json:"state"`
	InForce string `json:"inForce"`
	Own     string `json:"own"` // the client's own value
	Reason  string `json:"reason,omitempty"`
}

// State is the state of an override at a client.
type State string

// The states.
const (
	Applied       State = "applied"
	Pending       State = "pending"        // it will be applied, and Reason says when
	Refused       State = "refused"        // Reason says what to change
	NotApplicable State = "not applicable" // the key means nothing to this client
)

// Config returns the value of a key, and false if the report does not have it.
func (r *Report) Config(key string) (string, bool) {
	for _, c := range r.Configs {
		if e := c.Entry(); e.Key == key {
			return e.Value, true
		}
	}
	return "", false
}

// MaxReport is the size of the largest report that is written or read.
const MaxReport = 64 << 10

// MaxApplicationName is the limit, in bytes, of a report's ApplicationName and MainClass.
// [ParseReport] drops a name that is longer or that looks like a credential.
const MaxApplicationName = 200

// maxListed is how many items all lists of a report have together. It bounds the memory: an
// empty item takes 3 bytes in JSON and up to 100 in memory.
const maxListed = 1000

// ParseReport decodes a report. It leaves out the configurations that package sensitive holds
// back. Its errors contain nothing of the report but the version.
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
