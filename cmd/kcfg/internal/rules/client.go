package rules

import (
	"cmp"
	"maps"
	"math"
	"strconv"
	"strings"
	"unicode"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// Client is what rules judge and searches select. It does not change.
type Client struct {
	// Owner, Verdicts and Excuses are what Set.Evaluate adds. Owner is nil if the client has none.
	Owner    *Owner
	Verdicts []Verdict    // of each of Set.Rules
	Excuses  []*Exception // one for each Excused

	// KeyPrefix precedes the keys in the file that configures the client, and in its fixes.
	KeyPrefix string

	// values are the attributes and keys, with the types that sample gives. A key that the
	// client does not tell is missing.
	values map[string]any
	// partial is set if an allow-list may hide keys that the client has.
	partial bool
}

// FromReport returns the client that made a report, with the values that are in force.
func FromReport(r *pushconfig.Report, silent bool) *Client {
	c := newClient(r.Software)
	c.partial = r.Partial
	for _, config := range r.Configs {
		e := config.Entry()
		c.set(e.Key, e.Value)
	}
	states := make([]string, len(r.Overrides))
	for i, o := range r.Overrides {
		states[i] = string(o.State)
		if o.InForce != o.Own {
			c.set(o.Key, o.InForce)
		}
	}
	if r.ClientID != "" { // else it was held back, or is among the configurations
		c.set("client.id", r.ClientID)
	}
	if r.Group != "" {
		c.set("group.id", r.Group)
	}
	maps.Copy(c.values, map[string]any{"user": r.User, "host": r.Host, "application": r.Application, "silent": silent, "overrides": states})
	if r.Withheld.User != "" {
		delete(c.values, "user")
	}
	if r.Withheld.Host != "" {
		delete(c.values, "host")
	}
	if r.Withheld.Group != "" {
		c.AssumeGroup()
	} else if r.Partial && c.text("group.id") == "" {
		delete(c.values, "inGroup")
	}
	c.setKind(r.Kind)
	return c
}

// FromProperties returns a client with values under Kafka's keys. software is kgo, java or
// librdkafka, and may have a version, as in java/4.1.0. If kind is 0, the keys tell it.
func FromProperties(properties map[string]string, software string, kind pushconfig.Kind) *Client {
	c := newClient(software)
	for key, value := range properties {
		c.set(key, value)
	}
	c.setKind(cmp.Or(kind, KindOf(properties)))
	return c
}

// KindOf returns whether keys are those of a producer, a consumer or both; 0 if they do not tell.
func KindOf[V any](properties map[string]V) (kind pushconfig.Kind) {
	const both = pushconfig.Producer | pushconfig.Consumer
	for key := range properties {
		if k := pushconfig.KindsOf(key) & both; k != both {
			kind |= k
		}
	}
	return kind
}

func newClient(software string) *Client {
	name, version, _ := strings.Cut(software, "/")
	if name == "apache-kafka-java" { // as Java tells brokers
		name = "java"
	}
	return &Client{values: map[string]any{"software": name, "softwareVersion": version, "inGroup": false}}
}

// AssumeGroup records that the client has a group whose ID is unknown. Call it before Set.Evaluate.
func (c *Client) AssumeGroup() { c.values["inGroup"] = true }

// text returns a string value, or "" if it is unknown.
func (c *Client) text(name string) string {
	value, _ := c.values[name].(string)
	return value
}

// number returns a numeric value, or the fallback if it is unknown.
func (c *Client) number(name string, fallback float64) float64 {
	if value, ok := c.values[name].(float64); ok {
		return value
	}
	return fallback
}

func (c *Client) setKind(k pushconfig.Kind) {
	c.values["producer"], c.values["consumer"] = k.Has(pushconfig.Producer), k.Has(pushconfig.Consumer)
	c.values["share"], c.values["admin"] = k.Has(pushconfig.Share), k.Has(pushconfig.Admin)
}

// set adds a configuration. A value that is not of the key's type counts as not told.
func (c *Client) set(key, value string) {
	if key == "group.id" {
		c.values["inGroup"] = value != ""
	}
	name := nameOf(key)
	switch sample(name).(type) {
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

// CanonicalValue returns the usual text for a value that can be written in several ways.
func CanonicalValue(key, value string) string {
	switch key { // clients read these without case, or not at all
	case "acks", "auto.offset.reset", "compression.type", "isolation.level", "group.protocol", "client.dns.lookup",
		"metadata.recovery.strategy", "share.acquire.mode", "share.acknowledgement.mode":
		value = strings.ToLower(value)
		return cmp.Or(meanings[key+"="+value], value)
	case "security.protocol":
		return strings.ToUpper(value)
	}
	return value
}

var meanings = map[string]string{
	"acks=-1":                     "all",
	"auto.offset.reset=beginning": "earliest",
	"auto.offset.reset=smallest":  "earliest",
	"auto.offset.reset=end":       "latest",
	"auto.offset.reset=largest":   "latest",
}

// unlimitedAtZero are the keys whose 0 is no limit, except in Java.
var unlimitedAtZero = map[string]bool{
	"buffer.memory": true, "connections.max.idle.ms": true, "default.api.timeout.ms": true,
	"delivery.timeout.ms": true, "socket.connection.setup.timeout.ms": true,
}
