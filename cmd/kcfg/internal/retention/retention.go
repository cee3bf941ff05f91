// Package retention asks the cluster whether its brokers may delete overrides.
package retention

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// Warning returns a warning if records of the overrides topic expire. It returns "" otherwise, or if its request fails.
func Warning(ctx context.Context, adm *kadm.Client, prefix string) string {
	topic := prefix + "_kcfg_dynamic_configs"
	described, err := adm.DescribeTopicConfigs(ctx, topic)
	if err != nil || len(described) != 1 {
		return ""
	}
	values := make(map[string]string)
	for _, c := range described[0].Configs {
		values[c.Key] = strings.ToLower(c.MaybeValue())
	}
	policy := values["cleanup.policy"]
	hasLimit := isLimit(values["retention.ms"]) || isLimit(values["retention.bytes"])
	if !strings.Contains(policy, "delete") || !hasLimit {
		return ""
	}
	setup := "kcfg setup"
	if prefix != "" {
		setup += " --topics-prefix " + output.Shell(prefix)
	}
	return fmt.Sprintf(`topic %s has cleanup.policy=%s, so the brokers delete old overrides; `+
		`run "%s" with your usual flags; if overrides have expired or setup refuses, `+
		`apply or restore an export (docs/recovery.md#overrides-have-expired)`, topic, output.Quote(policy), setup)
}

// isLimit reports whether a value of retention.ms or retention.bytes limits anything. Both a negative number and
// Java's Long.MAX_VALUE are used to say "forever".
func isLimit(value string) bool {
	return value != "" && value[0] != '-' && value != strconv.FormatInt(math.MaxInt64, 10)
}
