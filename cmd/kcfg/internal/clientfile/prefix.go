package clientfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// prefixedKey splits a framework's key, such as kafka.producer.acks, into the prefix and the Kafka key.
var prefixedKey = regexp.MustCompile(`^((?:.*\.)?(?:kafka|producer|consumer|admin)\.(?:properties\.|override\.)?)(.+)$`)

// prefixedProperty is a property whose key matches prefixedKey.
type prefixedProperty struct {
	textfile.Property
	prefix, name string
}

func (p prefixedProperty) hasJavaName() bool { return pushconfig.KindsOf(p.name) != 0 }

func (p prefixedProperty) hasLibrdkafkaName() bool {
	_, known := librdkafkaKeys()[p.name]
	return known
}

// hasLibrdkafkaAlias reports whether p has librdkafka's own name for one of Java's keys, such as request.required.acks.
func (p prefixedProperty) hasLibrdkafkaAlias() bool {
	return p.hasLibrdkafkaName() && kafkaName(p.name) != p.name
}

func prefixedProperties(all []textfile.Property) (prefixed []prefixedProperty) {
	for _, p := range all {
		if m := prefixedKey.FindStringSubmatch(p.Key); m != nil {
			prefixed = append(prefixed, prefixedProperty{p, m[1], strings.ReplaceAll(m[2], "-", ".")})
		}
	}
	return prefixed
}

// rejectPrefixedKeys returns an error that asks for --prefix if a Kafka key has a prefix.
func rejectPrefixedKeys(all []textfile.Property, o Options) error {
	prefixed := prefixedProperties(all)
	// Beside a key that can be checked as it is, a key such as kafka.topic.compression.type may be the application's own.
	// A key that only librdkafka has does not count, because any application can have a key such as debug.
	hasPlainKey := slices.ContainsFunc(all, func(p textfile.Property) bool {
		return pushconfig.KindsOf(kafkaName(p.Key)) != 0 || o.Rules.Uses(p.Key)
	})
	i := slices.IndexFunc(prefixed, prefixedProperty.hasJavaName)
	if i < 0 && !hasPlainKey {
		i = slices.IndexFunc(prefixed, prefixedProperty.hasLibrdkafkaAlias)
	}
	if i < 0 {
		return nil
	}
	p := prefixed[i]
	flags := "--prefix " + printableName(p.prefix)
	hasDefaultSoftware := o.Software == java
	isForLibrdkafka := p.hasLibrdkafkaAlias() || hasDefaultSoftware && needsLibrdkafka(prefixed, p.prefix)
	if isForLibrdkafka && !strings.HasPrefix(o.Software, librdkafka) {
		flags += " --software " + librdkafka
	}
	err := fmt.Errorf("line %d: %s has a prefix; add %s, or %s", p.Line, printableName(p.Key), flags, useLogAdvice)
	if others := keysUnderOtherPrefixes(prefixed, p.prefix); others != "" {
		return errors.Join(err, errors.New("the file has several prefixes, and each needs its own check; see also "+others))
	}
	return err
}

// noteOtherPrefixes adds a note if the given prefix leaves out Kafka keys that have another.
func (f *File) noteOtherPrefixes(all []textfile.Property, prefix string) {
	if others := keysUnderOtherPrefixes(prefixedProperties(all), prefix); others != "" {
		f.Notes = append(f.Notes, "Kafka keys under other prefixes were not checked, such as "+others+
			"; check each prefix separately, if necessary in a copy of the file that has only its keys")
	}
}

// keysUnderOtherPrefixes lists the first Kafka key of each prefix that a check with the given prefix does not cover. It
// returns "" if there is none.
func keysUnderOtherPrefixes(prefixed []prefixedProperty, prefix string) string {
	const maxKeys = 10
	var keys []string
	seen := make(map[string]bool)
	for _, p := range prefixed {
		isCovered := strings.HasPrefix(p.Key, prefix) && len(p.prefix) <= len(prefix)
		if isCovered || seen[p.prefix] || !p.hasJavaName() && !p.hasLibrdkafkaAlias() {
			continue
		}
		seen[p.prefix] = true
		if len(keys) < maxKeys {
			keys = append(keys, fmt.Sprintf("%s (line %d)", printableName(p.Key), p.Line))
		}
	}
	if more := len(seen) - len(keys); more > 0 {
		keys = append(keys, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(keys, ", ")
}

// needsLibrdkafka reports whether librdkafka knows every key with the given prefix, and Java would miss a setting.
// That tells the libraries apart if a file also has a name that they share, such as bootstrap.servers.
func needsLibrdkafka(prefixed []prefixedProperty, prefix string) (hasAlias bool) {
	isSet := make(map[string]bool, len(prefixed))
	for _, p := range prefixed {
		isSet[p.Key] = true
	}
	for _, p := range prefixed {
		if !strings.HasPrefix(p.prefix, prefix) {
			continue
		}
		// If a Java file were read as librdkafka's, its own kafka.topic.acks=all would hide kafka.acks=1.
		repeatsJavaKey := p.hasLibrdkafkaAlias() && isSet[p.prefix+kafkaName(p.name)]
		if !p.hasLibrdkafkaName() || repeatsJavaKey {
			return false
		}
		hasAlias = hasAlias || p.hasLibrdkafkaAlias()
	}
	return hasAlias
}

// selectByPrefix returns the properties that have the prefix, with the prefix removed. For a Kafka Streams
// application it also returns the unprefixed Kafka keys, because Streams passes them to its clients.
func selectByPrefix(all []textfile.Property, prefix string) (out []textfile.Property, err error) {
	if slices.ContainsFunc(all, func(p textfile.Property) bool { return p.Key == "application.id" }) {
		out = slices.DeleteFunc(slices.Clone(all), func(p textfile.Property) bool { return pushconfig.KindsOf(p.Key) == 0 })
	}
	for _, p := range all {
		key, ok := strings.CutPrefix(p.Key, prefix)
		if nextWord, _, _ := strings.Cut(key, "."); ok && (nextWord == "override" || nextWord == "properties") {
			return nil, fmt.Errorf("line %d: %s has a longer prefix; use --prefix %s%s., or %s", p.Line, printableName(p.Key), prefix, nextWord, useLogAdvice)
		}
		if m := prefixedKey.FindStringSubmatch(p.Key); ok && m != nil && len(m[1]) > len(prefix) && pushconfig.KindsOf(kafkaName(m[2])) != 0 {
			return nil, fmt.Errorf("line %d: %s has a longer prefix; use --prefix %s, or %s", p.Line, printableName(p.Key), printableName(m[1]), useLogAdvice)
		}
		if ok {
			p.Key = key
			out = append(out, p)
		}
	}
	return out, nil
}
