package clientfile

import (
	"maps"
	"path"
	"slices"
	"strings"
)

const (
	maxWrappers = 6    // the number of layers that may be nested around one message
	maxPrefix   = 1024 // the number of bytes of a line prefix that identify a process
)

// unwrapper removes one layer of wrapping from lines and passes the content to the next layer.
// Every line has a source: the host, pod or container that its wrappers name. Sources are compared
// and never printed.
type unwrapper struct {
	emit        func(source, line string)
	inner       *unwrapper
	json        jsonScanner
	partial     map[string][]byte // by source: lines that a container runtime has split
	partialSize int

	before, after string // the text around the content, while the next layer reads the content
}

func newUnwrapper(emit func(source, line string), layers int) *unwrapper {
	u := &unwrapper{emit: emit, partial: make(map[string][]byte)}
	u.json.emit = u.joinParts
	if layers > 0 {
		u.inner = newUnwrapper(emit, layers-1)
	}
	return u
}

// markerIndex returns the position of text that the recognizer looks for, or -1.
func markerIndex(line string) int {
	if strings.IndexByte(line, ' ') < 0 {
		return strings.Index(line, librdkafkaThread) // the only marker without a space
	}
	for _, marker := range []string{javaHeading, librdkafkaThread, " =", ` \`, javaVersion, duplicateIDException, duplicateIDMessage} {
		if i := strings.Index(line, marker); i >= 0 {
			return i
		}
	}
	return -1
}

// lineEscapes are the ways in which loggers and syslog daemons keep a message on one line.
var lineEscapes = [][2]string{{`\r`, ""}, {`\n`, "\n"}, {`\t`, "\t"}, {"#015", ""}, {"#012", "\n"}, {"#011", "\t"}, {"\u2028", "\n"}}

// unwrapLine removes this layer's wrapping from a line. It drops lines that cannot matter to the recognizer.
func (u *unwrapper) unwrapLine(source, line string) {
	if line == grepSeparator || strings.HasPrefix(line, csvFieldEnd) {
		u.emit(source, line)
		return
	}
	if line == "" || len(line) < len("acks =") && !u.json.mayBeJSON(line) {
		return
	}
	if line[0] == '\t' && isPlain(line[1:]) { // the bulk of a Java block
		u.emit(source, line)
		return
	}
	line = stripColors(line)
	if u.inner == nil {
		u.emit(source, line)
		return
	}
	if line == "" || u.json.mayBeJSON(line) && u.json.scan(source, line) || u.unwrapCRI(source, line) {
		return
	}
	marker := markerIndex(line)
	if marker < 0 {
		return
	}
	if i := strings.Index(line[:marker], `{"`); i > 0 {
		// JSON that ends before the marker is only part of the prefix.
		u.before = line[:i]
		wrapped := u.json.scan(source+stablePrefix(line[:i]), line[i:])
		u.json.flush()
		u.before = ""
		if wrapped {
			return
		}
	}
	if i, content := findQuoted(line, marker); i >= 0 {
		u.before = line[:i]
		u.after = line[i+len(content)+2:]
		u.unwrapMessage(source+stablePrefix(line[:i]), unescape(content))
		u.before = ""
		u.after = ""
		return
	}
	if strings.IndexByte(line, '\\') >= 0 || strings.Contains(line, "#01") || strings.Contains(line, "\u2028") {
		for _, escape := range lineEscapes {
			line = strings.ReplaceAll(line, escape[0], escape[1])
		}
	}
	for part := range strings.SplitSeq(line, "\n") {
		u.emit(source, part)
	}
}

// isPlain reports whether text has no character that a wrapper uses.
func isPlain(text string) bool {
	for i := range len(text) {
		if c := text[i]; !isKeyByte(c) && c != ' ' && c != '=' {
			return false
		}
	}
	return true
}

// unwrapCRI unwraps the format of containerd and CRI-O: a time, a stream, F (full) or P (partial), and the
// content. It reports whether the line has that format.
func (u *unwrapper) unwrapCRI(source, line string) bool {
	const tagLength = len(" stdout F")
	i := strings.Index(line, " std")
	if i < 0 || len(line) < i+tagLength {
		return false
	}
	switch tag := line[i : i+tagLength]; tag {
	case " stdout F", " stdout P", " stderr F", " stderr P":
		content, hasSpace := strings.CutPrefix(line[i+tagLength:], " ")
		if hasSpace || content == "" {
			u.before = line[:i]
			u.joinParts(source+stablePrefix(line[:i+tagLength-1]), content, tag[tagLength-1] == 'P')
			u.before = ""
			return true
		}
	}
	return false
}

// joinParts collects the parts of a message and unwraps the message after the last part. To bound memory, it
// ends a message early once 1 MiB or the messages of maxOpenBlocks sources are waiting.
func (u *unwrapper) joinParts(source, text string, more bool) {
	before, found := u.partial[source]
	if more && u.partialSize < 1<<20 && len(u.partial) < maxOpenBlocks {
		u.partial[source] = append(before, text...)
		u.partialSize += len(text)
		return
	}
	if found {
		delete(u.partial, source)
		u.partialSize -= len(before)
		text = string(before) + text
	}
	u.unwrapMessage(source, text)
}

func (u *unwrapper) unwrapMessage(source, text string) {
	for line := range strings.SplitSeq(text, "\n") {
		u.inner.unwrapLine(source, strings.TrimSuffix(line, "\r"))
	}
}

// flush passes on the incomplete messages that remain at the end of a truncated input.
func (u *unwrapper) flush() {
	if u.inner == nil {
		return
	}
	u.json.flush()
	for _, source := range slices.Sorted(maps.Keys(u.partial)) {
		u.joinParts(source, "", false)
	}
	u.inner.flush()
}

// stripColors removes ANSI control sequences.
func stripColors(line string) string {
	if strings.IndexByte(line, '\x1b') < 0 {
		return line
	}
	plain := make([]byte, 0, len(line))
	for i := 0; i < len(line); i++ {
		if !strings.HasPrefix(line[i:], "\x1b[") {
			plain = append(plain, line[i])
			continue
		}
		i += 2
		for i < len(line) && line[i] < '@' { // a sequence ends with a byte from @ upward
			i++
		}
	}
	return string(plain)
}

// stablePrefix returns the words of a line prefix that are the same on every line of a process,
// each followed by a space. It drops times, counters and source files, but keeps IP addresses and syslog's PIDs.
func stablePrefix(prefix string) string {
	prefix = prefix[:min(len(prefix), maxPrefix)]
	return string(appendStableWords(make([]byte, 0, 128), withoutSourceFile(prefix)))
}

// withoutSourceFile removes the file of a position such as pkg/main.go:12. Other names before a number stay,
// because app.log:12 and host.example:80 tell processes apart.
func withoutSourceFile(prefix string) string {
	for i := 1; i < len(prefix)-1; i++ {
		if prefix[i] != ':' || isDigit(prefix[i-1]) || !isDigit(prefix[i+1]) {
			continue
		}
		before, name := cutKey(prefix[:i])
		switch path.Ext(name) {
		case ".c", ".cc", ".cpp", ".cs", ".go", ".java", ".js", ".kt", ".py", ".rb", ".rs", ".scala", ".ts":
			for strings.HasSuffix(before, "/") {
				before, _ = cutKey(before[:len(before)-1])
			}
			return before + prefix[i:]
		}
	}
	return prefix
}

func appendStableWords(words []byte, prefix string) []byte {
	for i := 0; i < len(prefix); i++ {
		start := i
		letters := 0
		for ; i < len(prefix) && (isKeyByte(prefix[i]) || prefix[i] == '/' || prefix[i] == '#'); i++ {
			if c := prefix[i]; c >= 'A' && c != 'T' && c != 'Z' { // T and Z occur in timestamps
				letters++
			}
		}
		word := prefix[start:i]
		if word == "" || letters == 2 && strings.HasSuffix(word, "ms") || isDuration(word) {
			continue
		}
		isPID := start > 1 && prefix[start-1] == '[' && prefix[start-2] >= 'a' && strings.HasPrefix(prefix[i:], "]")
		if letters > 0 || isPID || strings.Count(word, ".") == 3 {
			words = append(words, word...)
			words = append(words, ' ')
		}
	}
	return words
}

// isDuration reports whether a word is an elapsed time, such as 1.2s or 1m05s.
func isDuration(word string) bool {
	return isDigit(word[0]) && word[len(word)-1] == 's' && strings.Trim(word, "0123456789.hmuns") == ""
}

func isKeyByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c == '.' || isDigit(c) || c >= 'A' && c <= 'Z' || c == '-' || c == '_'
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// findQuoted finds the quoted string that contains the marker, as in logfmt, CSV and Node's console. It
// returns the position of the opening quote, or -1, and the content of the string.
func findQuoted(line string, marker int) (start int, content string) {
	for i := 0; i < marker; i++ {
		if line[i] != '"' && line[i] != '\'' || i > 0 && isKeyByte(line[i-1]) {
			continue
		}
		content, closed := cutString(line[i:])
		if !closed {
			break
		}
		if i+len(content) >= marker {
			return i, content
		}
		i += len(content) + 1
	}
	return -1, ""
}
