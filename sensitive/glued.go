package sensitive

import (
	"slices"
	"strings"
)

// A gluedWord is a word of the rules for keys, as it is found inside a longer run of letters. Many of these words occur
// by accident, as ssl does in accesslog and pin in pinot. On a side where that is likely, one of neighbors must adjoin
// the word.
type gluedWord struct {
	word                string
	anyBefore, anyAfter bool
}

// Keys.java in the Java reporter has the same words.
var (
	// gluedWords has each word before those that it starts with.
	gluedWords = []gluedWord{
		{"authorization", true, true}, {"auth", true, true}, {"cookie", true, true}, {"keytab", true, true}, {"key", true, true},
		{"mnemonic", true, true}, {"pepper", true, true}, {"sasl", true, true}, {"security", true, true},
		{"signature", true, true}, {"token", true, true},
		{"bearer", false, true}, {"hmac", false, true}, {"otp", false, true}, {"psk", false, true}, {"salt", false, true}, {"totp", false, true},
		{"pass", true, false}, {"psw", true, false}, {"pw", true, false}, {"sas", true, false}, {"sig", true, false},
		{"cred", false, false}, {"pin", false, false}, {"ssl", false, false},
	}
	// neighbors are words that are common in keys.
	neighbors = strings.Fields(`access account admin alg api app auth aws azure backup base basic blob broker bytes ca cache card cert
		cipher client cluster code config consumer content cookie crypto current data database db default device digest
		enable encrypt endpoint engine env file hash header hex host http id jaas kafka key ldap list location login mail master
		material mode mongo mqtt mysql name new number old param password path pem phrase policy postgres primary private prod producer protocol
		provider proxy raw redis registry request root scheme secondary secret seed server service session sha shared sign sim smtp
		source store str text tls token trust type uri url use val vault verify version webhook wifi user`)
	// unsplitWords contain one of gluedWords, but are one word, or the start of one.
	unsplitWords = slices.Concat(ordinaryWords, strings.Fields(`authed authentic author oauth oauthbearer cookiecutter cybersecurity
		insecurity keyboard keycap keycloak keydb keydown keyed keyframe keyhole keying keyless keynote keypad keypress keyspace keystone
		keystore keystroke keyword mickey peppered peppermint pepperoni saltation salted salting saltlake saltstack saltwater sassign
		tokenisa tokenise tokenisi tokeniz tokenless tokenomic tokensper`))
)

// gluedWordsByFirstLetter indexes gluedWords, because readers check the custom keys of every report.
var gluedWordsByFirstLetter = func() (index [26][]gluedWord) {
	for _, g := range gluedWords {
		index[g.word[0]-'a'] = append(index[g.word[0]-'a'], g)
	}
	return index
}()

// splitGluedWords returns the key in lower case, with dots around each of gluedWords. Libraries such as Viper turn
// redis.authString into redis.authstring, which becomes redis.auth.string.
func splitGluedWords(key string) string {
	key = strings.ToLower(key)
	var split strings.Builder
	copied := 0
	for i := 0; i < len(key); i++ {
		end := gluedWordEnd(key, i)
		if end == i {
			continue
		}
		split.WriteString(key[copied:i])
		if i > copied && isLetterAt(key, i-1) {
			split.WriteByte('.')
		}
		split.WriteString(key[i:end])
		if isLetterAt(key, end) {
			split.WriteByte('.')
		}
		copied, i = end, end-1
	}
	return split.String() + key[copied:]
}

// gluedWordEnd returns the end of the word or its plural that starts at key[start], or start if there is none.
func gluedWordEnd(key string, start int) int {
	if !isLetterAt(key, start) {
		return start
	}
	startsWithNeighbor := func(s string) bool {
		return slices.ContainsFunc(neighbors, func(w string) bool { return strings.HasPrefix(s, w) })
	}
	for _, g := range gluedWordsByFirstLetter[key[start]-'a'] {
		if !strings.HasPrefix(key[start:], g.word) {
			continue
		}
		end := start + len(g.word)
		if isInUnsplitWord(key, start, end) || !g.anyBefore && isLetterAt(key, start-1) && !hasAnySuffix(key[:start], neighbors) {
			continue
		}
		if strings.HasPrefix(key[end:], "s") && !startsWithNeighbor(key[end:]) {
			end++
		}
		// One letter is not a word: authz and salty stay whole.
		if !isLetterAt(key, end) || g.anyAfter && isLetterAt(key, end+1) || startsWithNeighbor(key[end:]) {
			return end
		}
	}
	return start
}

// isInUnsplitWord reports whether key[start:end] is a part of one of unsplitWords.
func isInUnsplitWord(key string, start, end int) bool {
	return slices.ContainsFunc(unsplitWords, func(w string) bool {
		return len(w) > end-start && strings.Contains(key[max(0, end-len(w)):min(len(key), start+len(w))], w)
	})
}

func isLetterAt(lower string, i int) bool {
	return i >= 0 && i < len(lower) && !isNotLowercase(rune(lower[i]))
}
