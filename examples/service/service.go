package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/sensitive"
)

// shutdownTimeout is how long the service may take to finish its orders after a signal.
const shutdownTimeout = 10 * time.Second

type config struct {
	brokers     []string
	user        string           // empty for a local broker without TLS and SASL
	password    sensitive.Secret // prints as [redacted]
	release     string
	registryURL string // kcfg withholds it if it contains a password
}

type service struct {
	log                *slog.Logger
	producer, consumer *client.Client
}

// newService creates the clients. It works while Kafka is down. Tests pass their cluster's options as last.
func newService(log *slog.Logger, cfg config, last ...kgo.Opt) (*service, error) {
	common := []kgo.Opt{kgo.SeedBrokers(cfg.brokers...), kgo.WithLogger(kgoLogger{log})}
	if cfg.user == "" {
		common = append(common, kgo.AllowAutoTopicCreation())
	} else {
		auth := scram.Auth{User: cfg.user, Pass: cfg.password.Reveal()}
		common = append(common, kgo.DialTLSConfig(new(tls.Config)), kgo.SASL(auth.AsSha512Mechanism()))
	}
	newClient := func(opts ...kgo.Opt) (*client.Client, error) {
		return client.New(slices.Concat(common, opts, last),
			client.ExtraConfig("receipts.release", cfg.release, sensitive.String),
			client.ExtraConfig("receipts.registry.url", cfg.registryURL, sensitive.String))
	}

	// Overrides address the client ID, so it contains no host name or version.
	producer, err := newClient(kgo.ClientID("receipts-producer"), kgo.DefaultProduceTopic("receipts"))
	if err != nil {
		return nil, err
	}
	consumer, err := newClient(kgo.ClientID("receipts-consumer"), kgo.ConsumerGroup("receipts"), kgo.ConsumeTopics("orders"))
	if err != nil {
		producer.Close()
		return nil, err
	}
	return &service{log, producer, consumer}, nil
}

// run handles orders until ctx ends. It then finishes the orders that it has polled, and commits them.
func (s *service) run(ctx context.Context) error {
	var background sync.WaitGroup
	defer background.Wait()
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	background.Go(func() { s.logStatusUntil(work) })
	// No context can cancel a record that an idempotent producer has sent, so only Close ends its wait in an outage.
	defer context.AfterFunc(ctx, func() { time.AfterFunc(shutdownTimeout, func() { cancel(); s.producer.Close() }) })()

	for ctx.Err() == nil {
		fetches := s.consumer.PollFetches(ctx)
		fetches.EachError(func(topic string, partition int32, err error) {
			if ctx.Err() == nil {
				s.log.Error("cannot fetch", "topic", topic, "partition", partition, "err", err)
			}
		})
		var receipts []*kgo.Record
		for order := range fetches.RecordsAll() {
			receipts = append(receipts, &kgo.Record{Key: order.Key, Value: fmt.Appendf(nil, "receipt for %s", order.Value)})
		}
		// kgo commits these orders only after the next poll, so returning here loses none of them.
		if err := s.producer.ProduceSync(work, receipts...).FirstErr(); err != nil {
			return fmt.Errorf("producing receipts: %w", err)
		}
	}
	return s.consumer.CommitUncommittedOffsets(work)
}

// logStatusUntil logs the status every minute, and once more when ctx ends. An error in the status never stops the
// service, because the clients keep working while their syncs fail.
func (s *service) logStatusUntil(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-time.After(time.Minute):
		case <-ctx.Done():
		}
		s.log.Info("status of the Kafka clients", "producer", s.producer.Status(), "consumer", s.consumer.Status())
	}
}

// close leaves the group, and lets operators see that the clients have stopped.
func (s *service) close() {
	s.consumer.Close()
	s.producer.Close()
}

// kgoLogger passes the lines of kgo and kcfg to slog. The module github.com/twmb/franz-go/plugin/kslog does the same.
type kgoLogger struct{ log *slog.Logger }

// Level implements kgo.Logger.
func (kgoLogger) Level() kgo.LogLevel { return kgo.LogLevelInfo }

// Log implements kgo.Logger.
func (l kgoLogger) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	switch level {
	case kgo.LogLevelError:
		l.log.Error(msg, keyvals...)
	case kgo.LogLevelWarn:
		l.log.Warn(msg, keyvals...)
	default:
		l.log.Info(msg, keyvals...)
	}
}
