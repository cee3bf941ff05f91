// Client consumes a topic and accepts overrides. For each line on standard input, it syncs and prints the
// state of each override. It is built twice: with the released library and with the current library.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
)

func main() {
	address, id := os.Args[1], os.Args[2]
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cl, err := client.New([]kgo.Opt{kgo.SeedBrokers(address), kgo.ClientID(id), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(100 * time.Millisecond)})
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	go func() {
		for !cl.PollFetches(ctx).IsClientClosed() {
		}
	}()
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		if err := cl.Refresh(ctx); err != nil {
			log.Fatal(err)
		}
		if err := json.NewEncoder(os.Stdout).Encode(cl.Status().Overrides); err != nil {
			log.Fatal(err)
		}
	}
}
