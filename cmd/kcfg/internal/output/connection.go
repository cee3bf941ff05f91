package output

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Connection holds the flags with which the running command has selected its cluster and topics, each quoted as by
// Flag. A suggested command repeats them, because it would otherwise act on another cluster.
//
// Only text that kcfg has written gets the flags: a format, an error or an Advice. Where an error or an Advice repeats
// the text of a client or an operator, it passes that text through Quote, which hides any command in it.
type Connection []string

// OnlyPrefix returns the Connection that selects the topics with a prefix, for text whose reader chooses the cluster.
func OnlyPrefix(prefix string) Connection {
	if prefix == "" {
		return nil
	}
	return Connection{Flag("topics-prefix", prefix)}
}

// Advice is text that kcfg has written, and that can suggest commands.
type Advice string

// Reason is a client's reason for the state of an override. It can suggest only the command for a KIP-848 group.
type Reason string

// subcommand matches the start of each command that can connect to a cluster.
const subcommand = `kcfg (?:acls|alter|apply|check|clients|confirm|describe|drift|export|history|restore|resume|serve|setup|show|status|suspend|undo)\b`

// The group of each pattern for a command is the command. None matches inside a Go string.
var (
	quotedCommand   = regexp.MustCompile(`(?m)(?:^|[ (])"(` + subcommand + `(?: [\w.=%-]+)*)"`)
	indentedCommand = regexp.MustCompile(`(?m)^ +(` + subcommand + `.*)$`)
	groupCommand    = regexp.MustCompile(` "(kcfg alter --group [\w.-]+ --set consumer\.[a-z.]+=\w+)"`)

	shellQuoted    = regexp.MustCompile(`'[^']*'|\\'`)
	connectionFlag = regexp.MustCompile(`^--(?:bootstrap-server|command-config|tls|sasl)\b`)
)

// Sprintf is like fmt.Sprintf, but completes the commands in the format, and in each argument that is an error, an
// Advice or a Reason. Every other argument stays as it is.
func (c Connection) Sprintf(format string, args ...any) string {
	args = slices.Clone(args)
	for i, arg := range args {
		switch arg := arg.(type) {
		case error:
			args[i] = c.Complete(arg.Error())
		case Advice:
			args[i] = c.Complete(string(arg))
		case Reason:
			args[i] = c.CompleteReason(string(arg))
		}
	}
	var escaped Connection // a file's name can contain a percent sign
	for _, flag := range c {
		escaped = append(escaped, strings.ReplaceAll(flag, "%", "%%"))
	}
	return fmt.Sprintf(escaped.Complete(format), args...)
}

// Complete adds the flags to the commands in a message that kcfg has written. Such a command is alone on an indented
// line, or has only plain words and is in double quotes, as in: run "kcfg status --watch" to wait.
func (c Connection) Complete(message string) string {
	if len(c) == 0 || !strings.Contains(message, "kcfg ") {
		return message
	}
	lines := strings.Split(message, "\n")
	for i, line := range lines {
		pattern := quotedCommand
		if indentedCommand.MatchString(line) { // its arguments can quote another command
			pattern = indentedCommand
		}
		lines[i] = c.completeEach(pattern, line)
	}
	return strings.Join(lines, "\n")
}

// CompleteReason adds the flags to the one command that a Reason can suggest.
func (c Connection) CompleteReason(reason string) string { return c.completeEach(groupCommand, reason) }

func (c Connection) completeEach(pattern *regexp.Regexp, text string) string {
	if len(c) == 0 || !strings.Contains(text, "kcfg ") {
		return text
	}
	var b strings.Builder
	copied := 0
	for _, match := range pattern.FindAllStringSubmatchIndex(text, -1) {
		start, end := match[2], match[3]
		b.WriteString(text[copied:start] + c.Command(text[start:end]))
		copied = end
	}
	return b.String() + text[copied:]
}

// Command adds the flags that a kcfg command lacks. A command with a connection flag gets none, because it may be for
// another cluster. Neither does a command that only prints its help.
func (c Connection) Command(command string) string {
	var given []string
	for word := range strings.FieldsSeq(shellQuoted.ReplaceAllString(command, "VALUE")) {
		given = append(given, flagName(word))
	}
	if command == "" || slices.Contains(given, "--help") || slices.ContainsFunc(given, connectionFlag.MatchString) {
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

// QuoteReason returns a Reason for use in an Advice. It quotes a reason that has any command but the one for a group.
func QuoteReason(reason string) string {
	if hasCommand(groupCommand.ReplaceAllString(reason, "")) {
		return strconv.Quote(reason)
	}
	return reason
}

// hasCommand reports whether Complete would find a command in text.
func hasCommand(text string) bool {
	return strings.Contains(text, "kcfg ") && (quotedCommand.MatchString(text) || indentedCommand.MatchString(text))
}
