package clientfile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// placeholder is what another program fills in.
var placeholder = regexp.MustCompile(`[$#]\{.*\}|\{\{.*\}\}|\$\(\w+\)|^\$[A-Z_]+$|^@[\w.-]+@$|^%\w+%$`)

// legacyCommitKeys are read only by Kafka's old Scala consumer or librdkafka's legacy consumer.
var legacyCommitKeys = []string{"auto.commit.enable", "topic.auto.commit.enable", "topic.enable.auto.commit"}

// readProperties adds the client of the properties.
func (f *File) readProperties(all []textfile.Property, o Options) error {
	c := newClient(o.Software, o.Kind)
	f.Clients = append(f.Clients, c)
	c.keyPrefix = o.Prefix
	if c.is(librdkafka) {
		if err := checkLibrdkafkaProperties(all, o.Rules); err != nil {
			return err
		}
	}
	for _, p := range all {
		key := p.Key
		spec, known := librdkafkaKeys()[key]
		switch name := kafkaName(key); {
		case slices.Contains(legacyCommitKeys, key):
			f.note(p.Line, "%s has no effect on group consumers; use enable.auto.commit", key)
		case c.is(librdkafka):
			key = name
			if spec.valueType == "integer" {
				p.Value = cmp.Or(decimal(p.Value), p.Value)
			}
		case name != key:
			f.note(p.Line, "%s is ignored by this library; use %s, or add --software librdkafka", key, name)
		case pushconfig.KindsOf(key) == 0 && !known && !o.Rules.Uses(key):
			if right := rules.Misspelled(key); right != "" {
				f.note(p.Line, "unknown key %s: did you mean %s?", key, right)
			}
		}
		c.Values[key], c.Lines[key] = p.Value, p.Line
	}
	if o.Prefix != "" && len(c.Values) == 0 {
		f.Notes = append(f.Notes, "no key begins with "+o.Prefix)
	}
	c.Kind = cmp.Or(c.Kind, kinds[strings.Split(o.Prefix, ".")[0]], rules.KindOf(c.Values))
	c.dropOtherKinds()
	if err := c.check(o.Rules); err != nil {
		return err
	}
	either := *c
	either.Kind = pushconfig.Producer | pushconfig.Consumer
	if c.Kind == 0 && !slices.Equal(c.Evaluate(o.Rules, time.Time{}).Verdicts, either.Evaluate(o.Rules, time.Time{}).Verdicts) {
		return errors.New("cannot infer the kind of client, which a rule depends on; add --kind producer or --kind consumer")
	}
	f.noteTimes(c)
	return c.settle()
}

// forRules returns the client with the given values in the form that rules evaluate.
func (c *Client) forRules(values map[string]string) *rules.Client {
	client := rules.FromProperties(values, c.Software, c.Kind)
	client.KeyPrefix = c.keyPrefix
	// The group ID can be a placeholder, and Connect and Streams generate it.
	_, known := c.Values["group.id"]
	if !known && (c.Lines["group.id"] > 0 || strings.HasPrefix(c.keyPrefix, "consumer.")) {
		client.AssumeGroup()
	}
	return client
}

// noteTimes names times that Java refuses together. It is no error, so that the rules about them are heard.
func (f *File) noteTimes(c *Client) {
	all := c.withDefaults()
	ms := func(key string) int { n, _ := strconv.Atoi(all[key]); return n }
	if line := c.Lines["delivery.timeout.ms"]; c.is(java) && line > 0 && ms("delivery.timeout.ms") < ms("linger.ms")+ms("request.timeout.ms") {
		f.note(line, "Java does not start with a delivery.timeout.ms below linger.ms + request.timeout.ms")
	}
	if line := max(c.Lines["heartbeat.interval.ms"], c.Lines["session.timeout.ms"]); c.is(java) && line > 0 && ms("heartbeat.interval.ms") >= ms("session.timeout.ms") {
		f.note(line, "Java does not start unless heartbeat.interval.ms is below session.timeout.ms")
	}
}

// dropOtherKinds leaves out the keys that the client does not read.
func (c *Client) dropOtherKinds() {
	for key := range c.Values {
		if of := pushconfig.KindsOf(key); c.Kind != 0 && of != 0 && !of.Overlaps(c.Kind) {
			delete(c.Values, key)
			delete(c.Lines, key)
		}
	}
}

// check names the values that the client refuses, and the placeholders that rules would judge.
func (c *Client) check(set *rules.Set) error {
	var errs []error
	for _, key := range slices.SortedFunc(maps.Keys(c.Lines), func(a, b string) int { return c.Lines[a] - c.Lines[b] }) {
		switch must := c.mustBe(key, c.Values[key]); {
		case !placeholder.MatchString(c.Values[key]):
			if must != "" {
				errs = append(errs, fmt.Errorf("line %d: %s: must be %s", c.Lines[key], key, must))
			}
		case set.Uses(key):
			errs = append(errs, fmt.Errorf("line %d: %s has a placeholder; substitute its value, or %s", c.Lines[key], key, useTheLog))
		case key != "transactional.id": // fixes depend on whether this key is set
			delete(c.Values, key)
		}
	}
	return errors.Join(errs...)
}

// settle does what clients do about keys that do not go together.
func (c *Client) settle() error {
	if c.is(librdkafka) {
		return c.librdkafkaConflicts()
	}
	const idempotence = "enable.idempotence"
	all := c.withDefaults()
	conflict := func(key, with string) error {
		return fmt.Errorf("line %d: the client does not start with this %s and %s", c.Lines[key], key, with)
	}
	for _, key := range classicKeys {
		if c.Lines[key] > 0 && strings.EqualFold(all["group.protocol"], "consumer") {
			return conflict(key, "group.protocol=consumer")
		}
	}
	weak := "" // a key that rules out idempotence
	if n, err := strconv.Atoi(c.Values["retries"]); err == nil && n == 0 {
		weak = "retries"
	}
	if n, err := strconv.Atoi(c.Values["acks"]); err == nil && n >= 0 {
		weak = "acks"
	}
	idempotent, _ := strconv.ParseBool(strings.ToLower(all[idempotence]))
	inFlight, _ := strconv.Atoi(c.Values["max.in.flight.requests.per.connection"])
	switch explicit := c.Lines[idempotence] > 0; {
	case c.Lines["transactional.id"] > 0 && (weak != "" || explicit && !idempotent):
		return conflict(cmp.Or(weak, idempotence), "a transactional.id")
	case weak != "" && idempotent && explicit:
		return conflict(weak, idempotence+"=true")
	case weak != "" && idempotent && inFlight <= 5: // Java 4 refuses more before it turns idempotence off
		c.Values[idempotence], c.Lines[idempotence] = "false", c.Lines[weak]
	}
	return nil
}
