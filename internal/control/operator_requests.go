package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// ClusterBrokers sends Kafka's own admin requests, but only to a broker that has just named the expected cluster. kgo
// would choose any broker, and an advertised address can lead to another cluster.
type ClusterBrokers struct {
	Client *kgo.Client
	// Cluster is the expected ID. If it is empty, the first seed that answers decides.
	Cluster string
}

// Request sends a request that any broker can answer. It prefers the seeds.
func (b ClusterBrokers) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	broker, _, err := b.find(ctx)
	if err != nil && b.Cluster == "" && !IsWrongCluster(err) && !cfgerrors.Final(err) {
		broker, err = b.Client.SeedBrokers()[0], nil // a seed needs no check then, and was only asked to find one that is up
	}
	if err != nil {
		return nil, err
	}
	return broker.RetriableRequest(ctx, req)
}

// RequestFrom sends a request to the broker with the given ID.
func (b ClusterBrokers) RequestFrom(ctx context.Context, id int, req kmsg.Request) (kmsg.Response, error) {
	want, err := b.expected(ctx)
	if err != nil {
		return nil, err
	}
	broker := b.Client.Broker(id)
	addr := strconv.Itoa(id) // unless kgo knows the broker
	_, brokers := kgox.KnownBrokers(b.Client)
	if i := slices.IndexFunc(brokers, func(known kmsg.MetadataResponseBroker) bool { return int(known.NodeID) == id }); i >= 0 {
		addr = address(brokers[i].Host, brokers[i].Port)
	}
	if _, err := clusterOf(ctx, broker, addr, want); err != nil {
		return nil, err
	}
	return broker.RetriableRequest(ctx, req)
}

