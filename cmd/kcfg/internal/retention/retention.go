// Package retention asks the cluster whether its brokers may delete overrides.
package retention

import (
	"context"
	"fmt"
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
	isLimited := func(key string) bool { return values[key] != "" && values[key][0] != '-' }
	if !strings.Contains(values["cleanup.policy"], "delete") || !isLimited("retention.ms") && !isLimited("retention.bytes") {
		return ""
	}
	if prefix != "" {
		prefix = " --topics-prefix " + output.Shell(prefix)
	}
	return fmt.Sprintf(`topic %s has cleanup.policy=%s, so the brokers delete old overrides; run "kcfg setup%s" with your usual flags; if overrides `+
		`have expired or setup refuses, apply or restore an export (docs/recovery.md#overrides-have-expired)`, topic, output.Quote(values["cleanup.policy"]), prefix)
}
