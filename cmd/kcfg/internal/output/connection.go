package output

import (
	"regexp"
	"slices"
	"strings"
)

// Connection holds the flags with which the running command has selected its cluster and topics, each quoted as by
// Flag. A suggested command repeats them, because it would otherwise act on another cluster.
//
// Messages need not know the flags. Errors, warnings and the lines of a Table pass through Complete.
type Connection []string

// subcommand matches the start of each command that can connect to a cluster.
const subcommand = `kcfg (?:acls|alter|apply|check|clients|confirm|describe|drift|export|history|restore|resume|serve|setup|show|status|suspend|undo)\b`

// shellQuoted matches what Shell writes for a word with special characters.
const shellQuoted = `'[^'\n]*'|\\'`

var (
	suggestion = regexp.MustCompile(`(?m)` + strings.Join([]string{
		`^ +(?P<line>` + subcommand + `.*)$`,
		`"(?P<quoted>` + subcommand + `(?:` + shellQuoted + `|[^"'\n])*)"`,
		`\b(?:[Rr]un|check|with) (?P<bare>` + subcommand + `(?: FILE| --topics-prefix [\w.-]+| --[a-z-]+)*)`,
		`\((?:[^()\n]|\([^()\n]*\))*\)`,
	}, "|"))
	quotedWords = regexp.MustCompile(shellQuoted)
)

// Complete adds the flags to each kcfg command that a message suggests. It finds a command
//   - in double quotes, as in: run "kcfg status --watch" to wait
//   - alone on an indented line
//   - after "run", "check" or "with", which is how the library's errors write it.
//
// It leaves text in parentheses alone, because messages quote an operator's reason in that way.
func (c Connection) Complete(message string) string {
	if len(c) == 0 || !strings.Contains(message, "kcfg ") {
		return message
	}
	var b strings.Builder
	copied := 0
	for _, match := range suggestion.FindAllStringSubmatchIndex(message, -1) {
		for group, form := range suggestion.SubexpNames() {
			start, end := match[2*group], match[2*group+1]
			if form == "" || start < 0 {
				continue
			}
			command := c.Command(message[start:end])
			if form == "bare" && command != message[start:end] { // show where the longer command ends
				command = `"` + command + `"`
			}
			b.WriteString(message[copied:start] + command)
			copied = end
		}
	}
	return b.String() + message[copied:]
}

// Command adds the flags that a kcfg command lacks. A command that only prints its help needs none.
func (c Connection) Command(command string) string {
	var given []string
	for word := range strings.FieldsSeq(quotedWords.ReplaceAllString(command, "VALUE")) {
		given = append(given, flagName(word))
	}
	if command == "" || slices.Contains(given, "--help") {
		return command
	}
	words := []string{command}
	for _, flag := range c {
		if !slices.Contains(given, flagName(flag)) {
			words = append(words, flag)
		}
	}
	return strings.Join(words, " ")
}

// flagName returns a flag without its value.
func flagName(flag string) string {
	if end := strings.IndexAny(flag, " ="); end >= 0 {
		return flag[:end]
	}
	return flag
}
