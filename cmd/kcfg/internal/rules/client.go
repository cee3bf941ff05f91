package rules

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// Client is the view of a client that rules and searches are evaluated against.
type Client struct {
	// Set.Evaluate fills in Owner, Verdicts and Excuses. Owner is nil if no owner matches the client.
	Owner    *Owner
	Verdicts []Verdict    // one for each rule, in the order of Set.Rules
	Excuses  []*Exception // the exception behind each Excused verdict

	// KeyPrefix precedes the keys in the file that configures the client, and in its fixes.
	KeyPrefix string
	// InStreams is set if that file configures Kafka Streams, which reads some keys only without a prefix.
	InStreams bool

	// values holds the attributes and configuration keys, with the types that sampleValue returns. A key
	// whose value is unknown is absent.
	values map[string]any
	// differences replace entries of values after ShareValues. Read an evaluated client with value.
	differences []namedValue
	// partial is set if an allow-list may hide keys that the client has.
	partial bool
	// applicationName and mainClass are for searches by words.
	applicationName, mainClass string
	// listing is nil unless the client is from Listed.
	listing *Listing
	// withheld has the names that the client's report leaves out.
	withheld []string

	// set and evaluatedAt are the receiver and the time of Set.Evaluate.
	set         *Set
	evaluatedAt time.Time
}

// FromReport returns the client that sent a report, with its effective values.
func FromReport(r *pushconfig.Report, silent bool) *Client {
	c := newClient(r.Software, len(r.Configs))
	c.applicationName, c.mainClass = r.ApplicationName, r.MainClass
	for _, config := range r.Configs {
		e := config.Entry()
		c.setConfig(e.Key, e.Value)
	}
	states := make([]string, len(r.Overrides))
	for i, o := range r.Overrides {
		states[i] = string(o.State)
		if o.InForce != o.Own {
			c.setConfig(o.Key, o.InForce)
		}
	}
	if r.ClientID != "" { // an empty ID was either withheld or is among the configurations
		c.setConfig("client.id", r.ClientID)
	}
	if r.Group != "" {
		c.setConfig("group.id", r.Group)
	}
	maps.Copy(c.values, map[string]any{
		"user":        r.User,
		"host":        r.Host,
		"application": r.Application,
		"silent":      silent,
		"overrides":   states,
	})
	if r.Withheld.User != "" {
		c.withhold("user")
	}
	if r.Withheld.Host != "" {
		c.withhold("host")
	}
	if r.Withheld.ClientID != "" {
		c.withhold("client.id")
	}
	if r.Withheld.Group != "" {
		c.withhold("group.id")
		c.AssumeGroup()
	}
	c.partial = r.Partial             // inGroup stays known, because no allow-list removes the group
	if c.values["inGroup"] == false { // Java reports these keys although it does not use them
		for _, key := range ClassicGroupKeys {
			delete(c.values, key)
		}
	}
	c.setKind(r.Kind)
	return c
}

func (c *Client) withhold(name string) {
	delete(c.values, name)
	c.withheld = append(c.withheld, name)
}

// ClassicGroupKeys have an effect only in a group with the classic protocol.
var ClassicGroupKeys = []string{"heartbeat.interval.ms", "partition.assignment.strategy", "session.timeout.ms"}

// IsClassic reports whether a value of group.protocol, which may be empty, selects the classic protocol.
func IsClassic(protocol string) bool {
	return !strings.EqualFold(protocol, "consumer") && !strings.EqualFold(protocol, "streams")
}

// differOnlyInInstance compares the fields that FromReport reads, except for the hosts and two known client IDs.
func differOnlyInInstance(a, b *pushconfig.Report) bool {
	hasIDs := a.ClientID != "" && b.ClientID != "" // they replace the configured IDs
	isAlike := func(x, y sensitive.Clean) bool {
		return x == y || hasIDs && x.Entry().Key == "client.id" && y.Entry().Key == "client.id"
	}
	return (hasIDs || a.ClientID == b.ClientID) && a.Group == b.Group && a.User == b.User && a.Application == b.Application &&
		a.ApplicationName == b.ApplicationName && a.MainClass == b.MainClass &&
		a.Software == b.Software && a.Kind == b.Kind && a.Partial == b.Partial && a.Withheld == b.Withheld &&
		slices.EqualFunc(a.Configs, b.Configs, isAlike) && slices.Equal(a.Overrides, b.Overrides)
}

