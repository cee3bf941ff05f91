package pushconfig

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/sensitive"
)

func TestCheckValueAcceptsWhatConfigDefAccepts(t *testing.T) {
	for typ, values := range map[sensitive.Type]struct{ good, bad []string }{
		sensitive.Boolean:  {[]string{"true", " FALSE\t", "True"}, []string{"", "1", "t", "yes"}},
		sensitive.Int:      {[]string{"2147483647", "-2147483648", " +5 ", "007"}, []string{"2147483648", "-2147483649", "", "1.0", "1e3", "0x10", "1_000", "1 0", "+-1"}},
		sensitive.Short:    {[]string{"32767", "-32768"}, []string{"32768", "x"}},
		sensitive.Long:     {[]string{"9223372036854775807", "-9223372036854775808"}, []string{"9223372036854775808", "12L"}},
		sensitive.Double:   {[]string{"0.80", "-1", "+1.5e3", "-.5", "1."}, []string{"", "inf", "nan", "infinity", "0x1f", "0x1p3", "1_0", "--1", "1,5"}},
		sensitive.String:   {[]string{"", "a b"}, nil},
		sensitive.List:     {[]string{"", "a,,b"}, nil},
		sensitive.Class:    {[]string{"java.lang.String"}, nil},
		sensitive.Password: {[]string{"hunter2"}, nil}, // package sensitive withholds it
		sensitive.Unknown:  {nil, []string{"1"}},
	} {
		for _, value := range values.good {
			assert.NoError(t, CheckValue(typ, value), "%s %q", typ, value)
		}
		for _, value := range values.bad {
			assert.Error(t, CheckValue(typ, value), "%s %q", typ, value)
		}
	}
}

func TestAnErrorOfCheckValueDoesNotContainTheValue(t *testing.T) {
	assert.EqualError(t, CheckValue(sensitive.Int, "hunter2"), "kcfg: the value is not a valid INT")
	assert.EqualError(t, CheckValue(sensitive.Unknown, "hunter2"), "kcfg: UNKNOWN is not a valid configuration type")
}
