package control

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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
	limit := seedTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/10)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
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
