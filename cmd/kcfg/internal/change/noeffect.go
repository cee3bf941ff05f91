package change

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// The guards of this file stop changes that brokers accept, but that have no effect. Such a change loses no data, so a
// guard that cannot check only warns.

// withCheckDeadline leaves most of the time for the change, in case a guard waits for a silent broker.
func (s *Session) withCheckDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, min(s.Timeout.Remaining()/3, 10*time.Second))
}

// otherGroupTypes implements the guard plan.GroupType. A group config starts with the type of group that it applies to,
// but brokers store it for any name.
func (s *Session) otherGroupTypes(ctx context.Context, alt admin.ConfigAlteration) (out plan.Findings, _ error) {
	set := slices.DeleteFunc(slices.Clone(alt.Ops), func(op kadm.AlterConfig) bool { return op.Op == kadm.DeleteConfig })
	if alt.Resource.Type != kmsg.ConfigResourceTypeGroupConfig || len(set) == 0 {
		return nil, nil
	}
	ctx, cancel := s.withCheckDeadline(ctx)
	defer cancel()
	name := output.Quote(alt.Resource.Name)
	found, err := s.DescribeGroups(ctx, []string{alt.Resource.Name})
	if err != nil {
		s.Warn("could not check whether the change has an effect on group %s: %v", name, err)
		return nil, nil
	}
	kinds := map[string]string{"consumer": "KIP-848 groups (group.protocol=consumer)", "share": "share groups", "streams": "Streams groups"}
	for _, op := range set {
		switch groupType, key, _ := strings.Cut(op.Name, "."); {
		case kinds[groupType] == "":
		case len(found) == 0: // some configs, such as share.auto.offset.reset, must precede the group
			s.Warn("%s has no effect yet: group %s does not exist, and the config applies only to %s; check the name", op.Name, name, kinds[groupType])
		case found[0].Type != groupType:
			text := fmt.Sprintf("%s has no effect: %s is a %s group, and the config applies only to %s", op.Name, name, found[0].Type, kinds[groupType])
			if found[0].Type == "classic" && groupType == "consumer" && dynconfig.Known(key) {
				text += "; override " + key + " with --user or --client-id instead"
			}
			out.Block(plan.GroupType, text+". Add --force "+plan.GroupType+" only if the group is about to change its type")
		}
	}
	return out, nil
}

// unlistedKey matches the keys that Kafka knows, but lists only while they are set: those of listeners, and the throttles
// for reassignments.
var unlistedKey = regexp.MustCompile(`^listener\.name\.|^(leader|follower)\.replication\.throttled\.rate$|^replica\.alter\.log\.dirs\.io\.max\.bytes\.per\.second$`)

// unknownKeys implements the guard plan.UnknownKey. Brokers store any key for themselves, because plugins have their
// own. For a topic, they refuse to set an unknown key, but not to delete one.
func (s *Session) unknownKeys(ctx context.Context, alt admin.ConfigAlteration) (out plan.Findings, _ error) {
	r := alt.Resource
	isBroker := r.Type == kmsg.ConfigResourceTypeBroker
	ops := slices.DeleteFunc(slices.Clone(alt.Ops), func(op kadm.AlterConfig) bool { return !isBroker && op.Op != kadm.DeleteConfig })
	if !isBroker && r.Type != kmsg.ConfigResourceTypeTopic || len(ops) == 0 {
		return nil, nil
	}
	if _, brokers := kgox.KnownBrokers(s.Kgo); isBroker && r.Name == "" && len(brokers) > 0 { // the defaults list only the keys that are set
		r.Name = strconv.Itoa(int(brokers[0].NodeID))
	}
	ctx, cancel := s.withCheckDeadline(ctx)
	defer cancel()
	listed, err := s.configsOf(ctx, r)
	if err != nil {
		s.Warn("could not check whether the brokers know the keys: %v", err)
		return nil, nil
	}
	// Kafka lists all of its keys, and each other key that is set. Other services list a selection, without this key.
	if _, listsAll := listed["background.threads"]; isBroker && !listsAll {
		return nil, nil
	}
	for _, op := range ops {
		if _, isKnown := listed[op.Name]; !isKnown && !unlistedKey.MatchString(op.Name) {
			out.Block(plan.UnknownKey, fmt.Sprintf(`%s does not know the key %s, so the change would have no effect; check the spelling with "kcfg describe --all". `+
				"Add --force %s only if a plugin or another version of Kafka reads the key", r, op.Name, plan.UnknownKey))
		}
	}
	return out, nil
}
