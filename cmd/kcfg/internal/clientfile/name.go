package clientfile

import (
	"regexp"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/sensitive"
)

const (
	withheldName = "(withheld)"
	uuidPattern  = `[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`
)

// The first group of each pattern is the application.id of Kafka Streams. Most clients of Streams have no key with that
// name as its value.
var (
	streamsClientID = regexp.MustCompile(`(?s)^(.+)-` + uuidPattern + `-(?:(?:StreamThread|StateUpdater)-\d+-.+|global-consumer|admin)$`)
	// Before Kafka 4, processing.guarantee=exactly_once appends a task ID such as 0_1 instead of the UUID.
	streamsTransactionalID = regexp.MustCompile(`(?s)^(.+)-(?:` + uuidPattern + `-\d+|\d+_\d+)$`)
)

// Name returns the client ID, unless it may contain a credential.
func (c *Client) Name() string {
	id := printableName(c.Values["client.id"])
	if c.isBuiltFromWithheldName(id) || c.passwords().In(id) {
		return withheldName
	}
	return id
}

// PrefixLabel returns a text that tells the client from others in the same properties file, or "" if it has no prefix.
func (c *Client) PrefixLabel() string {
	if c.Prefix == "" {
		return ""
	}
	return " (" + printableName(strings.TrimSuffix(c.Prefix, ".")) + ")"
}

// passwords returns the passwords among the client's values.
func (c *Client) passwords() sensitive.Passwords {
	entries := make([]sensitive.Entry, 0, len(c.Values))
	for key, value := range c.Values {
		entries = append(entries, sensitive.Entry{Key: key, Value: value, Type: sensitive.String})
	}
	return sensitive.FindPasswords(entries...)
}

// printableName withholds a name that is very long or may contain a credential. Every name from the input
// must pass through it before being printed.
func printableName(name string) string {
	if len(name) > maxPrefix || sensitive.CheckName(name) != sensitive.NotSensitive {
		return withheldName
	}
	return name
}

// prefixFlag returns the flag that selects a prefix from the input.
func prefixFlag(prefix string) string { return output.Flag("prefix", printableName(prefix)) }

// isBuiltFromWithheldName reports whether id is a default client ID that Java has built from a withheld name. The filter
// may not recognize that name once it has a prefix or a suffix. Names.java in the Java reporter has the same rules.
func (c *Client) isBuiltFromWithheldName(id string) bool {
	if hasWithheldApplicationID(streamsClientID, id) {
		return true
	}
	kind, rest, _ := strings.Cut(id, "-")
	if kind != "producer" && kind != "consumer" {
		return false
	}
	for _, key := range []string{"transactional.id", "group.id", "group.instance.id"} {
		if name := c.Values[key]; strings.Contains(id, name) && isWithheld(key, name) {
			return true
		}
	}
	return c.usesLibrary(java) && !c.showsSourceName && mayHaveWithheldName(kind, rest)
}

// mayHaveWithheldName reports whether a withheld name could have produced the text after "producer-" or "consumer-". It
// decides if the input is cut off or filtered, so that the client ID is the only trace of that name.
func mayHaveWithheldName(kind, text string) bool {
	if kind == "producer" {
		return isWithheld("transactional.id", text)
	}
	// Each hyphen costs a pass of the filter over the whole text. No ordinary ID comes near this limit.
	const maxBytesToCheck = 4096
	if strings.Count(text, "-")*len(text) > maxBytesToCheck {
		return true
	}
	for i := range len(text) { // the group ID is followed by a hyphen and the group instance ID or a number
		if text[i] == '-' && (isWithheld("group.id", text[:i]) || isWithheld("group.instance.id", text[i+1:])) {
			return true
		}
	}
	return false
}

// showsSourceName reports whether the block has the whole line of the name from which Java builds a default client ID.
func (b *block) showsSourceName() bool { return b.sourceKey != "" && b.lastKey > b.sourceKey }

func isWithheld(key, name string) bool {
	return sensitive.CheckString(key, name) != sensitive.NotSensitive ||
		key == "transactional.id" && hasWithheldApplicationID(streamsTransactionalID, name)
}

func hasWithheldApplicationID(pattern *regexp.Regexp, id string) bool {
	match := pattern.FindStringSubmatch(id)
	return len(match) > 1 && sensitive.CheckIdentity(match[1]) != sensitive.NotSensitive
}
