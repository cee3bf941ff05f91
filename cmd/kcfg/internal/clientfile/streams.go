package clientfile

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

// This file follows Kafka's StreamsConfig.

// streamsPrefixes are the prefixes that Streams reads. Those of topics and tags configure no client.
var streamsPrefixes = []string{"producer.", "consumer.", "main.consumer.", "restore.consumer.", "global.consumer.", "admin.", "topic.", "client.tag."}

// streamsSections returns the clients of a Kafka Streams application, and the properties that have another framework's prefix.
func streamsSections(all []textfile.Property, set *rules.Set) (sections []section, rest []textfile.Property) {
	byPrefix := make(map[string][]textfile.Property)
	var guarantee, protocol textfile.Property
	for _, p := range all {
		i := slices.IndexFunc(streamsPrefixes, func(prefix string) bool { return strings.HasPrefix(p.Key, prefix) })
		prefix, _ := cutPrefix(p.Key)
		if (i >= 0 || prefix != "") && set.Uses(p.Key) { // a rule can name a key with its prefix, such as topic.retention.ms
			byPrefix[""] = append(byPrefix[""], p)
		}
		if p.Key == "processing.guarantee" {
			guarantee = p
		}
		switch {
		case i >= 0:
			if p.Key = p.Key[len(streamsPrefixes[i]):]; p.Key != "client.id" { // Streams derives the IDs from the plain key
				byPrefix[streamsPrefixes[i]] = append(byPrefix[streamsPrefixes[i]], p)
			}
		case prefix != "":
			rest = append(rest, p)
		case p.Key == "group.protocol":
			protocol = p
		case p.Key != "client.id" || p.Value != "":
			byPrefix[""] = append(byPrefix[""], p)
		}
	}
	// client merges the properties from the least to the most specific, without the keys that Streams sets itself.
	client := func(defaults map[string]string, ignored []string, prefixes ...string) section {
		s := newSection(prefixes[0])
		s.defaults, s.streams = defaults, true
		s.properties = slices.Clone(byPrefix[""])
		for _, prefix := range prefixes {
			if byPrefix[prefix] != nil {
				s.prefix = prefix // a fix must override this prefix
				s.properties = append(s.properties, byPrefix[prefix]...)
			}
		}
		s.properties = slices.DeleteFunc(s.properties, func(p textfile.Property) bool { return slices.Contains(ignored, p.Key) })
		return s
	}
	consumer := func(reset string, ignored []string, prefix string) section {
		defaults := map[string]string{"auto.offset.reset": reset, "enable.auto.commit": "false", "allow.auto.create.topics": "false", "max.poll.records": "1000"}
		ignored = append(ignored, "allow.auto.create.topics", "enable.auto.commit", "group.id", "group.protocol", "partition.assignment.strategy")
		if isExactlyOnce(guarantee) {
			defaults["isolation.level"] = "read_committed"
			ignored = append(ignored, "isolation.level")
		}
		return client(defaults, ignored, "consumer.", prefix)
	}

	producer := client(map[string]string{"linger.ms": "100"}, nil, "producer.")
	if isExactlyOnce(guarantee) {
		defaults := map[string]string{"linger.ms": "100", "delivery.timeout.ms": "2147483647", "transaction.timeout.ms": "10000"}
		producer = client(defaults, []string{"enable.idempotence", "transactional.id"}, "producer.")
		producer.properties = append(producer.properties, textfile.Property{Key: "enable.idempotence", Value: "true", Line: guarantee.Line})
	}
	var ignored []string
	if strings.EqualFold(protocol.Value, streamsProtocol) { // the brokers decide these values
		ignored = slices.Clone(rules.ClassicGroupKeys)
	}
	main := consumer("earliest", ignored, "main.consumer.")
	if protocol.Line > 0 {
		main.properties = append(main.properties, protocol)
	}
	sections = []section{producer, main}
	for _, prefix := range []string{"restore.consumer.", "global.consumer."} {
		if byPrefix[prefix] != nil {
			s := consumer("none", append([]string{"auto.offset.reset"}, rules.ClassicGroupKeys...), prefix)
			s.inGroup, s.noGroup = false, true
			sections = append(sections, s)
		}
	}
	if byPrefix["admin."] != nil {
		sections = append(sections, client(nil, nil, "admin."))
	}
	return sections, rest
}

const streamsProtocol = "streams"

// checkCommitInterval adds a mistake if Streams would not start, because each of its transactions would time out.
// Streams reads the timeout for that only from the key with the prefix.
func (f *File) checkCommitInterval(all []textfile.Property) {
	const timeoutKey = "producer.transaction.timeout.ms"
	last := map[string]textfile.Property{timeoutKey: {Value: "10000"}}
	for _, p := range all {
		last[p.Key] = p
	}
	interval, _ := strconv.Atoi(last["commit.interval.ms"].Value)
	if timeout, err := strconv.Atoi(last[timeoutKey].Value); err == nil && timeout < interval && isExactlyOnce(last["processing.guarantee"]) {
		f.addMistake(last["commit.interval.ms"].Line, "Java does not start with exactly-once processing and a commit.interval.ms above %s", timeoutKey)
	}
}

func isExactlyOnce(guarantee textfile.Property) bool {
	return strings.HasPrefix(guarantee.Value, "exactly_once")
}
