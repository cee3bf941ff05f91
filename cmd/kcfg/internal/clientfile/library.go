package clientfile

import (
	"cmp"
	"embed"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

const (
	java       = "java"
	librdkafka = "librdkafka"
)

func (c *Client) usesLibrary(library string) bool { return strings.HasPrefix(c.Software, library) }

// librdkafkaNames maps librdkafka's key names to Kafka's, where they differ.
var librdkafkaNames = map[string]string{
	"compression.codec":        "compression.type",
	"fetch.message.max.bytes":  "max.partition.fetch.bytes",
	"fetch.wait.max.ms":        "fetch.max.wait.ms",
	"max.in.flight":            "max.in.flight.requests.per.connection",
	"message.send.max.retries": "retries",
	"message.timeout.ms":       "delivery.timeout.ms",
	"metadata.broker.list":     "bootstrap.servers",
	"queue.buffering.max.ms":   "linger.ms",
	"request.required.acks":    "acks",
	"sasl.mechanisms":          "sasl.mechanism",
}

// kafkaName returns Kafka's name for a librdkafka key, which may have the prefix "topic.". It returns unknown
// keys unchanged.
func kafkaName(key string) string {
	short := strings.TrimPrefix(key, "topic.")
	if name := cmp.Or(librdkafkaNames[short], short); pushconfig.KindsOf(name) != 0 {
		return name
	}
	return key
}

// isOlderThan reports whether the client has a version, and that version precedes major.minor.
func (c *Client) isOlderThan(major, minor int) bool {
	_, version, _ := strings.Cut(c.Software, "/")
	v, err := rules.ParseVersion(version + ".0") // a major version alone is enough
	return err == nil && (v.Major < major || v.Major == major && v.Minor < minor)
}

//go:embed defaults
var defaultFiles embed.FS

// libraryDefaults returns the default values of a library. If software does not include a version, the newest
// version is assumed.
func libraryDefaults(software string, kind pushconfig.Kind) map[string]string {
	all := make(map[string]string)
	library, version, _ := strings.Cut(software, "/")
	if library == "kgo" {
		for _, e := range pushconfig.Defaults(kind) {
			all[e.Key] = e.Value
		}
	}
	for _, k := range []pushconfig.Kind{pushconfig.Producer, pushconfig.Consumer} {
		if text, err := defaultFiles.ReadFile("defaults/" + library + "-" + k.String() + ".properties"); err == nil && kind.Has(k) {
			properties, _ := textfile.ParseProperties(string(text))
			for _, p := range properties {
				all[kafkaName(p.Key)] = p.Value
			}
		}
	}
	var versionDefaults map[string]string              // the defaults that differ from those of Java 3
	release, err := rules.ParseVersion(version + ".0") // a major version alone is enough
	switch {
	case library != java:
	case err != nil || release.Major > 3:
		versionDefaults = map[string]string{"linger.ms": "5", "metadata.recovery.strategy": "rebootstrap"}
	case release.Major < 3:
		versionDefaults = map[string]string{"acks": "1", "enable.idempotence": "false", "session.timeout.ms": "10000"}
	}
	for key := range all {
		all[key] = cmp.Or(versionDefaults[key], all[key])
	}
	return all
}

func isTrue(value string) bool {
	enabled, _ := strconv.ParseBool(strings.ToLower(value))
	return enabled
}

func (c *Client) transactional() bool { return c.Values["transactional.id"] != "" }

// withDefaults returns the client's values, with the library's defaults for the keys that are not set.
func (c *Client) withDefaults() map[string]string {
	all := libraryDefaults(c.Software, c.Kind)
	maps.Copy(all, c.defaults)
	if c.Kind == pushconfig.Admin && c.usesLibrary(java) {
		all["request.timeout.ms"] = "30000"
	}
	if c.usesLibrary(librdkafka) && c.transactional() {
		all["delivery.timeout.ms"] = cmp.Or(c.Values["transaction.timeout.ms"], all["transaction.timeout.ms"])
	}
	if c.transactional() || isTrue(c.Values["enable.idempotence"]) {
		maps.Copy(all, map[string]string{"acks": "all", "enable.idempotence": "true", maxInFlight: cmp.Or(c.defaults[maxInFlight], "5")})
	}
	if c.noGroup || !rules.IsClassic(c.Values["group.protocol"]) {
		maps.DeleteFunc(all, func(key, _ string) bool { return slices.Contains(rules.ClassicGroupKeys, key) })
	}
	maps.Copy(all, c.Values)
	return all
}

// javaChoices lists the values that Java accepts for enumerated keys, separated by spaces.
var javaChoices = map[string]struct {
	values  string
	anyCase bool
}{
	"acks":                       {values: "all -1 0 1"},
	"auto.offset.reset":          {values: "latest earliest none by_duration:PnDTnHnMnS"},
	"client.dns.lookup":          {values: "use_all_dns_ips resolve_canonical_bootstrap_servers_only"},
	"compression.type":           {values: "none gzip snappy lz4 zstd"},
	"group.protocol":             {values: "classic consumer", anyCase: true},
	"isolation.level":            {values: "read_committed read_uncommitted"},
	"metadata.recovery.strategy": {values: "rebootstrap none", anyCase: true},
	"metrics.recording.level":    {values: "INFO DEBUG TRACE"},
	"processing.guarantee":       {values: "at_least_once exactly_once_v2 exactly_once exactly_once_beta"}, // the last two before Kafka 4
	"security.protocol":          {values: "PLAINTEXT SSL SASL_PLAINTEXT SASL_SSL", anyCase: true},
}

var instanceIDPattern = regexp.MustCompile(`^[\w.-]{1,249}$`)

var byDurationPattern = regexp.MustCompile(`^by_duration:(?i:P(\d+D|(\d+D)?T([\d.]+[HMS])+))$`)

const noLimit = math.MaxInt64

// javaRanges holds the minimum and maximum of the numeric keys whose range in Java is not simply 0 or more.
var javaRanges = map[string][2]float64{
	"compression.gzip.level": {-1, 9}, "compression.lz4.level": {1, 17}, "compression.zstd.level": {-131072, 22},
	"max.in.flight.requests.per.connection": {1, noLimit}, "max.poll.interval.ms": {1, noLimit}, "max.poll.records": {1, noLimit},
	"metadata.max.idle.ms": {5000, noLimit}, "metrics.num.samples": {1, noLimit},
	"receive.buffer.bytes": {-1, noLimit}, "send.buffer.bytes": {-1, noLimit}, "connections.max.idle.ms": {-noLimit, noLimit},
	"heartbeat.interval.ms": {-noLimit, noLimit}, "session.timeout.ms": {-noLimit, noLimit}, "transaction.timeout.ms": {-noLimit, noLimit},
	"socket.connection.setup.timeout.ms": {-noLimit, noLimit}, "socket.connection.setup.timeout.max.ms": {-noLimit, noLimit},
}

// unmetRequirement describes the valid values of a key, or returns "" if the value is valid.
func (c *Client) unmetRequirement(key, value string) string {
	if c.usesLibrary(librdkafka) {
		if key == "compression.type" {
			key = "topic.compression.codec" // also accepts inherit
		}
		return librdkafkaUnmetRequirement(key, value)
	}
	if choice, ok := javaChoices[key]; ok {
		choices := strings.Fields(choice.values)
		switch {
		case key != "group.protocol" || c.isOlderThan(4, 1):
		case c.streams:
			choices = []string{"classic", streamsProtocol}
		case c.Lines["application.id"] > 0: // Streams' keys may be under the application's own prefix
			choices = append(choices, streamsProtocol)
		}
		value := byDurationPattern.ReplaceAllString(value, "by_duration:PnDTnHnMnS")
		if !slices.ContainsFunc(choices, func(word string) bool { return word == value || choice.anyCase && strings.EqualFold(word, value) }) {
			return "one of " + strings.Join(choices, ", ")
		}
	}
	t := pushconfig.TypeOf(key)
	n, _ := strconv.ParseFloat(value, 64)
	malformed := pushconfig.CheckValue(t, value) != nil
	limits := cmp.Or(javaRanges[key], [2]float64{0, noLimit})
	switch {
	case key == "group.instance.id" && c.usesLibrary(java) && !instanceIDPattern.MatchString(value):
		return "1 to 249 letters, digits and . _ -"
	case value == "" && c.usesLibrary(java) && (key == "transactional.id" || key == "group.id" && !c.isOlderThan(4, 0)):
		return "omitted or non-empty"
	case t == sensitive.Boolean && malformed:
		return "true or false"
	case t < sensitive.Int || t > sensitive.Double: // not a numeric key
	case malformed:
		return "a number of type " + t.String() + ", with no trailing text"
	case n < limits[0]:
		return fmt.Sprint("at least ", limits[0])
	case n > limits[1]:
		return fmt.Sprint("at most ", limits[1])
	case n == 0 && key == "compression.gzip.level":
		return "from 1 to 9, or -1"
	}
	return ""
}
