package clientfile

import (
	"cmp"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestSkippedAcksFailWithAPrefixThatChecksThem(t *testing.T) {
	advice := regexp.MustCompile(`check it with --prefix (\S+);`)
	for _, tt := range []struct{ software, prefix, text, want string }{
		{text: "app.kafka.bootstrap.servers=h:9092\napp.kafka.streams.acks=1", want: "app.kafka.streams."},
		{text: "app.kafka.acks=all\napp.kafka.audit.acks=1", prefix: "app.", want: "app.kafka.audit."},
		{text: "acks=all\nbilling.acks=1", want: "billing."},
		{text: "billing.acks=1", want: "billing."},
		{text: "app.billing.acks=1", prefix: "app.", want: "app.billing."},
		{text: "debug=true\nname=shop\nbilling.acks=1", software: librdkafka, want: "billing."},
		{text: "application.id=a\naudit.acks=1", want: "audit."},
		{text: "offset.storage.topic=a\nreporter.acks=1", want: "reporter."},
		{text: "acks=all\nbilling.request.required.acks=1", software: librdkafka, want: "billing."},
	} {
		o := Options{Software: cmp.Or(tt.software, java), Prefix: tt.prefix, Rules: builtInRules(t)}
		var failure string
		if f, err := Read(strings.NewReader(tt.text), o); err != nil {
			failure = err.Error()
		} else {
			failure = strings.Join(f.Mistakes, "\n")
		}
		match := advice.FindStringSubmatch(failure)
		require.NotNil(t, match, "%v: %s", tt, failure)
		assert.Equal(t, tt.want, match[1])
		o.Prefix = match[1]
		assert.Regexp(t, "^durable-writes", describeResult(tt.text, o), tt)
	}
}

func TestOtherSkippedKeysOfErrorRulesGetANote(t *testing.T) {
	const text = "acks=all\nhttp.max.retries=3\nmail.delivery.timeout.ms=5\nmail.linger.ms=0\nmail.packs=1"
	f, err := Read(strings.NewReader(text), Options{Software: java, Rules: builtInRules(t)})
	require.NoError(t, err)
	assert.Empty(t, f.Mistakes)
	assert.Regexp(t, `^line 2: http.max.retries is not checked.*\nline 3: .*--prefix mail\.;.*$`, strings.Join(f.Notes, "\n"))
}

func TestAKeyThatTheUserLeavesOutIsNotReported(t *testing.T) {
	for text, o := range map[string]Options{
		"acks=all\namqp.acks=1":            {OwnKeys: "amqp.acks"},
		"group.id=a\nbilling.acks=1":       {Kind: pushconfig.Consumer},
		"group.id=a\nproducer.acks=1":      {Kind: pushconfig.Consumer},
		"billing.acks=all\norders.acks=1":  {Prefix: "billing."},
		"application.id=a\nconsumer.acks=": {},
	} {
		o.Rules = builtInRules(t)
		assert.Empty(t, describeResult(text, o), text)
	}
}

func TestThePrefixOfASkippedKeyIsQuotedForAShell(t *testing.T) {
	assert.Contains(t, describeResult("acks=all\neast->west.syncs.acks=1", Options{Rules: builtInRules(t)}), "--prefix 'east->west.syncs.';")
}

func TestASkippedKeyWithACredentialIsNotPrinted(t *testing.T) {
	got := describeResult("acks=all\nalice\\:hunter2@db.acks=1", Options{Rules: builtInRules(t)})
	assert.Contains(t, got, "line 2: (withheld) is not checked")
	assert.NotContains(t, got, "hunter2")
}
