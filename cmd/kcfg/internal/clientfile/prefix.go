package clientfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// section has the properties of one client, without their prefix.
type section struct {
	prefix     string
	kind       pushconfig.Kind // 0 if the prefix does not tell
	properties []textfile.Property
	// mayHaveOwnKeys is set if the prefix is the application's, which need not pass every key on to the client.
	mayHaveOwnKeys bool
	// otherPrefix is set if the keys have no prefix, but those of another client do.
	otherPrefix string
	environment
}

// hasOnlyOwnKeys reports whether the section exists only because a key resembles one of Kafka's.
func (s section) hasOnlyOwnKeys(o Options) bool {
	return s.mayHaveOwnKeys && !hasKey(s.properties, o.isClientKey)
}

// maxSections bounds the work for one file.
const maxSections = 100

var (
	// prefixedKey splits a framework's key, such as kafka.producer.acks, into the prefix and the Kafka key.
	prefixedKey = regexp.MustCompile(`^((?:.*\.)?(?:kafka|producer|consumer|admin)\.(?:properties\.|override\.)?)(.+)$`)
	// prefixRole matches the last word of a prefix that names a kind of client.
	prefixRole = regexp.MustCompile(`^(?:.*\.)?(producer|consumer|admin)\.`)
)

// cutPrefix returns the prefix that kcfg recognizes in a key, or "", and the rest of the key.
func cutPrefix(key string) (prefix, name string) {
	if m := prefixedKey.FindStringSubmatch(key); m != nil {
		return m[1], m[2]
	}
	return "", key
}

func newSection(prefix string) section {
	s := section{prefix: prefix}
	s.inGroup = strings.HasPrefix(prefix, "consumer.")
	if m := prefixRole.FindStringSubmatch(prefix); m != nil {
		_ = s.kind.UnmarshalText([]byte(m[1])) // the pattern matches only names of kinds
	}
	return s
}

// connectSections returns the clients of a worker or a connector, with the defaults of Connect's class Worker. The file
// may leave all of their settings at these defaults. Its keys without a prefix configure neither client.
func connectSections(infix string) []section {
	producer, consumer := newSection("producer."+infix), newSection("consumer."+infix)
	producer.defaults = map[string]string{"acks": "all", "delivery.timeout.ms": "2147483647", "enable.idempotence": "false", maxInFlight: "1"}
	consumer.defaults = map[string]string{"auto.offset.reset": "earliest", "enable.auto.commit": "false"}
	return []section{producer, consumer}
}

func hasKey(all []textfile.Property, matches func(key string) bool) bool {
	return slices.ContainsFunc(all, func(p textfile.Property) bool { return matches(p.Key) })
}

// findSections returns a section for each client that the properties configure.
//
// A Java file with the key application.id is taken for the configuration of Kafka Streams. If that key is the
// application's own, --own-key application.id removes it before this function runs.
func findSections(all []textfile.Property, o Options) (sections []section) {
	isWorker := hasKey(all, func(key string) bool {
		return strings.HasPrefix(key, "offset.storage.") || strings.HasPrefix(key, "config.storage.")
	})
	isConnector := hasKey(all, func(key string) bool { return key == "connector.class" })
	switch {
	case isWorker:
		sections = connectSections("")
	case isConnector:
		sections = connectSections("override.")
	case strings.HasPrefix(o.Software, java) && hasKey(all, func(key string) bool { return key == "application.id" }):
		sections, all = streamsSections(all, o.Rules)
	case hasKey(all, o.isClientKey):
		sections = []section{{}}
	}
	// Beside a key that can be checked as it is, a key such as kafka.topic.compression.type may be the application's own.
	// A key that only librdkafka has does not count, because any application can have a key such as debug.
	countsAliases := strings.HasPrefix(o.Software, librdkafka) || !hasKey(all, o.isCheckedKey)
	index := func(prefix string) int {
		return slices.IndexFunc(sections, func(s section) bool { return s.prefix == prefix })
	}
	for _, p := range all {
		prefix, name := cutPrefix(p.Key)
		if name = strings.ReplaceAll(name, "-", "."); countsAliases {
			name = kafkaName(name)
		}
		isNew := prefix != "" && len(sections) <= maxSections && index(prefix) < 0
		if isNew && !o.Rules.Uses(p.Key) && (pushconfig.KindsOf(name) != 0 || rules.Misspelled(name) != "") {
			s := newSection(prefix)
			s.mayHaveOwnKeys = !isWorker && !isConnector || !strings.HasPrefix(prefix, "admin.")
			sections = append(sections, s)
		}
	}
	for _, p := range all {
		if prefix, name := cutPrefix(p.Key); index(prefix) >= 0 {
			p.Key = name
			sections[index(prefix)].properties = append(sections[index(prefix)].properties, p)
		} else if i := index(""); i >= 0 {
			sections[i].properties = append(sections[i].properties, p)
		}
	}
	if len(sections) > 1 && sections[0].prefix == "" {
		sections[0].otherPrefix = sections[1].prefix
		if !hasKey(sections[0].properties, o.isCheckedKey) { // keys such as debug are the application's
			return sections[1:]
		}
	}
	return sections
}

// isCheckedKey reports whether a key is Kafka's, perhaps by librdkafka's name, or a rule uses it.
func (o Options) isCheckedKey(key string) bool {
	return pushconfig.KindsOf(kafkaName(key)) != 0 || o.Rules.Uses(key)
}

// isClientKey reports whether a client library or a rule knows a key.
func (o Options) isClientKey(key string) bool {
	_, known := librdkafkaKeys()[key]
	return known || o.isCheckedKey(key)
}

// selectSections returns the sections that --prefix and --kind select, and adds a note about those that --prefix leaves out.
func (f *File) selectSections(all []textfile.Property, o Options) ([]section, error) {
	found := findSections(all, o)
	if len(found) > maxSections {
		return nil, fmt.Errorf("the file has more than %d prefixes; check it in parts", maxSections)
	}
	if o.Prefix != "" {
		return f.selectPrefix(all, found, o)
	}
	if len(found) == 0 {
		return nil, cmp.Or(misspelledKeyError(all), fmt.Errorf("the input has no Kafka key, so it was read as a log, but %w", errNoBlock))
	}
	if len(found) > 1 && o.Kind != 0 {
		found = slices.DeleteFunc(found, func(s section) bool { return s.kind != 0 && !s.kind.Overlaps(o.Kind) })
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("this file has no %s configuration; remove --kind to check its other clients", o.Kind)
	}
	return found, nil
}

// selectPrefix returns the sections that begin with the prefix of o, which kcfg need not recognize.
func (f *File) selectPrefix(all []textfile.Property, found []section, o Options) (selected []section, _ error) {
	var others []string
	for _, s := range found {
		if strings.HasPrefix(s.prefix, o.Prefix) || s.prefix == "main."+o.Prefix && s.streams {
			selected = append(selected, s)
		} else if s.prefix != "" && hasKey(s.properties, func(key string) bool { return !strings.HasPrefix(s.prefix+key, o.Prefix) }) {
			others = append(others, printableName(s.prefix))
		}
	}
	if others != nil {
		f.Notes = append(f.Notes, "not checked: "+strings.Join(others, ", ")+"; omit --prefix to check these prefixes too")
	}
	if slices.ContainsFunc(selected, func(s section) bool { return s.prefix == o.Prefix || s.streams }) {
		return selected, nil
	}
	own := newSection(o.Prefix)
	own.mayHaveOwnKeys = true
	for _, p := range all {
		prefix, _ := cutPrefix(p.Key)
		name, ok := strings.CutPrefix(p.Key, o.Prefix)
		if ok && !slices.ContainsFunc(selected, func(s section) bool { return s.prefix == prefix }) {
			p.Key = name
			own.properties = append(own.properties, p)
		}
	}
	if hasKey(own.properties, o.isClientKey) {
		selected = append(selected, own)
	}
	if len(selected) == 0 {
		return nil, cmp.Or(misspelledKeyError(own.properties), fmt.Errorf("no key begins with %s followed by a Kafka key; correct or omit --prefix", o.Prefix))
	}
	return selected, nil
}
