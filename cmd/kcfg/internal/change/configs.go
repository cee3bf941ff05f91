package change

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// CheckConfigs runs the guards for a change of the configs that brokers keep, except for the forced ones. Call it right
// before the change, because a partition can lose its leader at any time.
func (s *Session) CheckConfigs(ctx context.Context, alt admin.ConfigAlteration, force []string) error {
	var all plan.Findings
	for _, guard := range []struct {
		name  string
		check func(context.Context, admin.ConfigAlteration) (plan.Findings, error)
	}{
		{plan.GroupType, s.otherGroupTypes},
		{plan.UnknownKey, s.unknownKeys},
		{plan.RetentionReset, s.retentionResets},
		{plan.OfflinePartition, s.offlinePartitions},
	} {
		if slices.Contains(force, guard.name) {
			continue
		}
		found, err := guard.check(ctx, alt)
		if err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		all = append(all, found...)
	}
	return refusal(all)
}

// refusal returns the error for the guards' findings about a change that shows no plan, or nil if there are none.
func refusal(findings plan.Findings) error {
	var errs []error
	for _, f := range findings {
		errs = append(errs, errors.New("nothing was changed: "+f.Text))
	}
	return errors.Join(errs...)
}

// retentionResets implements the guard plan.RetentionReset.
func (s *Session) retentionResets(ctx context.Context, alt admin.ConfigAlteration) (plan.Findings, error) {
	if !plan.MayResetRetention(alt) || control.IsRedpanda(s.Brokers.Cluster) {
		return nil, nil
	}
	brokers, err := s.brokersWithRetentionBug(ctx, alt.Resource)
	var described []kmsg.DescribeConfigsResponseResource
	if err == nil && len(brokers) > 0 {
		described, err = s.describeBrokers(ctx, brokers)
	}
	if err != nil {
		return nil, fmt.Errorf("could not check whether the change resets the brokers' retention (KAFKA-17584); "+
			"it is safe if the same command sets log.retention.ms: %w", err)
	}
	return plan.CheckRetention(alt, described), nil
}

// brokersWithRetentionBug returns the IDs of those brokers of a resource that may have KAFKA-17584. No response names a
// release, but ApiVersions shows 3.9 and later. In a rolling upgrade, the bootstrap server can be ahead of other brokers.
func (s *Session) brokersWithRetentionBug(ctx context.Context, r admin.Resource) (ids []string, err error) {
	const apiVersionsOf39, metadataVersionOf39 = 4, 21
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, seedRequestor{s.Kgo})
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == "metadata.version" && f.MaxVersionLevel >= metadataVersionOf39 // no older broker can join
	}) {
		return nil, nil
	}
	seedVersion, _ := kversion.FromApiVersionsResponse(resp).LookupMaxKeyVersion(kmsg.ApiVersions.Int16())
	connect.AskSeedNext(s.Kgo)
	brokers, err := control.ListBrokers(ctx, s.Kgo)
	if err != nil {
		return nil, err
	}
	var versions kadm.BrokersApiVersions
	if seedVersion >= apiVersionsOf39 { // a silent broker then counts as new, so that it does not block a change in an outage
		limited, cancel := context.WithTimeout(ctx, PreviewTimeout)
		defer cancel()
		versions, _ = kadm.NewClient(s.Kgo).ApiVersions(limited)
	}
	for _, broker := range brokers {
		version := seedVersion
		if answer := versions[broker.NodeID]; answer.Raw() != nil && answer.Err == nil {
			version, _ = answer.KeyMaxVersion(kmsg.ApiVersions.Int16())
		}
		if id := strconv.Itoa(int(broker.NodeID)); version < apiVersionsOf39 && (r.Name == "" || r.Name == id) {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// describeBrokers returns the configs of brokers, with the values of every level.
func (s *Session) describeBrokers(ctx context.Context, ids []string) ([]kmsg.DescribeConfigsResponseResource, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true
	for _, id := range ids {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: id})
	}
	var all []kmsg.DescribeConfigsResponseResource
	for _, shard := range s.Kgo.RequestSharded(ctx, req) {
		resp, ok := shard.Resp.(*kmsg.DescribeConfigsResponse)
		if shard.Err != nil || !ok {
			return nil, fmt.Errorf("DescribeConfigs: %w", shard.Err)
		}
		for _, r := range resp.Resources {
			if err := cfgerrors.FromCode(r.ErrorCode, ""); err != nil {
				return nil, cfgerrors.WithOperation(err, "DescribeConfigs", "cluster")
			}
		}
		all = append(all, resp.Resources...)
	}
	return all, nil
}
