package clientfile

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const useTheLog = "check the application's startup log: kubectl logs deploy/NAME | kcfg check -"

var (
	errNoBlock = errors.New("this log has no block such as 'ProducerConfig values:'; provide the log from application startup, with the logger org.apache.kafka at INFO (librdkafka: debug=conf)")

	logLine = regexp.MustCompile(`(?m)^(?:[^#!=\n]*\s)?\[?(?:\d{4}[-/]\d\d[-/]\d\d[ T])?\d\d:\d\d:\d\d|^[^#!=:\n]*\b(?:INFO|WARN|ERROR|DEBUG)\]? +\S|^\{.*"(?:level|message|log)":`)
	// assignment is how all but the oddest properties begin.
	assignment = regexp.MustCompile(`(?m)^\s*(?:[^\s=:]+\s*[=:]|[a-z.]+\s+\S+\s*$|[#!])`)
	formats    = []struct {
		name string
		form *regexp.Regexp
	}{
		{"binary data", regexp.MustCompile(`\x00`)},
		{"JSON", regexp.MustCompile(`\A\s*(?:\{\s*["}]|\[\s*[{"\]])`)},
		{"XML", regexp.MustCompile(`\A\s*<`)},
		{"YAML", regexp.MustCompile(`(?m)^---\s*$|^(?:[\w"-]+|.*kafka.*):[ \t]*(?:#.*)?\n(?:\s*#.*\n|\s*\n)*[ \t-]+\S`)},
		{"a file with sections", regexp.MustCompile(`(?m)^\s*(?:\[[\w. -]+\]|[\w.-]+[ =:]*\{)\s*$`)},
		{"a list of environment variables", regexp.MustCompile(`(?m)^(?:export )?[A-Z_]*KAFKA_[A-Z_]+=`)},
	}
)

// otherFormat refuses what Java would read as properties, although it is none.
func otherFormat(name, text string) error {
	text = strings.ReplaceAll(text, "\\\n", "")
	ext := strings.ToLower(filepath.Ext(name))
	if ext == ".log" || ext != ".properties" && logLine.MatchString(text) {
		return errNoBlock
	}
	for _, f := range formats {
		if f.form.MatchString(text) || f.name == "YAML" && (ext == ".yml" || ext == ".yaml") {
			return fmt.Errorf("this is %s, not a client properties file; %s", f.name, useTheLog)
		}
	}
	if !assignment.MatchString(text) {
		return errNoBlock
	}
	return nil
}

// clientProperties selects the properties of the client. Almost any text parses as properties, so
// at least one key must be a Kafka key.
func clientProperties(all []textfile.Property, o Options) ([]textfile.Property, error) {
	selected := all
	var err error
	if o.Prefix == "" {
		err = otherKeys(all)
	} else {
		selected, err = withPrefix(all, o.Prefix)
	}
	if err != nil {
		return nil, err
	}
	isKafkaKey := func(p textfile.Property) bool {
		_, known := librdkafkaKeys()[p.Key]
		return known || pushconfig.KindsOf(kafkaName(p.Key)) != 0 || o.Rules.Uses(p.Key) || p.Key == "connector.class"
	}
	// A worker or connector need not configure its clients.
	role, rest, _ := strings.Cut(o.Prefix, ".")
	usesDefaults := len(selected) == 0 && (kinds[role] != 0 || role == "admin") && (rest == "" || rest == "override.")
	if slices.ContainsFunc(selected, isKafkaKey) || usesDefaults && slices.ContainsFunc(all, isKafkaKey) {
		return selected, nil
	}
	for _, p := range selected[:min(len(selected), 100)] {
		if right := rules.Misspelled(p.Key); right != "" {
			return nil, fmt.Errorf("line %d: unknown key: did you mean %s? The input has no Kafka key and no logged configuration", p.Line, right)
		}
	}
	if o.Prefix != "" {
		return nil, fmt.Errorf("no key begins with %s followed by a Kafka key; correct --prefix", o.Prefix)
	}
	return nil, fmt.Errorf("the input has no Kafka key, so it was read as a log, but %w", errNoBlock)
}

// innerAssignment matches a further setting inside a value.
var innerAssignment = regexp.MustCompile(`(?:^|[\s\pZ,;:{(]|\\n)["']?([a-z][a-z.]*)(?:\s*=|["']:|: )`)

