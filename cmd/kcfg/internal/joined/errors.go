package joined

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// rewordedError has the cause of an error, and therefore its exit status, but another message.
type rewordedError struct {
	text  string
	cause error
}

func (e *rewordedError) Error() string { return e.text }
func (e *rewordedError) Unwrap() error { return e.cause }

var quotedString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// AddHint adds the Hint to an error about the value of key. It returns err itself if that is nil, or if the value has
// taken in no setting.
func AddHint(err error, key, value string) error {
	if err == nil || !HasSetting(value) {
		return err
	}
	return fmt.Errorf("%w; the value of %s %s", err, key, Hint)
}

// Explain is like AddHint, but also cuts the strings that the error quotes as Go does. For an error that quotes someone
// else's whole message, use Redact and AddHint instead, because that message can name a key in its cause.
func Explain(err error, key, value string) error {
	if err == nil || !HasSetting(value) {
		return err
	}
	text := quotedString.ReplaceAllStringFunc(err.Error(), func(quoted string) string {
		unquoted, _ := strconv.Unquote(quoted)
		if own, rest := Cut(unquoted); rest != "" {
			return strconv.Quote(own) + "..."
		}
		return quoted
	})
	return AddHint(&rewordedError{text, err}, key, value)
}

var (
	field    = regexp.MustCompile(`\S+`)
	word     = regexp.MustCompile(`[\pL\pN]+(?:[._-][\pL\pN]+)*`)
	ellipses = regexp.MustCompile(`\.\.\.(?:[":]*\s+\W*\.\.\.)+`)
)

// minPartLen is the length from which a word counts even if it is truncated, or glued to another. Shorter words occur in
// too many unrelated ones.
const minPartLen = 4

// Redact removes the settings that a value has taken in from an error of a library or a broker. Such an error may repeat
// only a fragment, such as the host of a URL or one element of a list, and may escape it or change its case. So Redact
// looks for single words, and cuts from each to the next white space. It keeps the words of the value's own part and of
// harmless. It returns err itself if that is nil, or if the value has taken in no setting.
func Redact(err error, value string, harmless ...string) error {
	if err == nil {
		return nil
	}
	own, rest := Cut(value)
	if rest == "" {
		return err
	}
	kept := wordsOf(own + " " + strings.Join(harmless, " "))
	hidden := slices.DeleteFunc(wordsOf(rest+" "+strconv.QuoteToASCII(rest)), func(w string) bool { return slices.Contains(kept, w) })
	// A truncated key reveals no secret, and an ordinary word such as "connect" would pass for one.
	values := slices.DeleteFunc(slices.Clone(hidden), func(w string) bool {
		glued, key := cutKnownKey(w)
		return glued == "" || key == "" && strings.Contains(w, ".") && strings.Contains(strings.ToLower(rest), w+"=")
	})
	text := field.ReplaceAllStringFunc(cutSymbols(err.Error(), rest), func(f string) string {
		for i, span := range word.FindAllStringIndex(f, -1) {
			w := strings.ToLower(f[span[0]:span[1]])
			glued, found := cutBeforeAny(w, hidden, values)
			if !found || slices.Contains(kept, w) {
				continue
			}
			start := f[:span[0]] + glued
			if i == 0 && glued == "" { // a password can begin with symbols
				start = f[:len(f)-len(strings.TrimLeft(f, `"`))]
			}
			return start + "..." + f[len(strings.TrimRight(f, `":`)):]
		}
		return f
	})
	return &rewordedError{ellipses.ReplaceAllString(text, "..."), err}
}

// cutSymbols removes the fields of rest that contain no word, as a password can.
func cutSymbols(text, rest string) string {
	for f := range strings.FieldsSeq(rest) {
		if len(f) >= minPartLen && !word.MatchString(f) {
			quoted := strconv.QuoteToASCII(f)
			text = strings.NewReplacer(f, "...", quoted[1:len(quoted)-1], "...").Replace(text)
		}
	}
	return text
}

func wordsOf(text string) []string { return word.FindAllString(strings.ToLower(text), -1) }

// cutBeforeAny reports whether w repeats a hidden word or the start of a value, and returns the text that
// is glued before it.
func cutBeforeAny(w string, hidden, values []string) (glued string, found bool) {
	isStartOf := func(value string) bool { return len(w) >= minPartLen && strings.HasPrefix(value, w) }
	if slices.Contains(hidden, w) || slices.ContainsFunc(values, isStartOf) {
		return "", true
	}
	end := len(w)
	for _, h := range hidden {
		if i := strings.Index(w, h); i >= 0 && len(h) >= minPartLen {
			end = min(end, i)
		}
	}
	return w[:end], end < len(w)
}
