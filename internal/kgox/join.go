package kgox

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// IsForcedJoin reports whether a JoinGroup is known to be the result of ForceRebalance.
func IsForcedJoin(req *kmsg.JoinGroupRequest) bool {
	return req.Reason != nil && strings.Contains(*req.Reason, "ForceRebalance")
}