// hiddenSetting refuses a line that appears to set a Kafka key, but that a client reads differently.
func hiddenSetting(all []textfile.Property, prefix string) error {
	isKafkaKey := func(key string) bool {
		key, ok := strings.CutPrefix(key, prefix)
		return ok && pushconfig.KindsOf(kafkaName(key)) != 0
	}
	dropStray := func(r rune) rune {
		if r < ' ' || r > '~' || r == '"' || r == '\'' {
			return -1
		}
		return r
	}
	for _, p := range all {
		if key := strings.Map(dropStray, p.Key); key != p.Key && isKafkaKey(key) {
			return fmt.Errorf("line %d: the key %s contains a quote or a character such as a non-breaking space; remove that character", p.Line, key)
		}
		// JAAS options, passwords and the settings of plugins may contain anything.
		ofPlugin := strings.Contains(p.Key, ".") && !isKafkaKey(p.Key)
		isComment := strings.HasPrefix(p.Key, ";") || strings.HasPrefix(p.Key, "//")
		if ofPlugin || isComment || strings.Contains(p.Key, "sasl.") || strings.Contains(p.Key, "password") {
			continue
		}
		for _, m := range innerAssignment.FindAllStringSubmatch(p.Value, -1) {
			if isKafkaKey(m[1]) {
				return fmt.Errorf("line %d: a Kafka setting is inside the value of another key; put each setting on its own line, or %s", p.Line, useTheLog)
			}
		}
	}
	return nil
}

// prefixed is a key of Kafka in the file of a framework.
var prefixed = regexp.MustCompile(`^((?:.*\.)?(?:kafka|producer|consumer|admin)\.(?:properties\.|override\.)?)(.+)$`)

// otherKeys refuses the properties of a program that makes those of its clients from them.
func otherKeys(all []textfile.Property) (err error) {
	for _, p := range all {
		has := func(prefixes ...string) bool {
			return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(p.Key, prefix) })
		}
		switch m := prefixed.FindStringSubmatch(p.Key); {
		case has("spring.") && !has("spring.json.", "spring.deserializer."): // those are for serializers
			return errors.New("Spring properties are not supported; " + useTheLog)
		case has("quarkus.", "mp.messaging.", "micronaut."):
			return errors.New("framework properties are not supported; " + useTheLog)
		case has("offset.storage.", "config.storage."):
			return errors.New("this file configures a Connect worker; add --prefix producer. or --prefix consumer., or " + useTheLog)
		case has("connector.class"):
			return errors.New("this file configures a connector; add --prefix producer.override. or --prefix consumer.override., or " + useTheLog)
		case err == nil && m != nil && pushconfig.KindsOf(strings.ReplaceAll(m[2], "-", ".")) != 0:
			err = fmt.Errorf("line %d: %s has a prefix; add --prefix %s, or %s", p.Line, printable(p.Key), printable(m[1]), useTheLog)
		}
	}
	return err
}

// withPrefix returns the properties with a prefix, without it. Streams hands the others on too.
func withPrefix(all []textfile.Property, prefix string) (out []textfile.Property, err error) {
	if slices.ContainsFunc(all, func(p textfile.Property) bool { return p.Key == "application.id" }) {
		out = slices.DeleteFunc(slices.Clone(all), func(p textfile.Property) bool { return pushconfig.KindsOf(p.Key) == 0 })
	}
	for _, p := range all {
		key, ok := strings.CutPrefix(p.Key, prefix)
		if more, _, _ := strings.Cut(key, "."); ok && (more == "override" || more == "properties") {
			return nil, fmt.Errorf("line %d: %s has a longer prefix; use --prefix %s%s., or %s", p.Line, printable(p.Key), prefix, more, useTheLog)
		}
		if m := prefixed.FindStringSubmatch(p.Key); ok && m != nil && len(m[1]) > len(prefix) && pushconfig.KindsOf(kafkaName(m[2])) != 0 {
			return nil, fmt.Errorf("line %d: %s has a longer prefix; use --prefix %s, or %s", p.Line, printable(p.Key), printable(m[1]), useTheLog)
		}
		if p.Key = key; ok {
			out = append(out, p)
		}
	}
	return out, nil
}