// CheckAll fails if a broker's address leads to another cluster. It is for requests whose broker kgo chooses. It
// ignores a broker that does not answer within seedTimeout, or within a tenth of the time until the deadline.
func (b ClusterBrokers) CheckAll(ctx context.Context) error {
	want, err := b.expected(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limitToDeadline(ctx, seedTimeout, 10))
	defer cancel()
	_, brokers := kgox.KnownBrokers(b.Client)
	errs := make([]error, len(brokers))
	var wg sync.WaitGroup
	for i, broker := range brokers {
		wg.Go(func() {
			if _, err := clusterOf(ctx, b.Client.Broker(int(broker.NodeID)), address(broker.Host, broker.Port), want); IsWrongCluster(err) {
				errs[i] = err
			}
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

func (b ClusterBrokers) expected(ctx context.Context) (cluster string, err error) {
	if b.Cluster != "" {
		return b.Cluster, nil
	}
	_, cluster, err = b.find(ctx)
	return cluster, err
}

// find returns the first broker that names the expected cluster, and that cluster's ID.
func (b ClusterBrokers) find(ctx context.Context) (_ *kgo.Broker, cluster string, err error) {
	type candidate struct {
		broker *kgo.Broker
		want   string
	}
	candidates := make(map[string]candidate)
	var addrs []string
	for i, seed := range b.Client.SeedBrokers() {
		name := "bootstrap server " + strconv.Itoa(i+1) // kgo does not reveal the address of a seed
		addrs, candidates[name] = append(addrs, name), candidate{seed, b.Cluster}
	}
	known, brokers := kgox.KnownBrokers(b.Client)
	for _, broker := range brokers {
		addr := address(broker.Host, broker.Port)
		addrs, candidates[addr] = append(addrs, addr), candidate{b.Client.Broker(int(broker.NodeID)), cmp.Or(b.Cluster, known)}
	}
	ask := func(ctx context.Context, addr string) (string, error) {
		return clusterOf(ctx, candidates[addr].broker, addr, candidates[addr].want)
	}
	for got := range searchBrokers(ctx, addrs, ask) {
		if got.err == nil {
			return candidates[got.addr].broker, got.value, nil
		}
		if !IsWrongCluster(err) {
			err = got.err
		}
	}
	return nil, "", err
}

// clusterOf asks a broker for its cluster ID, and fails unless that is want. An empty ID proves nothing.
func clusterOf(ctx context.Context, broker *kgo.Broker, addr, want string) (string, error) {
	resp, err := broker.RetriableRequest(ctx, metadataRequest(nil))
	metadata, ok := resp.(*kmsg.MetadataResponse)
	if err != nil || !ok {
		return "", err
	}
	got := *cmp.Or(metadata.ClusterID, new(""))
	if got != "" && want != "" && got != want {
		return got, &wrongClusterError{addr, got, want}
	}
	return got, nil
}

// Lacks reports whether cl cannot send one of the requests, because the cluster does not offer it
// or kgo.MaxVersions excludes it. It returns false if the cluster does not answer.
func Lacks(ctx context.Context, cl *kgo.Client, keys ...kmsg.Key) bool {
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, cl) // kgo adds the software name
	if err != nil || resp.ErrorCode != 0 {
		return false
	}
	offered := kversion.FromApiVersionsResponse(resp)
	allowed := kgox.Option[*kversion.Versions](cl, kgo.MaxVersions)
	return slices.ContainsFunc(keys, func(key kmsg.Key) bool {
		return !offered.HasKey(key.Int16()) || allowed != nil && !allowed.HasKey(key.Int16())
	})
}

// Unsupported reports whether err means that the cluster does not implement a request. Services
// either answer with an error code or do not offer the request, for which kgo exports no error.
func Unsupported(ctx context.Context, cl *kgo.Client, key kmsg.Key, err error) bool {
	if code, answered := errors.AsType[*kerr.Error](err); answered {
		return code == kerr.UnsupportedVersion || code == kerr.UnsupportedForMessageFormat
	}
	return err != nil && Lacks(ctx, cl, key)
}

// MinInSyncKey is the only config whose change erases eligible leader replicas (KIP-966).
const MinInSyncKey = "min.insync.replicas"

// TopicsAtRisk returns the topics that a change of MinInSyncKey can keep offline, among the named topics, or among all
// topics if none is named. A partition without a leader waits for an eligible replica. If the change erases those
// replicas, the partition gets no leader when its brokers return.
//
// denied is true if the user may not describe a named topic. Among all topics, brokers omit such a topic without an
// error. A dead leader also goes unnoticed until it is fenced, but its partition recovers when that broker returns.
func TopicsAtRisk(ctx context.Context, conn kmsg.Requestor, topics ...string) (atRisk []string, denied bool, err error) {
	if enabled, err := hasEligibleLeaders(ctx, conn); err != nil || !enabled {
		return nil, false, err
	}
	req := metadataRequest(topics) // unlike kadm, this bypasses kgo's cache, and never creates a topic
	if len(topics) == 0 {
		req.Topics = nil // all topics
	}
	resp, err := awaitMetadata(ctx, conn, req)
	switch {
	case err != nil:
		return nil, false, fmt.Errorf("Metadata: %w", err)
	case len(resp.Topics) < len(topics):
		return nil, false, errors.New("Metadata: the response omits the topic")
	}
	isOffline := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 }
	for _, t := range resp.Topics {
		switch t.ErrorCode {
		case 0:
			if slices.ContainsFunc(t.Partitions, isOffline) {
				atRisk = append(atRisk, *cmp.Or(t.Topic, new("")))
			}
		case kerr.UnknownTopicOrPartition.Code, kerr.InvalidTopicException.Code: // the topic does not exist
		case kerr.TopicAuthorizationFailed.Code:
			denied = true
		default:
			return nil, false, fmt.Errorf("Metadata: %w", ResponseError(t.ErrorCode))
		}
	}
	return atRisk, denied, nil
}

// hasEligibleLeaders reports whether the cluster has enabled eligible leader replicas.
func hasEligibleLeaders(ctx context.Context, conn kmsg.Requestor) (bool, error) {
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, conn) // kgo adds the software name
	if err == nil {
		err = ResponseError(resp.ErrorCode)
	}
	if err != nil {
		return false, fmt.Errorf("ApiVersions: %w", err)
	}
	return slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == "eligible.leader.replicas.version" && f.MaxVersionLevel > 0
	}), nil
}
