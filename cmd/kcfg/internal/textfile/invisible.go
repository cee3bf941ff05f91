package textfile

import (
	"cmp"
	"fmt"
	"sort"
	"strings"
	"unicode"
	"unicode/utf8"
)

// invisibleNames names the characters that are most often copied along from web pages, chats and documents.
var invisibleNames = map[rune]string{
	'\u00a0': "a no-break space",
	'\u00ad': "a soft hyphen",
	'\u2009': "a thin space",
	'\u200b': "a zero-width space",
	'\u202f': "a narrow no-break space",
	'\u3000': "an ideographic space",
	'\ufeff': "a byte-order mark",
}

func isInvisible(r rune) bool {
	return r != '\n' && r != '\t' && !unicode.IsPrint(r) || unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

// Invisible is a character that looks like a space or like nothing.
type Invisible struct {
	Line, Column int // from 1
	Char         rune
}

// String names the character and gives the next step.
func (c Invisible) String() string {
	return fmt.Sprintf("found %s (%U); delete it, or replace it with an ordinary space", cmp.Or(invisibleNames[c.Char], "an invisible character"), c.Char)
}

// BlameInvisible returns the first invisible character that contributes to err, which parse has returned for text.
// Such characters are valid in comments and strings, so it blames one only if a space in its place changes the result.
func BlameInvisible(text string, err error, parse func(string) error) (Invisible, bool) {
	var ends []int // the offset after each invisible character
	for i, r := range text {
		if isInvisible(r) {
			ends = append(ends, i+utf8.RuneLen(r))
		}
	}
	toSpace := func(r rune) rune {
		if isInvisible(r) {
			return ' '
		}
		return r
	}
	first := sort.Search(len(ends), func(i int) bool {
		other := parse(strings.Map(toSpace, text[:ends[i]]) + text[ends[i]:])
		return other == nil || other.Error() != err.Error()
	})
	if first == len(ends) {
		return Invisible{}, false
	}
	upTo := text[:ends[first]]
	char, _ := utf8.DecodeLastRuneInString(upTo)
	line := upTo[strings.LastIndexByte(upTo, '\n')+1:]
	return Invisible{Line: 1 + strings.Count(upTo, "\n"), Column: utf8.RuneCountInString(line), Char: char}, true
}
