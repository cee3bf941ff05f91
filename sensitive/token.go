package sensitive

import (
	"encoding/base64"
	"regexp"
	"strings"
)

const (
	hex   = "0123456789abcdef"
	upper = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	alnum = upper + "abcdefghijklmnopqrstuvwxyz"
	wordy = alnum + "-_"
)

// tokens are the forms of access keys and tokens: one of the prefixes at the start of a word,
// and at least so many characters of an alphabet. What client ids may begin with needs more.
// Tokens.java of the Java reporter has the same table.
var tokens = []struct {
	alphabet string
	least    int
	prefixes string
}{
	// AWS: access keys, and the other ids that look like them
	{upper, 16, "AKIA ASIA ABIA ACCA A3T AGPA AIDA AIPA ANPA ANVA APKA AROA ASCA"},
	{alnum, 40, "ABSK"},
	// other clouds: Alibaba, Tencent, Google, DigitalOcean, Confluent, Aiven
	{alnum, 12, "LTAI AKID"},
	{wordy, 20, "AIza ya29. GOCSPX- 1//0"},
	{alnum, 16, "dop_v1_ doo_v1_ dor_v1_"},
	{alnum + "+/", 40, "cflt"},
	{wordy, 16, "AVNS_"},
	// GitHub, GitLab, Atlassian
	{wordy, 16, "ghp_ gho_ ghu_ ghs_ ghr_ github_pat_ ATATT3 ATCTT3 ATBB"},
	{wordy, 16, "glpat- gldt- glrt- glrtr- glcbt- glptt- glft- glimt- glagent- glsoat- gloas- glffct- glwt- GR1348941"},
	// package registries: npm, PyPI, RubyGems, Docker Hub
	{alnum, 16, "npm_ pypi-AgE rubygems_ dckr_pat_ dckr_oat_"},
	// Slack, and webhooks whose URL is the credential
	{wordy, 10, "xoxa- xoxb- xoxc- xoxd- xoxe- xoxe. xoxo- xoxp- xoxr- xoxs- xapp-1-"},
	{wordy + "/", 16, "hooks.slack.com/services/ hooks.slack.com/workflows/ hooks.slack.com/triggers/"},
	{wordy + "/", 16, "discord.com/api/webhooks/ discordapp.com/api/webhooks/ webhook.office.com/webhookb2/"},
	// Stripe, Shopify, SendGrid, Twilio, Mailgun
	{wordy, 10, "sk_live_ sk_test_ rk_live_ rk_test_ whsec_"},
	{alnum, 16, "shpat_ shpca_ shppa_ shpss_"},
	{wordy, 20, "SG."},
	{hex, 32, "SK key-"},
	// HashiCorp: Vault, before 1.10 too, and Terraform
	{wordy, 20, "hvs. hvb. hvr. atlasv1."},
	{alnum, 24, "s."},
	// AI: Hugging Face, Replicate, Groq, xAI, Perplexity, OpenAI, Anthropic, OpenRouter, NVIDIA
	{alnum, 20, "hf_ api_org_ r8_ gsk_ xai- pplx- sk-"},
	{wordy, 24, "sk-proj- sk-svcacct- sk-admin- sk-ant- sk-or- nvapi-"},
	// Grafana, New Relic, Dynatrace, Sentry, Databricks, Postman, Linear, Figma, Notion
	{wordy, 16, "glc_ glsa_ NRAK- dt0c01. sntrys_ sntryu_ PMAK- lin_api_ figd_ ntn_"},
	{hex, 32, "dapi"},
	// PlanetScale, Supabase, Tailscale, age
	{wordy, 16, "pscale_ sbp_ tskey- AGE-SECRET-KEY-"},
	// in base64: JSON, such as a JSON web token; a PEM header; a certificate or key
	{wordy, 8, "eyJ"},
	{alnum, 0, "LS0tLS1CRUdJTi"},
	{alnum + "+/", 40, "MII"},
}

type token struct {
	prefix, alphabet string
	least            int
}

// byStart has the tokens by the first two bytes of their prefixes.
var byStart = func() map[string][]token {
	m := make(map[string][]token)
	for _, row := range tokens {
		for prefix := range strings.FieldsSeq(row.prefixes) {
			m[prefix[:2]] = append(m[prefix[:2]], token{prefix, row.alphabet, row.least})
		}
	}
	return m
}()

func hasToken(text string) bool {
	const shortest = 10 // no token is shorter
	for i := range max(0, len(text)-shortest) {
		if i > 0 && isAlnum(text[i-1]) {
			if startsWithEncodedJSON(text[i:]) {
				return true
			}
			continue
		}
		for _, t := range byStart[text[i:i+2]] {
			rest, found := strings.CutPrefix(text[i:], t.prefix)
			if !found {
				continue
			}
			body := leadingRun(rest, t.alphabet)
			if len(body) >= t.least && !isReadable(body) {
				return true
			}
		}
	}
	return false
}

// leadingRun returns the characters of an alphabet at the start of a text. It returns at most 128,
// so that a text full of prefixes is checked in linear time.
func leadingRun(text, alphabet string) string {
	text = text[:min(len(text), 128)]
	return text[:len(text)-len(strings.TrimLeft(text, alphabet))]
}

var jsonStart = regexp.MustCompile(`^\{"[ -~]+"\s*:`)

// startsWithEncodedJSON decodes the text, because names such as surveyJobConsumer contain eyJ too.
func startsWithEncodedJSON(text string) bool {
	if !strings.HasPrefix(text, "eyJ") {
		return false
	}
	encoded := leadingRun(text, wordy)
	decoded, err := base64.RawURLEncoding.DecodeString(encoded[:len(encoded)/4*4])
	return err == nil && jsonStart.Match(decoded)
}

var (
	// instanceSuffix is the UUID or pod suffix that is appended to the name of an application.
	instanceSuffix = regexp.MustCompile(`-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|-[0-9a-f]{8,10}-[0-9a-z]{5}\b`)
	// capitals is a name in upper case that is too long to be an AWS ID.
	capitals = regexp.MustCompile(`^[A-Z_-]{18,}[0-9]{0,2}$`)
	// wordSequence is words in camel, snake or kebab case, which may end in a short number.
	wordSequence    = regexp.MustCompile(`^(?:(?:[a-z]{2,})?(?:[A-Z][a-z]{2,})*(?:[vV]?[0-9]{1,4})?(?:[-_]|$))+$`)
	longWord        = regexp.MustCompile(`[a-z]{5}`)
	unpronounceable = regexp.MustCompile(`[b-df-hj-np-tv-xz]{6}|[aeiou]{5}|q[a-tv-z][a-z]|j[b-df-hj-np-rtv-z]|[b-df-hj-np-tv-z]x[a-z]`)
	vowel           = regexp.MustCompile(`(?i)[aeiouy]`)
)

// isReadable reports whether the text after a token prefix consists of words rather than random
// characters, as in SG.payments-consumer-group.
func isReadable(body string) bool {
	body = instanceSuffix.ReplaceAllString(body, "")
	if capitals.MatchString(body) {
		body = strings.ToLower(body)
	}
	if !wordSequence.MatchString(body) || !longWord.MatchString(body) || unpronounceable.MatchString(body) {
		return false
	}
	vowels := len(vowel.FindAllString(body, -1))
	return vowels*5 >= len(body)
}

func isAlnum(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }
