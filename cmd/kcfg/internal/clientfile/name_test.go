package clientfile

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// nameIsSecret has names that the filter withholds, most of them only without a prefix or suffix, and ordinary names.
var nameIsSecret = map[string]bool{
	"billing":              false,
	"key-service:pod-7":    false,
	"ghp_canary0123456789": true,
	"app:1234@db":          true,
	"app:canary@db":        true,
	"--password canary":    true,
	"canary0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZa=": true,
}

// clientIDCase is a row of testdata/client_ids.tsv.
type clientIDCase struct {
	id, log   string
	isDefault bool
}

func clientIDCases(t *testing.T, name string) (cases []clientIDCase) {
	t.Helper()
	table, err := os.ReadFile("testdata/client_ids.tsv")
	require.NoError(t, err)
	placeholders := strings.NewReplacer("NAME", name, "UUID", "0b1f6f2e-93a1-4f0c-8f5e-1c9d8f1f7a10")
	for row := range strings.Lines(string(table)) {
		if strings.HasPrefix(row, "#") {
			continue
		}
		columns := strings.Split(placeholders.Replace(strings.TrimSpace(row)), "\t")
		values := map[string]string{"client.id": columns[2], "ssl.provider": "null"}
		switch columns[1] {
		case "Producer":
			maps.Copy(values, map[string]string{"transactional.id": "null", "value.serializer": "class Bytes"})
		case "Consumer", "ShareConsumer":
			maps.Copy(values, map[string]string{"group.id": "null", "group.instance.id": "null"})
		}
		for _, property := range columns[3:] {
			key, value, _ := strings.Cut(property, "=")
			values[key] = value
		}
		log := "INFO " + columns[1] + "Config values: \n"
		for _, key := range slices.Sorted(maps.Keys(values)) {
			log += "\t" + key + " = " + values[key] + "\n"
		}
		cases = append(cases, clientIDCase{id: columns[2], log: log, isDefault: columns[0] == "withheld"})
	}
	require.NotEmpty(t, cases)
	return cases
}

func clientName(t *testing.T, input string) string {
	t.Helper()
	f, err := Read(strings.NewReader(input), Options{Software: java, Rules: builtInRules(t)})
	require.NoError(t, err, input)
	require.Len(t, f.Clients, 1, input)
	return f.Clients[0].Name()
}

func TestAClientIDWithACredentialIsWithheld(t *testing.T) {
	assert.Equal(t, "(withheld)", clientName(t, javaBlock("Producer", "a password=hunter2", "acks = 1")))
}

func TestADefaultClientIDIsWithheldWithTheNameThatItIsBuiltFrom(t *testing.T) {
	for name, isSecret := range nameIsSecret {
		for _, c := range clientIDCases(t, name) {
			want := c.id
			if isSecret && c.isDefault {
				want = "(withheld)"
			}
			assert.Equal(t, want, clientName(t, c.log), c.log)
		}
	}
}

func TestADefaultClientIDIsWithheldIfTheInputLacksTheName(t *testing.T) {
	for name, isSecret := range nameIsSecret {
		for _, c := range clientIDCases(t, name) {
			if !c.isDefault {
				continue
			}
			want := c.id
			if isSecret {
				want = "(withheld)"
			}
			idLine := "\tclient.id = " + c.id + "\n"
			heading, rest, _ := strings.Cut(c.log, idLine)
			inputs := []string{
				heading + idLine,
				heading + idLine + "\tssl.provider = null\n",
				heading + idLine + strings.NewReplacer(" = "+name+"\n", " = [redacted]\n").Replace(rest),
				heading + idLine + strings.NewReplacer(" = "+name+"\n", " = ****\n").Replace(rest),
				"\tacks = 1\n" + idLine, // what grep leaves of a block is read as properties
			}
			if i := strings.Index(rest, name); i >= 0 {
				inputs = append(inputs, heading+idLine+rest[:i+1])
			}
			for _, input := range inputs {
				assert.Equal(t, want, clientName(t, input), input)
			}
		}
	}
}

func TestADefaultClientIDIsWithheldWithItsGroupInstanceID(t *testing.T) {
	start := func(name string) string {
		return "INFO ConsumerConfig values: \n\tclient.id = consumer-orders-" + name + "\n\tgroup.id = orders\n"
	}
	const token = "ghp_canary0123456789"
	assert.Equal(t, "(withheld)", clientName(t, start(token)+"\tgroup.instance.id = "+token+"\n\tssl.provider = null\n"))
	assert.Equal(t, "(withheld)", clientName(t, start("canary0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZa=")))
}

func TestAClientIDWithTooManyPartsIsWithheldOnlyIfTheInputLacksTheName(t *testing.T) {
	id := "consumer-" + strings.Repeat("a-", 100) + "1"
	start := "INFO ConsumerConfig values: \n\tclient.id = " + id + "\n"
	assert.Equal(t, "(withheld)", clientName(t, start))
	assert.Equal(t, id, clientName(t, start+"\tgroup.id = orders\n\tssl.provider = null\n"))
}

func TestAClientIDThatRepeatsAPasswordIsWithheld(t *testing.T) {
	const properties = "acks=all\nclient.id=orders-wonder\nsasl.jaas.config=m required username=\"orders\" password=\"%s\";\n"
	assert.Equal(t, withheldName, clientName(t, fmt.Sprintf(properties, "wonder")))
	assert.Equal(t, "orders-wonder", clientName(t, fmt.Sprintf(properties, "another")))
}
