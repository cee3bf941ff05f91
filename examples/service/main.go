// This service consumes orders and produces a receipt for each. It is meant to be copied: it logs JSON through slog,
// authenticates with SCRAM, logs the status of its clients, and shuts down cleanly on SIGTERM. Its tests need no broker.
// Run each command in its own terminal:
//
//	go run ./cmd/kcfg broker      # keeps running
//	go run ./cmd/kcfg setup --interval 2s --bootstrap-server localhost:9092
//	go run ./examples/producer    # keeps running
//	go run ./examples/service     # keeps running
//	go run ./cmd/kcfg alter --user ANONYMOUS --client-id receipts-consumer --set fetch.max.wait.ms=1000 --yes --bootstrap-server localhost:9092
//
// Within a few seconds, the service logs "kcfg: override applied". In production, set KAFKA_USER and KAFKA_PASSWORD,
// which turn on TLS and SCRAM.
package main

import (
	"context"
	"flag"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/kcfg-go/kcfg/sensitive"
)

func main() {
	brokers := flag.String("brokers", "localhost:9092", "the brokers' `addresses`, separated by commas")
	flag.Parse()
	log := slog.New(slog.NewJSONHandler(os.Stderr, nil))
	if err := run(log, strings.Split(*brokers, ",")); err != nil {
		log.Error("the service failed", "err", err)
		os.Exit(1) // after run has closed the clients
	}
}

func run(log *slog.Logger, brokers []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s, err := newService(log, config{
		brokers:     brokers,
		user:        os.Getenv("KAFKA_USER"),
		password:    sensitive.NewSecret(os.Getenv("KAFKA_PASSWORD")),
		release:     os.Getenv("RELEASE"),
		registryURL: os.Getenv("REGISTRY_URL"),
	})
	if err != nil {
		return err
	}
	defer s.close()
	return s.run(ctx)
}
