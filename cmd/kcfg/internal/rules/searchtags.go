package rules

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// searchTags has the lowercase words that stand for a condition in a search, but that are neither keys nor attributes.
type searchTags map[string]bool

func newSearchTags(ruleNames []string) searchTags {
	tags := searchTags{"stopped": true}
	for _, name := range ruleNames {
		if sampleValue(name) == nil && !slices.Contains(operatorWords, name) {
			tags[strings.ToLower(name)] = true
		}
	}
	return tags
}

func (t searchTags) has(word string) bool { return t[strings.ToLower(word)] }

// cutOuter returns the tags at the start and the end of an expression that no operator joins with it, as in
// `stopped acks == "1"`. It replaces them with spaces, so that errors keep their columns.
func (t searchTags) cutOuter(text string) (tags []string, expression string) {
	words := strings.Fields(text)
	blank := func(word string, at int) {
		tags = append(tags, strings.ToLower(word))
		text = text[:at] + strings.Repeat(" ", len([]rune(word))) + text[at+len(word):]
	}
	for ; len(words) > 1 && t.has(words[0]) && startsOperand(words[1]); words = words[1:] {
		blank(words[0], strings.Index(text, words[0]))
	}
	for n := len(words); n > 1 && t.has(words[n-1]) && endsOperand(words[n-2]); n-- {
		blank(words[n-1], strings.LastIndex(text, words[n-1]))
	}
	return tags, text
}

func startsOperand(word string) bool {
	return word == "not" || !slices.Contains(operatorWords, word) && !strings.ContainsAny(word[:1], "=<>&|") && !strings.HasPrefix(word, "!=")
}

func endsOperand(word string) bool {
	return !slices.Contains(operatorWords, strings.TrimLeft(word, "(")) && !strings.ContainsAny(word[len(word)-1:], "=<>&|!(")
}

// stringOrWord matches a quoted string, or else a word between operators.
var stringOrWord = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|` + "`[^`]*`|[^\\s()!&|\"'`]+")

// toIdentifiers replaces each tag in an expression with an identifier of the same length, because expr would read
// durable-writes as a subtraction. It also returns the tag of each identifier.
func (t searchTags) toIdentifiers(text string) (expression string, tags map[string]string) {
	tags = make(map[string]string)
	expression = stringOrWord.ReplaceAllStringFunc(text, func(word string) string {
		if !t.has(word) {
			return word
		}
		identifier := []rune(word)
		for i, r := range identifier {
			if !unicode.IsLetter(r) && (i == 0 || !unicode.IsDigit(r)) {
				identifier[i] = '_'
			}
		}
		tags[string(identifier)] = strings.ToLower(word)
		return string(identifier)
	})
	return expression, tags
}
