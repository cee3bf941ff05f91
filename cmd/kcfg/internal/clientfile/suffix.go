package clientfile

import "strings"

// suffix is the text that follows the heading of a block, and therefore each of its values.
type suffix struct {
	text    string // appended by the logger
	columns string // the trailing CSV columns, starting with the delimiter
}

func startsColumn(text string) bool { return text != "" && (text[0] == ',' || text[0] == ';') }

// columns returns the CSV columns after the line that is being emitted, if that line was quoted.
func (u *unwrapper) columns() string {
	for layer := u; layer != nil; layer = layer.inner {
		if startsColumn(layer.after) {
			return layer.after
		}
	}
	return ""
}

func newSuffix(afterHeading, columns string) suffix {
	text, _, _ := strings.Cut(afterHeading, "\t")
	text = strings.TrimSpace(text)
	if startsColumn(text) {
		columns = text
		text = ""
	}
	return suffix{strings.Clone(text[:min(len(text), maxPrefix)]), strings.Clone(columns[:min(len(columns), maxPrefix)])}
}

// trim removes the suffix from the text after the equals sign of an entry.
func (s suffix) trim(value string, quoted bool) string {
	value, _, _ = strings.Cut(value, "\t")
	value = strings.TrimRight(value, " ")
	if s.columns != "" && !quoted {
		var found bool
		value, found = strings.CutSuffix(value, s.columns)
		if !found {
			value, _, _ = strings.Cut(value, s.columns[:1])
		}
	}
	if trimmed, found := strings.CutSuffix(value, s.text); found {
		return trimmed
	}
	return s.trimVarying(value)
}

// trimVarying removes a suffix that differs from line to line, for example because it contains a time.
func (s suffix) trimVarying(value string) string {
	end := len(value)
	for range strings.FieldsSeq(s.text) {
		end = strings.LastIndexByte(strings.TrimRight(value[:end], " "), ' ') + 1
	}
	if end > 1 && (value[end] == s.text[0] || isDigit(value[end]) && isDigit(s.text[0])) {
		return value[:end]
	}
	// The number of words differs too. Only the first word or list is certainly part of the value.
	for i := 1; i < len(value); i++ {
		endsWord := value[i] == ' ' && value[i-1] != ','
		startsSuffix := i > 1 && value[i] == s.text[0] && !isKeyByte(value[i])
		if endsWord || startsSuffix {
			return value[:i]
		}
	}
	return value
}
