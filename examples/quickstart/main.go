// The quickstart shows what the library does, and needs no Kafka:
//
//	go run ./examples/quickstart
//
// It runs the application in app.go twice: on the reference broker, which serves the RPCs, and on a
// broker that has only Kafka's released APIs. This file plays the operator. Each line with a
// timestamp is something that the broker or a client observed.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// These are the client IDs in app.go.
const (
	producerID = "orders-api"
	consumerID = "billing"
)

func main() {
	// The tour needs kcfg turned on and its default topics, whatever this shell sets for real applications.
	check(os.Unsetenv("KCFG_DISABLED"))
	check(os.Unsetenv("KCFG_TOPICS_PREFIX"))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	runWithRPCs(ctx)
	runWithTopics(ctx)
	fmt.Println("\nOK")
}

func runWithRPCs(ctx context.Context) {
	b := startBroker(fakebroker.Policy(nil), fakebroker.DynamicConfigs())
	defer b.close()
	b.Script(fakebroker.Fault{Keys: []int16{client.DefaultProtocol().PushConfigKey}, Code: kerr.RequestTimedOut.Code, Count: 2})

	fmt.Println("1. A producer pushes its configs (KIP-1324). The broker fails the first two pushes.")
	producer, err := newProducer(b.Addrs())
	check(err)
	defer start(ctx, producer, produce)()
	b.show(ctx, producerID, "ApiVersions")
	b.show(ctx, producerID, "PushConfig")
	b.show(ctx, producerID, "PushConfig")
	push := b.show(ctx, producerID, "PushConfig .* accepted")
	for _, withheld := range producer.Status().HeldBack {
		// These keys are constants. A key from a file can contain a secret, so print withheld.String() for those.
		b.print(event{push.timestamp, producerID, fmt.Sprintf("withheld %s: %s", withheld.Key, withheld.Reason)})
	}

	fmt.Printf("\n2. A consumer starts. Both clients poll every metadata.max.age.ms=%d, less jitter.\n", pollInterval.Milliseconds())
	consumer, err := newConsumer(b.Addrs())
	check(err)
	defer start(ctx, consumer, consume)()
	b.show(ctx, consumerID, "DescribeClientConfigs")
	b.show(ctx, consumerID, "JoinGroup")
	b.show(ctx, consumerID, "SyncGroup generation=1$")
	b.show(ctx, producerID, "Produce")

	fmt.Println("\n3. The operator overrides the session timeout (KIP-649). The generation stays the same.")
	fmt.Println("   On Apache Kafka, which lacks KIP-649, the group still rebalances once.")
	b.alter(ctx, consumerID, admin.Alteration{Set: map[string]string{dynconfig.SessionTimeout: "60000"}})
	b.show(ctx, consumerID, "DescribeClientConfigs .*session.timeout.ms")
	b.show(ctx, consumerID, "JoinGroup session.timeout.ms=60000")
	b.show(ctx, consumerID, "Heartbeat generation=1$")

	fmt.Println("\n4. The operator raises acks from 1 to all.")
	b.alter(ctx, producerID, admin.Alteration{Set: map[string]string{dynconfig.Acks: "all"}})
	b.show(ctx, producerID, "DescribeClientConfigs .*acks")
	b.show(ctx, producerID, "Produce acks=all")

	fmt.Println("\n5. The operator removes the override, and acks returns to its configured value.")
	b.alter(ctx, producerID, admin.Alteration{Delete: []string{dynconfig.Acks}})
	b.show(ctx, producerID, "DescribeClientConfigs .*no overrides")
	b.show(ctx, producerID, "Produce acks=1")
}

func runWithTopics(ctx context.Context) {
	b := startBroker()
	defer b.close()
	_, err := b.admin.Setup(ctx, admin.Setup{Interval: time.Second})
	check(err)

	fmt.Println("\n6. Released Kafka lacks the RPCs. After \"kcfg setup\", the same code uses two topics.")
	producer, err := newProducer(b.Addrs())
	check(err)
	defer start(ctx, producer, produce)()
	b.show(ctx, producerID, "Produce acks=1 to orders")
	b.show(ctx, producerID, "Produce .* to _kcfg_clients")
	b.alter(ctx, producerID, admin.Alteration{Set: map[string]string{dynconfig.Acks: "all"}})
	b.show(ctx, operatorID, "Produce .* to _kcfg_dynamic_configs")
	b.show(ctx, producerID, "Fetch from _kcfg_dynamic_configs")
	b.show(ctx, producerID, "Produce acks=all to orders")
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
