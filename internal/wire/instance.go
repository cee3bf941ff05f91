package wire

import (
	"encoding/hex"
	"fmt"
	"strings"
)

// InstanceText returns a client instance id as reports have it, empty for zero.
func InstanceText(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// InstanceID is the inverse of InstanceText. It returns zero for a text that is no UUID.
func InstanceID(text string) (id [16]byte) {
	if b, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && len(b) == len(id) {
		return [16]byte(b)
	}
	return id
}
