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

const useLogAdvice = "check the application's startup log: kubectl logs deploy/NAME | kcfg check -"

var (
	errNoBlock = errors.New("this log has no block such as 'ProducerConfig values:'; provide the log from application startup, with the logger org.apache.kafka at INFO (Quarkus: org.apache.kafka.clients and org.apache.kafka.common.config; librdkafka: debug=conf, which logs sasl.oauthbearer.client.secret before 2.11)")

	// logLine matches a line that looks like log output: it has a time, a log level, or a JSON log field.
	logLine = regexp.MustCompile(`(?m)^(?:[^#!=\n]*\s)?\[?(?:\d{4}[-/]\d\d[-/]\d\d[ T])?\d\d:\d\d:\d\d|^[^#!=:\n]*\b(?:INFO|WARN|ERROR|DEBUG)\]? +\S|^\{.*"(?:level|message|log)":`)
	// assignment matches the start of a typical line in a properties file.
	assignment   = regexp.MustCompile(`(?m)^\s*(?:[^\s=:]+\s*[=:]|[a-z.]+\s+\S+\s*$|[#!])`)
	otherFormats = []struct {
		name    string
		pattern *regexp.Regexp
	}{
		{"binary data", regexp.MustCompile(`\x00`)},
		{"JSON", regexp.MustCompile(`\A\s*(?:\{\s*["}]|\[\s*[{"\]])`)},
		{"XML", regexp.MustCompile(`\A\s*<`)},
		{"YAML", regexp.MustCompile(`(?m)^---\s*$|^(?:[\w"-]+|.*kafka.*):[ \t]*(?:#.*)?\n(?:\s*#.*\n|\s*\n)*[ \t-]+\S`)},
		{"a file with sections", regexp.MustCompile(`(?m)^\s*(?:\[[\w. -]+\]|[\w.-]+[ =:]*\{)\s*$`)},
		{"a list of environment variables", regexp.MustCompile(`(?m)^(?:export )?[A-Z_]*KAFKA_[A-Z_]+=`)},
	}
)

// rejectOtherFormats returns an error if text is in another format, such as YAML or a log. Java would parse
// such text as properties without complaint. Continued lines must already be joined.
func rejectOtherFormats(name, text string) error {
	ext := strings.ToLower(filepath.Ext(name))
	if ext == ".log" || ext != ".properties" && logLine.MatchString(text) {
		return errNoBlock
	}
	for _, f := range otherFormats {
		if f.pattern.MatchString(text) || f.name == "YAML" && (ext == ".yml" || ext == ".yaml") {
			return fmt.Errorf("this is %s, not a client properties file; %s", f.name, useLogAdvice)
		}
	}
	if !assignment.MatchString(text) {
		return errNoBlock
	}
	return nil
}

// misspelledKeyError returns an error if one of the first keys resembles a Kafka key. It is for an input without any Kafka
// key, so it does not print a key, which may be any text.
func misspelledKeyError(all []textfile.Property) error {
	for _, p := range all[:min(len(all), 100)] {
		if suggestion := rules.Misspelled(p.Key); suggestion != "" {
			return fmt.Errorf("line %d: unknown key: did you mean %s? The input has no Kafka key and no logged configuration", p.Line, suggestion)
		}
	}
	return nil
}

// innerAssignment matches a second setting inside a value.
var innerAssignment = regexp.MustCompile(`(?:^|[\s\pZ,;:{(]|\\n)["']?([a-z][a-z.]*)(?:\s*=|["']:|: )`)

// rejectHiddenSettings returns an error for a line that appears to set a Kafka key, but that the client would
// read differently.
func rejectHiddenSettings(all []textfile.Property, prefix string) error {
	isKafkaKey := func(key string) bool {
		key, ok := strings.CutPrefix(key, prefix)
		_, key = cutPrefix(key)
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
			return fmt.Errorf("line %d: the key %s contains a quote or a character such as a non-breaking space or a byte-order mark; remove that character", p.Line, key)
		}
		// JAAS options, passwords and the settings of plugins may contain anything.
		isPluginKey := strings.Contains(p.Key, ".") && !isKafkaKey(p.Key)
		isComment := strings.HasPrefix(p.Key, ";") || strings.HasPrefix(p.Key, "//")
		if isPluginKey || isComment || strings.Contains(p.Key, "sasl.") || strings.Contains(p.Key, "password") {
			continue
		}
		for _, m := range innerAssignment.FindAllStringSubmatch(p.Value, -1) {
			if isKafkaKey(m[1]) {
				return fmt.Errorf("line %d: a Kafka setting is inside the value of another key; put each setting on its own line, or %s", p.Line, useLogAdvice)
			}
		}
	}
	return nil
}

// rejectFrameworkKeys returns an error if the properties configure a framework that derives its
// clients' properties from the file.
func rejectFrameworkKeys(all []textfile.Property) error {
	for _, p := range all {
		hasPrefix := func(prefixes ...string) bool {
			return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(p.Key, prefix) })
		}
		switch {
		case hasPrefix("spring.") && !hasPrefix("spring.json.", "spring.deserializer."): // serializers read these two
			return errors.New("Spring properties are not supported; " + useLogAdvice)
		case hasPrefix("quarkus.", "mp.messaging.", "micronaut."):
			return errors.New("framework properties are not supported; " + useLogAdvice)
		}
	}
	return nil
}
