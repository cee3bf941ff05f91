package sensitive

import (
	"encoding/base64"
	"strings"

	"github.com/kcfg-go/kcfg/internal/lazyregexp"
)

const (
	hexDigits         = "0123456789abcdef"
	upperAlnum        = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	alnum             = upperAlnum + "abcdefghijklmnopqrstuvwxyz"
	base64URLAlphabet = alnum + "-_"
)

// A tokenFormat describes tokens that start a word with the prefix, followed by at least minLength characters from
// the alphabet.
type tokenFormat struct {
	alphabet  string
	minLength int
	prefix    string
}

// tokenFormats lists the formats of well-known access keys and tokens. A row can have several prefixes, separated by
// spaces. Prefixes that could also start an ordinary client ID have a higher minLength.
//
// Tokens.java in the Java reporter has the same table.
var tokenFormats = []tokenFormat{
	// AWS: access keys, and other IDs of the same format
	{upperAlnum, 16, "AKIA ASIA ABIA ACCA A3T AGPA AIDA AIPA ANPA ANVA APKA AROA ASCA"},
	{alnum, 40, "ABSK"},
	// other clouds: Alibaba, Tencent, Google, DigitalOcean, Confluent, Aiven
	{alnum, 12, "LTAI AKID"},
	{base64URLAlphabet, 20, "AIza ya29. GOCSPX- 1//0"},
	{alnum, 16, "dop_v1_ doo_v1_ dor_v1_"},
	{alnum + "+/", 40, "cflt"},
	{base64URLAlphabet, 16, "AVNS_"},
	// GitHub, GitLab, Atlassian
	{base64URLAlphabet, 16, "ghp_ gho_ ghu_ ghs_ ghr_ github_pat_ ATATT3 ATCTT3 ATBB"},
	{base64URLAlphabet, 16, "glpat- gldt- glrt- glrtr- glcbt- glptt- glft- glimt- glagent- glsoat- gloas- glffct- glwt- GR1348941"},
	// package registries: npm, PyPI, RubyGems, Docker Hub
	{alnum, 16, "npm_ pypi-AgE rubygems_ dckr_pat_ dckr_oat_"},
	// Slack, and webhooks whose URL is the credential
	{base64URLAlphabet, 10, "xoxa- xoxb- xoxc- xoxd- xoxe- xoxe. xoxo- xoxp- xoxr- xoxs- xapp-1-"},
	{base64URLAlphabet + "/", 16, "hooks.slack.com/services/ hooks.slack.com/workflows/ hooks.slack.com/triggers/"},
	{base64URLAlphabet + "/", 16, "discord.com/api/webhooks/ discordapp.com/api/webhooks/ webhook.office.com/webhookb2/"},
	// Stripe, Shopify, SendGrid, Twilio, Mailgun
	{base64URLAlphabet, 10, "sk_live_ sk_test_ rk_live_ rk_test_ whsec_"},
	{alnum, 16, "shpat_ shpca_ shppa_ shpss_"},
	{base64URLAlphabet, 20, "SG."},
	{hexDigits, 32, "SK key-"},
	// HashiCorp: Vault (including the format before 1.10) and Terraform
	{base64URLAlphabet, 20, "hvs. hvb. hvr. atlasv1."},
	{alnum, 24, "s."},
	// AI: Hugging Face, Replicate, Groq, xAI, Perplexity, OpenAI, Anthropic, OpenRouter, NVIDIA
	{alnum, 20, "hf_ api_org_ r8_ gsk_ xai- pplx- sk-"},
	{base64URLAlphabet, 24, "sk-proj- sk-svcacct- sk-admin- sk-ant- sk-or- nvapi-"},
	// Grafana, New Relic, Dynatrace, Sentry, Databricks, Postman, Linear, Figma, Notion
	{base64URLAlphabet, 16, "glc_ glsa_ NRAK- dt0c01. sntrys_ sntryu_ PMAK- lin_api_ figd_ ntn_"},
	{hexDigits, 32, "dapi"},
	// PlanetScale, Supabase, Tailscale, age
	{base64URLAlphabet, 16, "pscale_ sbp_ tskey- AGE-SECRET-KEY-"},
	// base64-encoded JSON (such as a JSON Web Token), PEM headers, and certificates or keys
	{base64URLAlphabet, 8, "eyJ"},
	{alnum, 0, "LS0tLS1CRUdJTi"},
	{alnum + "+/", 40, "MII"},
}