// FromProperties returns a client with the given properties, which must use Kafka's key names. software is
// kgo, java or librdkafka, and may include a version, as in java/4.1.0. If kind is 0, it is inferred from the
// keys.
func FromProperties(properties map[string]string, software string, kind pushconfig.Kind) *Client {
	c := newClient(software, len(properties))
	for key, value := range properties {
		c.setConfig(key, value)
	}
	c.setKind(cmp.Or(kind, KindOf(properties)))
	return c
}

// KindOf infers from the keys whether a client is a producer, a consumer or both. It returns 0 if no key is
// specific to either kind.
func KindOf[V any](properties map[string]V) (kind pushconfig.Kind) {
	const both = pushconfig.Producer | pushconfig.Consumer
	for key := range properties {
		if k := pushconfig.KindsOf(key) & both; k != both {
			kind |= k
		}
	}
	return kind
}

func newClient(software string, keys int) *Client {
	name, version, _ := strings.Cut(software, "/")
	if name == "apache-kafka-java" { // the name that the Java client sends to brokers
		name = "java"
	}
	values := make(map[string]any, keys+len(attributes))
	values["software"] = name
	values["softwareVersion"] = version
	values["inGroup"] = false
	return &Client{values: values}
}

// AssumeGroup records that the client has a group whose ID is unknown. Call it before Set.Evaluate.
func (c *Client) AssumeGroup() { c.values["inGroup"] = true }

// MarkPartial records that the keys without a value are unknown rather than unset. Call it before Set.Evaluate.
func (c *Client) MarkPartial() {
	c.partial = true
	if c.values["inGroup"] == false {
		delete(c.values, "inGroup")
	}
}

// Forget removes a value that the library derived from other keys, so that fixes do not rely on it. Call it
// after Set.Evaluate.
func (c *Client) Forget(key string) { delete(c.values, valueName(key)) }

// stringValue returns a string value, or "" if it is unknown.
func (c *Client) stringValue(name string) string {
	value, _ := c.value(name).(string)
	return value
}

// numberValue returns a numeric value, or the fallback if it is unknown.
func (c *Client) numberValue(name string, fallback float64) float64 {
	if value, ok := c.value(name).(float64); ok {
		return value
	}
	return fallback
}

var kindAttributes = map[string]pushconfig.Kind{
	"producer": pushconfig.Producer, "consumer": pushconfig.Consumer, "share": pushconfig.Share, "admin": pushconfig.Admin,
}

func (c *Client) setKind(k pushconfig.Kind) {
	for attribute, kind := range kindAttributes {
		c.values[attribute] = k.Has(kind)
	}
}

// setConfig converts a value to the type of its key and stores it. A value that does not parse is ignored.
func (c *Client) setConfig(key, value string) {
	if key == "group.id" {
		c.values["inGroup"] = value != ""
	}
	name := valueName(key)
	switch sampleValue(name).(type) {
	case bool:
		if b, err := strconv.ParseBool(strings.ToLower(strings.TrimSpace(value))); err == nil {
			c.values[name] = b
		}
	case float64:
		n, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
		if err == nil {
			c.values[name] = n
		}
		if err == nil && n == 0 && unlimitedAtZero[key] && c.values["software"] != "java" {
			c.values[name] = math.Inf(1)
		}
	case []string:
		c.values[name] = strings.FieldsFunc(value, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	default:
		c.values[name] = CanonicalValue(key, value)
	}
}

// CanonicalValue returns the standard spelling of a value that has several, such as "all" for acks=-1.
func CanonicalValue(key, value string) string {
	// For these keys, a client either ignores the case of the value or rejects other cases.
	switch key {
	case "acks", "auto.offset.reset", "compression.type", "isolation.level", "group.protocol", "client.dns.lookup",
		"metadata.recovery.strategy", "share.acquire.mode", "share.acknowledgement.mode":
		value = strings.ToLower(value)
		return cmp.Or(valueAliases[key+"="+value], value)
	case "security.protocol":
		return strings.ToUpper(value)
	}
	return value
}

// valueAliases maps key=alias to the standard spelling of the value.
var valueAliases = map[string]string{
	"acks=-1":                     "all",
	"auto.offset.reset=beginning": "earliest",
	"auto.offset.reset=smallest":  "earliest",
	"auto.offset.reset=end":       "latest",
	"auto.offset.reset=largest":   "latest",
}

// unlimitedAtZero lists the keys for which 0 means no limit, except in Java.
var unlimitedAtZero = map[string]bool{
	"buffer.memory": true, "connections.max.idle.ms": true, "default.api.timeout.ms": true,
	"delivery.timeout.ms": true, "socket.connection.setup.timeout.ms": true,
}
