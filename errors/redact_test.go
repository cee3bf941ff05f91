package errors_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// redactedMessage returns a broker's message as it appears in the error from FromCode.
func redactedMessage(t require.TestingT, message string, values ...string) string {
	_, text, found := strings.Cut(cfgerrors.FromCode(40, message, values...).Error(), "the broker says ")
	require.True(t, found)
	text, err := strconv.Unquote(text)
	require.NoError(t, err)
	return text
}

func TestValuesThatWereSentAreRedacted(t *testing.T) {
	pad := func(n int) string { return strings.Repeat("x", n) }
	for _, tt := range []struct {
		name, message string
		values        []string
		want          string
	}{
		{"no values", "value 1 is bad", nil, "value 1 is bad"},
		{"blank values", "value  is bad", []string{"", "  "}, "value  is bad"},
		{"between and inside words", "value hunter2 or xhunter2x", []string{"hunter2"}, "value [redacted] or x[redacted]x"},
		{"twice in a row", "hunter2hunter2!", []string{"hunter2"}, "[redacted]!"},
		{"overlapping itself", "xababababx", []string{"ababab"}, "x[redacted]x"},
		{"overlapping another", "xabcdefghx", []string{"efgh", "abcdef"}, "x[redacted]x"},
		{"spaces that Kafka trims", "value a, b is bad", []string{" a, b\n"}, "value [redacted] is bad"},

		{"short, alone", `acks=all, acks_all "all" 1 (all)`, []string{"all", "1"}, `acks=[redacted], acks_[redacted] "[redacted]" [redacted] ([redacted])`},
		{"short, inside words and numbers", "shall, allow and tall: 10 01", []string{"all", "1"}, "shall, allow and tall: 10 01"},
		{"short, next to any letter or digit", "a1 z1 A1 Z1 19", []string{"1"}, "a1 z1 A1 Z1 19"},
		{"short, at both ends", "all is not 1", []string{"all", "1"}, "[redacted] is not [redacted]"},
		{"short, inside a word that we cut", pad(253) + "allow", []string{"all"}, pad(253) + "all..."},

		{"quoted by Go", `bad: "a\"b\\c\nd"`, []string{"a\"b\\c\nd"}, `bad: "[redacted]"`},
		{"escaped by JSON", `{"v":"a\u003cb\u0001\tc"}`, []string{"a<b\x01\tc"}, `{"v":"[redacted]"}`},
		{"escaped to ASCII", `bad: caf\u00e9 here`, []string{"caf\u00e9"}, `bad: [redacted] here`},

		{"cut by the broker", "bad: 0123456789ab", []string{"0123456789abcdef"}, "bad: [redacted]"},
		{"cut by the broker to three bytes", "bad: 012", []string{"0123456789abcdef"}, "bad: 012"},
		{"cut by the broker in an escape", `bad: secret\u00`, []string{"secret\u00e9-and-more"}, `bad: [redacted]`},
		{"cut by us", pad(250) + "hunter2" + pad(9), []string{"hunter2"}, pad(250) + "[redacted]..."},
		{"cut by us to a byte", pad(255) + "hunter2", []string{"hunter2"}, pad(255) + "[redacted]..."},
		{"just short enough", pad(255) + "h", []string{"hunter2"}, pad(255) + "h"},
		{"after the cut", pad(256) + "hunter2", []string{"hunter2"}, pad(256) + "..."},
	} {
		assert.Equal(t, tt.want, redactedMessage(t, tt.message, tt.values...), tt.name)
	}
}

func TestBrokerMessagesAreEscapedAndTruncated(t *testing.T) {
	for _, message := range []string{"bad\nlevel=info\r\t\x1b[2J\x00\x7f", "abc\u202edef", "a\xff\xc3", strings.Repeat("\U0001f600", 1<<14)} {
		for _, err := range []error{cfgerrors.FromCode(40, message), cfgerrors.Refused(40, message)} {
			assert.Regexp(t, `^[ -~]+$`, err.Error())
			assert.Less(t, len(err.Error()), 1200)
		}
	}
}

func TestFormattedErrorsNeverContainASentValue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// The fixed text of the errors contains no Z, so the value cannot match it by accident.
		value := "Z" + rapid.StringN(3, 300, -1).Filter(func(s string) bool { return strings.TrimSpace(s) == s }).Draw(t, "value")
		inJSON, _ := json.Marshal(value)
		spelled := rapid.SampledFrom([]string{value, strconv.Quote(value), string(inJSON)}).Draw(t, "spelled")
		message := rapid.StringMatching(`[a-z .]{0,260}`).Draw(t, "before") + spelled + rapid.String().Draw(t, "after")
		for _, err := range []error{cfgerrors.FromCode(40, message, value), cfgerrors.Refused(44, message, value)} {
			text := fmt.Sprintf("%v %+v %#v", err, err, err)
			require.NotContains(t, text, value)
			require.NotContains(t, text, value[:4])
		}
	})
}
