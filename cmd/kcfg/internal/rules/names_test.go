package rules

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMisspelledFindsSwappedLettersButNotOtherShortWords(t *testing.T) {
	for key, want := range map[string]string{
		"akcs": "acks", "acsk": "acks", "ack": "acks", "args": "", "task": "",
		"required-acks": "acks", "requiredAcks": "acks", "REQUEST_REQUIRED_ACKS": "acks", "required": "", "required-racks": "",
	} {
		assert.Equal(t, want, Misspelled(key), key)
	}
}
