package textfile

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// The oracle is encoding/json.
func FuzzJSONIsReadAsYAML(f *testing.F) {
	for _, value := range []string{
		`"\ud83d\ude80"`, `"\uD83D alone"`, `"a\/b"`, `"\\ud83d\\"`, `"\u0000\b\f\"'#: "`, `"\"x\" : y"`,
		"\"a \u0085 b \u2028 c \u2029\"", "\"\x7f\u009b\ufeff\uffff\"", "\"\U0001f680\"", `"` + strings.Repeat("long ", 500) + `"`,
	} {
		f.Add(`{"k":` + value + `}`)
	}
	f.Add("\t{\n\t\"k\"\n\t:\n\t\"v\"\t,\"l\":\"\"\n}\n\t")
	f.Fuzz(func(t *testing.T, text string) {
		var want, got map[string]string
		if json.Unmarshal([]byte(text), &want) != nil || !utf8.ValidString(text) || len(want) == 0 {
			return
		}
		var node yaml.Node
		err := yaml.Unmarshal([]byte(AsYAML(text)), &node)
		for key := range want {
			if len(key) > 100 || key == "<<" { // YAML limits the length of names, and no file has such fields
				return
			}
		}
		require.NoError(t, err)
		if len(node.Content[0].Content) == 2*len(want) { // a repeated field is an error on purpose
			require.NoError(t, node.Decode(&got))
			assert.Equal(t, want, got)
		}
		assert.Equal(t, strings.Count(text, "\n"), strings.Count(AsYAML(text), "\n"))
	})
}

func TestCheckRefusesWhatIsCostlyOrUndecodable(t *testing.T) {
	var manyFields strings.Builder
	for i := range 101 {
		fmt.Fprintf(&manyFields, "k%d: 1\n", i)
	}
	list := "- &a [" + strings.Repeat("abc,", 50) + "]\n"
	for text, want := range map[string]string{
		"a:\n  b: 1\n  b: 1\n":               `line 3: "b" is set twice`,
		manyFields.String():                  "more than 100 fields",
		list + strings.Repeat("- *a\n", 4):   "",
		list + strings.Repeat("- *a\n", 5):   "line 6: the aliases repeat too much",
		list + "- &b [*a, *a]\n- [*b, *b]":   "line 3: the aliases repeat too much",
		"&a [*a]":                            "the aliases repeat too much",
		"# J\xfcrgen\na: caf\u00e9 # \xe9\n": "",
		"a: \ufffd":                          "",
		"a: 1\nb: \"ticket #1 f\xfcr\"":      "line 2: the text is not valid UTF-8",
		"{\n\"a\": \"f\xfcr\"}":              "line 2: the text is not valid UTF-8",
	} {
		d := NewYAMLDecoder(text, 1000)
		var root yaml.Node
		require.NoError(t, d.Decode(&root), text)
		if err := d.Check(&root); want == "" {
			assert.NoError(t, err, text)
		} else {
			assert.ErrorContains(t, err, want, text)
		}
	}
}

func TestYAMLIsNotRewritten(t *testing.T) {
	const text = "k: '\"\\/\"\t'\n"
	assert.Equal(t, text, AsYAML(text))
}
