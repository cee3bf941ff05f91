package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// awaitReady waits until every node has joined the cluster and the coordinators respond.
func (c *Cluster) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	err := concurrently(c.nodes, func(n *node) error {
		err := c.awaitNode(ctx, n)
		if err != nil {
			cancel(errors.New("another node failed")) // otherwise, the other nodes may wait forever
		}
		return err
	})
	if err != nil {
		return err
	}
	return c.await(ctx, c.nodes[0], checkCoordinators)
}

// awaitNode waits until a node's metadata lists all running nodes.
func (c *Cluster) awaitNode(ctx context.Context, n *node) error {
	return c.await(ctx, n, func(ctx context.Context, cl *kgo.Client) error {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{} // nil would request all topics
		resp, err := req.RequestWith(ctx, cl.SeedBrokers()[0])
		if err != nil {
			return err
		}
		for _, other := range c.nodes {
			isOther := func(b kmsg.MetadataResponseBroker) bool { return int(b.NodeID) == other.id }
			if other.running() && !slices.ContainsFunc(resp.Brokers, isOther) {
				return fmt.Errorf("node %d is not in the cluster", other.id)
			}
		}
		return nil
	})
}

// AwaitTopic waits until all running nodes know a leader for each partition of a topic. That happens some
// time after the CreateTopics response.
func (c *Cluster) AwaitTopic(ctx context.Context, topic string) error {
	return concurrently(c.nodes, func(n *node) error {
		if !n.running() {
			return nil
		}
		return c.await(ctx, n, func(ctx context.Context, cl *kgo.Client) error {
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
			resp, err := req.RequestWith(ctx, cl.SeedBrokers()[0])
			if err != nil {
				return err
			}
			errs := []error{kerr.ErrorForCode(resp.Topics[0].ErrorCode)}
			for _, p := range resp.Topics[0].Partitions {
				errs = append(errs, kerr.ErrorForCode(p.ErrorCode))
			}
			return errors.Join(errs...)
		})
	})
}

// checkCoordinators checks that the group and transaction coordinators respond. The first such request makes
// Kafka create their internal topics. The three names have consecutive hashes, so they cover all three
// partitions of each topic.
func checkCoordinators(ctx context.Context, cl *kgo.Client) error {
	names := []string{"kafkatest-0", "kafkatest-1", "kafkatest-2"}
	groups, err := kadm.NewClient(cl).DescribeGroups(ctx, names...)
	if err != nil {
		return err
	}
	for _, g := range groups.Sorted() {
		if g.Err != nil && !errors.Is(g.Err, kerr.GroupIDNotFound) {
			return fmt.Errorf("group %s: %w", g.Group, g.Err)
		}
	}
	for _, name := range names {
		// Every version has EndTxn. A coordinator that is ready answers that it does not know the producer.
		end := kmsg.NewPtrEndTxnRequest()
		end.TransactionalID = name
		resp, err := end.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil && !errors.Is(err, kerr.InvalidProducerIDMapping) {
			return fmt.Errorf("transactional id %s: %w", name, err)
		}
	}
	return nil
}

var errPortTaken = errors.New("a port was taken")

// await calls check with a client of one node until check returns nil. If the node exits or the context ends
// first, the error includes the end of the node's log.
func (c *Cluster) await(ctx context.Context, n *node, check func(context.Context, *kgo.Client) error) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr(n.ports.plain)))
	if err != nil {
		return fmt.Errorf("kafkatest: %w", err)
	}
	defer cl.Close()
	tick := time.Tick(100 * time.Millisecond)
	for {
		err := check(ctx, cl)
		if err == nil {
			return nil
		}
		select {
		case <-tick:
			continue
		case <-n.exited():
			err = errors.New("it exited")
		case <-ctx.Done():
			err = fmt.Errorf("%w, with: %w", context.Cause(ctx), err)
		}
		log, _ := os.ReadFile(n.file("server.log"))
		if strings.Contains(string(log), "java.net.BindException") {
			err = fmt.Errorf("%w: %w", errPortTaken, err)
		}
		return fmt.Errorf("kafkatest: node %d: %w; the end of its log:\n%s", n.id, err, tail(string(log)))
	}
}
