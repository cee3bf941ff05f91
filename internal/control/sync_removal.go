package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// A broker that lags behind can answer DescribeClientConfigs as if an override had been removed. So a client accepts a
// removal only if a second broker confirms it, or no other broker has that RPC.
// If the only broker with the RPC lags, as it can early in a rolling upgrade, the client drops the override until a later poll.
// A changed value needs no confirmation, so any broker that lags can also bring back an override's previous value.

// lacksDescribeFor is how long the retries of a failed poll skip a broker that lacks DescribeClientConfigs. Otherwise,
// one broker that is down early in an upgrade would make each retry connect to the whole cluster.
const lacksDescribeFor = time.Minute

// describeConfirmed returns the client's overrides. It fails if they have a removal that cannot be confirmed.
func (s *Session) describeConfirmed(ctx context.Context, accepts []string) ([]dynconfig.Override, error) {
	first, err := s.describeClient(ctx, s.route.addr, accepts)
	if err != nil || len(s.removedFrom(first)) == 0 {
		return first, err
	}
	second, err := s.askSecondBroker(ctx, accepts)
	if err != nil {
		return nil, fmt.Errorf("confirming the removal of an override: %w", err)
	}
	for _, removed := range s.removedFrom(second) {
		if kept := findOverride(first, &removed); kept != nil { // the second broker can lag too
			second = append(second, *kept)
		}
	}
	return second, nil
}

// removedFrom returns the overrides of the previous poll that a response lacks.
func (s *Session) removedFrom(response []dynconfig.Override) []dynconfig.Override {
	return slices.DeleteFunc(slices.Clone(s.previousOverrides()), func(o dynconfig.Override) bool { return findOverride(response, &o) != nil })
}

// askSecondBroker calls describeClient for another broker that has the RPC, or for the route's broker if there is none.
// A broker that is down may have the RPC, so it causes an error unless a third broker answers.
func (s *Session) askSecondBroker(ctx context.Context, accepts []string) ([]dynconfig.Override, error) {
	lacking := s.rpc.lacksDescribe
	maps.DeleteFunc(lacking, func(_ string, at time.Time) bool { return time.Since(at) >= lacksDescribeFor })
	_, others := s.brokers()
	others = slices.DeleteFunc(others, func(addr string) bool { return addr == s.route.addr || !lacking[addr].IsZero() })

	var failure error
	for offer := range searchBrokers(ctx, others, s.offersDescribe) {
		if offer.err != nil {
			failure = cmp.Or(failure, offer.err)
			continue
		}
		if offer.value {
			overrides, err := s.describeClient(ctx, offer.addr, accepts)
			if !errors.Is(err, cfgerrors.ErrUnsupported) && !errors.Is(err, kerr.UnsupportedVersion) {
				return overrides, err
			}
		}
		lacking[offer.addr] = time.Now()
	}
	if failure != nil {
		return nil, failure
	}
	return s.describeClient(ctx, s.route.addr, accepts)
}

// offersDescribe asks a broker whether it supports DescribeClientConfigs. Just trying the RPC would be unsafe, because
// its API key might mean something else on that broker.
func (s *Session) offersDescribe(ctx context.Context, addr string) (offered bool, err error) {
	defer s.cfg.OnPanic.Recover("an ApiVersions request", &err)
	conn, err := s.brokerAt(addr, describeRPC)
	if err != nil {
		return false, err
	}
	_, offered, err = s.supportedRPCs(ctx, conn)
	return offered, err
}
