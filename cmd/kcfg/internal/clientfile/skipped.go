package clientfile

import (
	"maps"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// reportSkippedKeys reports the properties that no section reads, but that may set a key of a rule of severity error under
// a prefix that kcfg does not recognize. Only acks is a mistake, because applications have keys such as max.retries. It
// returns the lines of those mistakes.
func (f *File) reportSkippedKeys(all []textfile.Property, sections []section, o Options) (mistakes map[int]bool) {
	isRead := make(map[int]bool) // by line
	for _, s := range sections {
		for _, p := range s.properties {
			isRead[p.Line] = isRead[p.Line] || o.isClientKey(p.Key) || rules.IsRequiredAcks(p.Key) // readSection reports the latter
		}
	}
	suffixes := o.importantKeys()
	mistakes = make(map[int]bool)
	for _, p := range all {
		i := slices.IndexFunc(suffixes, func(key string) bool { return strings.HasSuffix(p.Key, "."+key) })
		isMisspelled := slices.Contains(suffixes, "acks") && rules.IsRequiredAcks(p.Key[strings.LastIndex(p.Key, ".")+1:])
		if i < 0 && !isMisspelled || isRead[p.Line] || !strings.HasPrefix(p.Key, o.Prefix) || o.Rules.Uses(p.Key) {
			continue
		}
		if _, name := cutPrefix(p.Key); pushconfig.KindsOf(name) != 0 {
			continue // the prefix is recognized, and --kind or the framework leaves the key out
		}
		if isMisspelled {
			f.addMistake(p.Line, "unknown key %s: did you mean acks? Otherwise, name it with --own-key", printableName(p.Key))
			mistakes[p.Line] = true
			continue
		}
		report := f.addRemark
		if kafkaName(suffixes[i]) == "acks" {
			report = f.addMistake
			mistakes[p.Line] = true
		}
		report(p.Line, "%s is not checked, because kcfg does not recognize its prefix; check it with %s"+ownKeyAdvice,
			printableName(p.Key), prefixFlag(strings.TrimSuffix(p.Key, suffixes[i])))
	}
	return mistakes
}

// importantKeys returns acks and the keys that can fail the check, by Kafka's and librdkafka's names. Longer names come
// first, so that request.required.acks is found before acks.
func (o Options) importantKeys() []string {
	keys := slices.AppendSeq(slices.Clone(pushconfig.Keys()), maps.Keys(librdkafkaNames))
	keys = slices.DeleteFunc(keys, func(key string) bool {
		key = kafkaName(key)
		return key != "acks" && !o.canFail(key) || o.Kind != 0 && !pushconfig.KindsOf(key).Overlaps(o.Kind)
	})
	slices.SortFunc(keys, func(a, b string) int { return len(b) - len(a) })
	return keys
}
