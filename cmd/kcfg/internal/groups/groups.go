// Package groups reads consumer groups of every type from their coordinators.
package groups

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// The types of groups, as brokers name them.
const (
	classic  = "classic"
	consumer = "consumer" // KIP-848
	streams  = "streams"  // KIP-1071
	share    = "share"    // KIP-932
)

// types has Streams last, because those groups take one request each.
var types = []string{classic, consumer, share, streams}

// All returns the cluster's groups of consumers with their lag, sorted by name. If a request fails, it returns
// the first error together with the groups that it could describe.
func All(ctx context.Context, cl *kgo.Client) ([]fleet.ConsumerGroup, error) {
	kafka := kadm.NewClient(cl)
	listed, firstErr := kafka.ListGroups(ctx)
	firstErr = cmp.Or(firstErr, control.CheckListing(cl))
	namesByType := make(map[string][]string)
	for _, g := range listed {
		groupType := strings.ToLower(cmp.Or(g.GroupType, classic)) // brokers before 3.8 have no types
		// Connect and Schema Registry use classic groups to coordinate workers, which are not consumers. A group
		// that only stores offsets has no protocol type.
		if groupType != classic || g.ProtocolType == "" || g.ProtocolType == "consumer" {
			namesByType[groupType] = append(namesByType[groupType], g.Group)
		}
	}
	var all []fleet.ConsumerGroup
	for _, groupType := range types {
		results, err := describe(ctx, cl, groupType, namesByType[groupType])
		firstErr = cmp.Or(firstErr, err)
		for _, r := range results {
			if r.err == nil {
				all = append(all, r.group)
			}
			firstErr = cmp.Or(firstErr, r.err)
		}
	}
	lagErr := addLags(ctx, kafka, all, namesByType)
	slices.SortFunc(all, func(a, b fleet.ConsumerGroup) int { return strings.Compare(a.Name, b.Name) })
	return all, cmp.Or(firstErr, lagErr)
}

// Named returns those of the named groups that exist, without their lag. It tries each type in turn,
// because a listing would silently omit a group that the user may not describe. If a request fails, it returns
// the error together with the groups that it could describe.
func Named(ctx context.Context, cl *kgo.Client, names []string) (found []fleet.ConsumerGroup, err error) {
	for _, groupType := range types {
		var results []result
		results, err = describePastSilentBrokers(ctx, cl, groupType, names)
		isFound := make(map[string]bool)
		for _, r := range results {
			if len(r.group.Described) > 0 || r.group.State == "Empty" {
				found = append(found, r.group)
				isFound[r.group.Name] = true
			} else if !errors.Is(r.err, kerr.GroupIDNotFound) {
				err = cmp.Or(err, r.err)
			}
		}
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return isFound[name] })
		if err != nil && (groupType == classic || !meansUnsupported(err) || ctx.Err() != nil) {
			return found, err
		}
	}
	return found, nil
}

// describePastSilentBrokers is like describe, but asks the bootstrap server for the coordinators. A change of overrides
// then depends on no other brokers than those.
func describePastSilentBrokers(ctx context.Context, cl *kgo.Client, groupType string, names []string) (all []result, err error) {
	namesPerLookup := max(1, len(names))
	if groupType == streams {
		namesPerLookup = 1
	}
	for batch := range slices.Chunk(names, namesPerLookup) {
		connect.AskSeedNext(cl)
		results, batchErr := describe(ctx, cl, groupType, batch)
		all, err = append(all, results...), cmp.Or(err, batchErr)
	}
	return all, err
}

// meansUnsupported reports whether err means that the brokers lack a type of group. They either reject the
// request or do not offer it, for which kgo exports no error.
func meansUnsupported(err error) bool {
	if code, answered := errors.AsType[*kerr.Error](err); answered {
		return code == kerr.UnsupportedVersion || code == kerr.InvalidRequest
	}
	return !cfgerrors.Retriable(err)
}
