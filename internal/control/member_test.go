package control

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMemberSuffixHasNoPartOfAName(t *testing.T) {
	for id, want := range map[string]string{
		"orders-hunter2-1b7c2d54-6f0e-4a0e-9f6b-6a2d0c1e9b3f": "f6b-6a2d0c1e9b3f",
		"orders-hunter2-1b7c2d546f0e4a0e9f6b6a2d0c1e9b3f":     "9f6b6a2d0c1e9b3f",
		"G3wtVG8OSg6fa2otDB6bPw==":                            "Sg6fa2otDB6bPw==",
		"G3wtVG8OSg6fa2otDB6bPw":                              "8OSg6fa2otDB6bPw",
		"orders-with-a-password-hunter2-17":                   "",
		"1b7c2d54-6f0e-4a0e-9f6b-6a2d0c1e9b3f-orders-hunter2": "",
		"": "",
	} {
		assert.Equal(t, want, MemberSuffix(id), id)
	}
}
