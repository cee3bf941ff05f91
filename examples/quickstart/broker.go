package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/wire"
)

const operatorID = "operator"

// broker is an embedded broker that prints selected requests in the order of their arrival.
type broker struct {
	*fakebroker.Cluster

	operator      *kgo.Client
	admin         *admin.Client
	started       time.Time
	requests      chan fakebroker.Request
	lastRequestAt map[stream]time.Time
}

// stream identifies one client's requests of one type.
type stream struct {
	clientID string
	key      int16
}

// event is a line of output.
type event struct {
	timestamp      time.Time
	clientID, text string
}

func startBroker(opts ...fakebroker.Option) *broker {
	b := &broker{
		started:       time.Now(),
		requests:      make(chan fakebroker.Request, 10_000), // more than a whole run sends
		lastRequestAt: make(map[stream]time.Time),
	}
	observe := fakebroker.Observe(func(r fakebroker.Request) { b.requests <- r })
	var err error
	b.Cluster, err = fakebroker.New(append(opts, observe, fakebroker.Topics(1, "orders"))...)
	check(err)
	b.operator, err = kgo.NewClient(kgo.SeedBrokers(b.Addrs()...), kgo.ClientID(operatorID))
	check(err)
	b.admin, err = admin.New(b.operator)
	check(err)
	return b
}

func (b *broker) close() {
	b.operator.Close()
	b.Close()
}

// alter changes the overrides of a client ID, as "kcfg alter" does.
func (b *broker) alter(ctx context.Context, clientID string, a admin.Alteration) {
	a.Entity = dynconfig.User("ANONYMOUS").Client(clientID)
	altered, err := b.admin.AlterOverrides(ctx, admin.Change{By: operatorID}, a)
	check(err)
	check(altered[0].Err)
}

// show waits for the client's next request whose description matches the pattern, and prints it.
func (b *broker) show(ctx context.Context, clientID, pattern string) event {
	wanted := regexp.MustCompile("^" + pattern)
	for {
		select {
		case r := <-b.requests:
			e := event{r.At, r.Context.ClientID, b.describe(&r)}
			if e.clientID == clientID && wanted.MatchString(e.text) {
				b.print(e)
				return e
			}
		case <-ctx.Done():
			log.Fatalf("timed out waiting for %q from %s", pattern, clientID)
		}
	}
}

func (b *broker) print(e event) {
	fmt.Printf("  %5.2fs  %-10s  %s\n", e.timestamp.Sub(b.started).Seconds(), e.clientID, e.text)
}

// describe returns a one-line summary of a request. It must be called for every request, because it
// measures the time since the client's previous request of the same type.
func (b *broker) describe(r *fakebroker.Request) string {
	s := stream{r.Context.ClientID, r.Body.Key()}
	sincePrevious := ""
	if previous, ok := b.lastRequestAt[s]; ok {
		sincePrevious = fmt.Sprintf(" after %d ms", r.At.Sub(previous).Milliseconds())
	}
	b.lastRequestAt[s] = r.At

	switch req := r.Body.(type) {
	case *kmsg.ApiVersionsRequest:
		return fmt.Sprintf("ApiVersions from %s %s", req.ClientSoftwareName, req.ClientSoftwareVersion)
	case *wire.PushConfigRequest:
		result := "accepted"
		if err := kerr.TypedErrorForCode(r.Response.(*wire.PushConfigResponse).ErrorCode); err != nil {
			result = err.Message
		}
		return fmt.Sprintf("PushConfig with %d configs%s -> %s", len(req.Configs()), sincePrevious, result)
	case *wire.DescribeClientConfigsRequest:
		overrides, _ := r.Polled()
		return fmt.Sprintf("DescribeClientConfigs%s -> %s", sincePrevious, cmp.Or(strings.Join(overrides, " "), "no overrides"))
	case *kmsg.JoinGroupRequest:
		return fmt.Sprintf("JoinGroup session.timeout.ms=%d", req.SessionTimeoutMillis)
	case *kmsg.SyncGroupRequest:
		return fmt.Sprintf("SyncGroup generation=%d", req.Generation)
	case *kmsg.HeartbeatRequest:
		return fmt.Sprintf("Heartbeat generation=%d", req.Generation)
	case *kmsg.ProduceRequest:
		acks := dynconfig.Text(dynconfig.Acks, int32(req.Acks))
		return fmt.Sprintf("Produce acks=%s to %s", acks, b.topicName(req.Topics[0].Topic, req.Topics[0].TopicID))
	case *kmsg.FetchRequest:
		if len(req.Topics) > 0 {
			return "Fetch from " + b.topicName(req.Topics[0].Topic, req.Topics[0].TopicID)
		}
	}
	return ""
}

// topicName resolves a topic. Recent request versions carry its ID instead of its name.
func (b *broker) topicName(name string, id [16]byte) string {
	if name != "" {
		return name
	}
	return b.Kfake().TopicIDInfo(id).Topic
}
