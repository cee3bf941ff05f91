package clientfile

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	maxJSONDepth  = 64
	dockerMaxLine = 16 << 10 // Docker splits lines that are longer than this
)

// jsonScanner extracts messages and their sources from JSON log records. A record is an object at
// the top level or in an array, and may span lines. Unlike encoding/json, the scanner recovers from
// truncated records and from plain lines between records, and allocates nothing for other fields.
type jsonScanner struct {
	emit        func(source, message string, more bool)
	stack       []jsonFrame
	field       string // the most recent field name
	source      []byte
	otherValues []byte // the values of the record, except its message
	message     string
	pairName    string // the field name in the most recent pair; see jsonFrame.isPair
	more        bool   // Docker continues the message in the next record
}

// jsonFrame is an open object or array.
type jsonFrame struct {
	array        bool
	namesSource  bool // the object describes the source, like "host" in {"host": {"name": "a"}}
	isPair       bool // the object is one field of a record, like {"field": "host", "value": "a"}
	othersLength int  // the length of jsonScanner.otherValues when the frame was opened
	sourceLength int  // the length of jsonScanner.source when the frame was opened
}

// mayBeJSON reports whether a non-empty line may start or continue a JSON value.
func (s *jsonScanner) mayBeJSON(line string) bool {
	return len(s.stack) > 0 || line[0] == '{' || line[0] == '['
}

func (s *jsonScanner) inArray() bool { return len(s.stack) > 0 && s.stack[len(s.stack)-1].array }

// scan reads one line and reports whether it handled the line. If it returns false, text outside of JSON may
// matter to the recognizer, and the caller must unwrap the line in another way.
func (s *jsonScanner) scan(source, line string) bool {
	if len(s.stack) == 0 || line[0] == '{' && !s.inArray() {
		s.flush()
		s.source = append(s.source, source...)
	}
	lastStringEnd := 0 // the position at which the last JSON string ended
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '"' && len(s.stack) > 0:
			content, _ := cutString(line[i:])
			i = min(i+len(content)+1, len(line)-1)
			lastStringEnd = i
			if strings.HasPrefix(strings.TrimLeft(line[i+1:], " "), ":") {
				s.field = content
			} else {
				s.readValue(content)
			}
		case c == '[' && s.field == "MESSAGE":
			i += s.readByteArray(line[i:])
		case (c == '{' || c == '[') && len(s.stack) < maxJSONDepth:
			s.stack = append(s.stack, jsonFrame{array: c == '[', namesSource: isSourceField(s.field), othersLength: len(s.otherValues), sourceLength: len(s.source)})
		case (c == '}' || c == ']') && len(s.stack) > 0:
			s.closeFrame()
		case c == ' ' || c == ',' || c == ':':
		case isDigit(c) && len(s.stack) > 0:
			start := i
			for i+1 < len(line) && (isDigit(line[i+1]) || line[i+1] == '.') {
				i++
			}
			s.addOtherValue(line[start : i+1])
		case len(s.stack) == 0 || strings.IndexByte("0123456789\t+-.Etruefalsn", c) < 0:
			s.flush()
			return lastStringEnd > 0 && markerIndex(line[lastStringEnd:]) < 0
		}
	}
	return true
}

// readByteArray reads a message that journald wrote as an array of bytes, as it does for messages with
// control characters. It returns the position of the closing bracket.
func (s *jsonScanner) readByteArray(text string) int {
	s.field = ""
	array, _, _ := strings.Cut(text, "]")
	var message []byte
	for number := range strings.SplitSeq(array[1:], ",") {
		n, err := strconv.ParseUint(strings.TrimSpace(number), 10, 8)
		if err != nil {
			break
		}
		message = append(message, byte(n))
	}
	s.message = string(message)
	return len(array)
}

// addOtherValue records a value for the envelope, unless the value is a unique ID of the log record.
func (s *jsonScanner) addOtherValue(raw string) {
	switch s.field {
	case "__CURSOR", "@ptr", "_id", "insertId", "eventId":
		return
	}
	if len(s.otherValues)+len(raw) < maxEnvelope {
		s.otherValues = append(s.otherValues, raw...)
		s.otherValues = append(s.otherValues, ',', ' ')
	}
}

