package sensitive

import (
	"slices"
	"strings"
)

// maxBytes is the length of the longest string that Kafka can write.
const maxBytes = 1<<15 - 1

// Check returns the reason to withhold an entry based on its key and type alone, or NotSensitive.
func Check(key string, t Type) Reason {
	if r := checkSegments(key); r != NotSensitive {
		return r
	}
	switch {
	case t == Unknown:
		return ReasonCustom
	case t < Boolean || t > List:
		return ReasonType
	case !isPlain(key):
		return ReasonCharacters
	case len(key) > maxBytes:
		return ReasonTooLong
	case hasSecretWord(key):
		return ReasonWord
	case (t == String || t == List) && hasSecretPlural(key): // a number or boolean cannot list secrets
		return ReasonWord
	}
	return NotSensitive
}

// checkSegments applies the rules of KIP-1324 for names.
func checkSegments(key string) Reason {
	for first := true; ; first = false {
		segment, rest, found := strings.Cut(key, ".")
		switch {
		case !found && !first && isOneOf(segment, "class", "classes"):
			return ReasonSuffix
		case !found:
			return NotSensitive
		case !isOneOf(segment, "sasl", "security", "ssl"):
		case first:
			return ReasonPrefix
		default:
			return ReasonInfix
		}
		key = rest
	}
}

func isOneOf(s string, words ...string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(s, w) })
}

// isPlain reports whether a key is printable ASCII without spaces. So no letter that only
// looks like another one gets past the rules for words.
func isPlain(key string) bool {
	for i := range len(key) {
		if key[i] <= ' ' || key[i] > '~' {
			return false
		}
	}
	return key != ""
}

var (
	// secretWords are in no ordinary word.
	secretWords = []string{
		"password", "passwd", "passphrase", "passcode", "pwd", "pswd", "secret", "credential", "creds", "jwt", "userinfo", "basicauth",
		"apikey", "accesskey", "accountkey", "authkey", "encryptionkey", "licensekey", "masterkey", "privatekey",
		"secretkey", "sharedkey", "signingkey", "storagekey", "subscriptionkey",
	}
	// wholeWords stand for secrets only as a word of their own.
	wholeWords = []string{"auth", "cred", "pin", "salt"}
	// secretEnds are at the end of words for secrets, and of these ordinary words.
	secretEnds    = []string{"token", "pass", "pw", "sas"}
	ordinaryWords = []string{
		"bypass", "compass", "trespass", "surpass", "overpass", "underpass", "kansas",
		"monkey", "turkey", "donkey", "hockey", "jockey", "whiskey", "lackey",
	}
)

func hasSecretWord(key string) bool {
	lower := strings.ToLower(key)
	return containsAny(lower, secretWords) || hasSecretSegment(lower) ||
		lower != key && hasSecretSegment(strings.ToLower(splitCamelCase(key)))
}

// hasSecretPlural finds the plural of a word for a secret, as in api.keys. It skips quantities and
// switches, such as max.tokens, tokens.per.second and partitioner.ignore.keys.
func hasSecretPlural(key string) bool {
	// Splitting camel case turns PINs into PI.Ns, so the key is also checked as written.
	for _, spelling := range []string{key, splitCamelCase(key)} {
		words := strings.FieldsFunc(strings.ToLower(spelling), isNoLetter)
		for i, word := range words {
			singular, isPlural := strings.CutSuffix(word, "s")
			if isPlural && hasSecretSegment(singular) && !isQuantity(words, i) {
				return true
			}
		}
	}
	return false
}

// isQuantity reports whether the plural words[i] is counted or ignored rather than listed.
func isQuantity(words []string, i int) bool {
	if i > 0 && isOneOf(words[i-1], "max", "min", "num", "ignore") {
		return true
	}
	after := strings.Join(words[i+1:], ".")
	return isOneOf(after, "count", "per.sec", "per.second", "per.minute", "per.hour", "per.day") ||
		isOneOf(words[i], "maxtokens", "maxkeys")
}

func isNoLetter(r rune) bool { return r < 'a' || r > 'z' }

// hasSecretSegment looks at each run of letters in a key.
func hasSecretSegment(key string) bool {
	before := ""
	for word := range strings.FieldsFuncSeq(key, isNoLetter) {
		if endsInSecret(word, "key") || slices.Contains(wholeWords, word) ||
			strings.HasSuffix(before, "user") && strings.HasPrefix(word, "info") {
			return true
		}
		before = word
	}
	return false
}

// endsInSecret reports whether a word ends in one of secretEnds or in more, and is not an
// ordinary word.
func endsInSecret(word string, more ...string) bool {
	return (hasAnySuffix(word, secretEnds) || hasAnySuffix(word, more)) && !hasAnySuffix(word, ordinaryWords)
}

// splitCamelCase writes dbPassword as db.Password, and DBPassword as DB.Password.
func splitCamelCase(key string) string {
	isUpper := func(i int) bool { return i < len(key) && key[i] >= 'A' && key[i] <= 'Z' }
	isLower := func(i int) bool { return i < len(key) && key[i] >= 'a' && key[i] <= 'z' }
	var b strings.Builder
	for i := range len(key) {
		if i > 0 && isUpper(i) && (isLower(i-1) || isLower(i+1)) {
			b.WriteByte('.')
		}
		b.WriteByte(key[i])
	}
	return b.String()
}

func containsAny(s string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(s, w) })
}

func hasAnySuffix(s string, words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.HasSuffix(s, w) })
}