// formatsByFirstBytes has a format for each single prefix, indexed by the first two bytes of the prefix.
var formatsByFirstBytes = func() map[string][]tokenFormat {
	m := make(map[string][]tokenFormat)
	for _, row := range tokenFormats {
		for prefix := range strings.FieldsSeq(row.prefix) {
			m[prefix[:2]] = append(m[prefix[:2]], tokenFormat{row.alphabet, row.minLength, prefix})
		}
	}
	return m
}()

// hasToken reports whether text contains a token in one of tokenFormats, or base64-encoded JSON inside a
// word.
func hasToken(text string) bool {
	const minTokenLength = 10
	for i := range max(0, len(text)-minTokenLength) {
		if i > 0 && isAlnum(text[i-1]) {
			if startsWithEncodedJSON(text[i:]) {
				return true
			}
			continue
		}
		for _, format := range formatsByFirstBytes[text[i:i+2]] {
			rest, found := strings.CutPrefix(text[i:], format.prefix)
			if !found {
				continue
			}
			body := leadingRun(rest, format.alphabet)
			if len(body) >= format.minLength && !isReadable(body) {
				return true
			}
		}
	}
	return false
}

// leadingRun returns the longest prefix of text that consists of characters from alphabet. The result is
// limited to 128 bytes, so that a string full of token prefixes is checked in linear time.
func leadingRun(text, alphabet string) string {
	text = text[:min(len(text), 128)]
	return text[:len(text)-len(strings.TrimLeft(text, alphabet))]
}

// jsonStart matches the opening brace and the first field name of a JSON object.
var jsonStart = lazyregexp.New(`^\{"[ -~]+"\s*:`)

// startsWithEncodedJSON reports whether text starts with a base64-encoded JSON object. It decodes the
// text, because ordinary names such as surveyJobConsumer also contain eyJ.
func startsWithEncodedJSON(text string) bool {
	if !strings.HasPrefix(text, "eyJ") {
		return false
	}
	encoded := leadingRun(text, base64URLAlphabet)
	// The run may be cut off, so decode only whole groups of four characters.
	decoded, err := base64.RawURLEncoding.DecodeString(encoded[:len(encoded)/4*4])
	return err == nil && jsonStart.Match(decoded)
}

var (
	// instanceSuffix matches the UUID or pod suffix that is appended to the name of an application.
	instanceSuffix = lazyregexp.New(`-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|-[0-9a-f]{8,10}-[0-9a-z]{5}\b`)
	// upperCaseName matches an uppercase name that is too long to be an AWS ID.
	upperCaseName = lazyregexp.New(`^[A-Z_-]{18,}[0-9]{0,2}$`)
	// wordSequence matches words in camel, snake or kebab case, which may end in a short number.
	wordSequence    = lazyregexp.New(`^(?:(?:[a-z]{2,})?(?:[A-Z][a-z]{2,})*(?:[vV]?[0-9]{1,4})?(?:[-_]|$))+$`)
	longWord        = lazyregexp.New(`[a-z]{5}`)
	unpronounceable = lazyregexp.New(`[b-df-hj-np-tv-xz]{6}|[aeiou]{5}|q[a-tv-z][a-z]|j[b-df-hj-np-rtv-z]|[b-df-hj-np-tv-z]x[a-z]`)
	vowel           = lazyregexp.New(`(?i)[aeiouy]`)
)

// isReadable reports whether the text after a token prefix consists of words rather than random
// characters, as in SG.payments-consumer-group.
func isReadable(body string) bool {
	body = instanceSuffix.ReplaceAllString(body, "")
	if upperCaseName.MatchString(body) {
		body = strings.ToLower(body)
	}
	if !wordSequence.MatchString(body) || !longWord.MatchString(body) || unpronounceable.MatchString(body) {
		return false
	}
	vowels := len(vowel.FindAllString(body, -1))
	return vowels*5 >= len(body) // at least a fifth of the characters are vowels
}

// isAlnum reports whether c is an ASCII letter or digit. c|0x20 converts a letter to lowercase.
func isAlnum(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }

var (
	// pemHeader matches the first line of a PEM block.
	pemHeader = lazyregexp.New(`----[- \t]*(?i:begin)`)
	// azureClientSecret matches a client secret, whose marker is not at its start.
	azureClientSecret = lazyregexp.New(`[0-9]Q~[\w.~-]{30}`)
	// base64Key matches a base64-encoded key of 32 or 64 bytes, as Azure uses.
	base64Key = lazyregexp.New(`(?:^|[^\w+/-])(?:[\w+/-]{43}|[\w+/-]{86}=)=(?:[^\w=]|$)`)
)

// hasKeyMaterial reports whether text contains a key or certificate that no prefix in tokenFormats identifies.
func hasKeyMaterial(text string) bool {
	return matchesAny(text, pemHeader, azureClientSecret, base64Key)
}