// readValue classifies a string value as the message, a part of the source, or another value.
func (s *jsonScanner) readValue(raw string) {
	frame := &s.stack[len(s.stack)-1]
	if s.field == "field" && len(s.otherValues) == frame.othersLength {
		s.pairName = raw
		return
	}
	if s.field == "value" && s.pairName != "" {
		frame.isPair = true
		s.field = s.pairName
	}
	s.pairName = ""
	isMessage := s.field == "log" && s.message == "" || markerIndex(raw) >= 0
	if !isMessage {
		s.addOtherValue(raw)
	}
	switch {
	case s.inArray():
		if isMessage {
			s.emit(string(s.source), unescape(raw), false)
		}
	case s.field == "log" && s.message == "":
		s.message = unescape(raw)
		s.more = len(s.message) == dockerMaxLine && !strings.HasSuffix(s.message, "\n")
	case isSourceField(s.field) || s.field == "name" && (frame.namesSource || handleKind(raw) != 0):
		if len(s.source)+len(raw) < maxPrefix {
			s.source = append(s.source, raw...)
			s.source = append(s.source, ' ')
		}
	case !isMessage:
	case s.message == "" || strings.EqualFold(s.field, "message") || s.field == "msg" || strings.Contains(raw, javaHeading):
		// Log shippers may keep several copies of a message in a record. Only one copy is emitted.
		s.message = unescape(raw)
	}
}

// isSourceField reports whether a field names the host, pod, container or service that wrote a record.
func isSourceField(name string) bool {
	switch name {
	case "host", "hostname", "host.name", "HOSTNAME", "_HOSTNAME", "_PID", "_SYSTEMD_UNIT", "SYSLOG_IDENTIFIER",
		"pod", "pod_name", "podName", "kubernetes.pod.name", "k8s.pod.name", "namespace", "namespace_name",
		"container", "container_name", "containerName", "container.name", "container_id", "CONTAINER_NAME",
		"service", "service.name", "service_name", "serviceName", "app", "app_name", "appName", "application",
		"logStream", "logStreamName", "@logStream", "logGroup", "stream", "instance":
		return true
	}
	return false
}

func (s *jsonScanner) closeFrame() {
	frame := s.stack[len(s.stack)-1]
	s.stack = s.stack[:len(s.stack)-1]
	if len(s.stack) == 0 || s.inArray() && !frame.isPair {
		s.endRecord()
		s.source = s.source[:frame.sourceLength]
		s.otherValues = s.otherValues[:frame.othersLength]
	}
}

func (s *jsonScanner) endRecord() {
	if s.message != "" {
		s.emit(string(s.source), s.message, s.more)
	}
	s.message = ""
	s.field = ""
	s.more = false
}

// flush ends the current value, even if it is incomplete.
func (s *jsonScanner) flush() {
	s.endRecord()
	s.stack = s.stack[:0]
	s.source = s.source[:0]
	s.otherValues = s.otherValues[:0]
}

// cutString returns the still escaped content of the quoted string at the start of text.
func cutString(text string) (content string, closed bool) {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case text[0]:
			return text[1:i], true
		}
	}
	return text[1:], false
}

// unescape decodes the content of a JSON string.
func unescape(raw string) string {
	if strings.IndexByte(raw, '\\') < 0 {
		return raw
	}
	text := make([]byte, 0, len(raw))
	for i := 0; i < len(raw); i++ {
		if raw[i] != '\\' || i+1 == len(raw) {
			text = append(text, raw[i])
			continue
		}
		if char, ok := codeUnit(raw[i:]); ok {
			i += 5
			if low, ok := codeUnit(raw[i+1:]); ok && utf16.DecodeRune(char, low) != utf8.RuneError {
				char = utf16.DecodeRune(char, low)
				i += 6
			}
			text = utf8.AppendRune(text, char)
			continue
		}
		i++
		c := raw[i]
		if j := strings.IndexByte("ntrbf", c); j >= 0 {
			c = "\n\t\r\b\f"[j]
		}
		text = append(text, c)
	}
	return string(text)
}

// codeUnit decodes \uXXXX at the start of text.
func codeUnit(text string) (rune, bool) {
	if len(text) < 6 || text[:2] != `\u` {
		return 0, false
	}
	n, err := strconv.ParseUint(text[2:6], 16, 16)
	return rune(n), err == nil
}
