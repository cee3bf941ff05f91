// This program produces one record with client.New, and exits without closing its client. It must differ from
// ../bare only in how it creates the client.
package main

import (
	"context"
	"log"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
)

func main() {
	seed, clientID, acks := os.Args[1], os.Args[2], os.Args[3]
	opts := []kgo.Opt{kgo.SeedBrokers(seed), kgo.ClientID(clientID), kgo.DefaultProduceTopic("orders"), kgo.ProducerLinger(0)}
	if acks == "1" {
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	cl, err := client.New(opts)
	if err != nil {
		log.Fatal(err)
	}
	if err := cl.ProduceSync(context.Background(), kgo.StringRecord("v")).FirstErr(); err != nil {
		log.Fatal(err)
	}
}
