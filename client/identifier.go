package client

import (
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/identifier"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// IdentifierType is a category of name whose length KIP-1233 limits.
type IdentifierType string

// These are the identifier types. The limit is 249 characters unless noted otherwise. As in Java,
// characters are counted in UTF-16 code units.
const (
	IdentifierTopic           IdentifierType = "topic"
	IdentifierGroup           IdentifierType = "group"
	IdentifierGroupInstance   IdentifierType = "group instance"
	IdentifierClientID        IdentifierType = "client id"
	IdentifierTransactionalID IdentifierType = "transactional id"
	IdentifierRack            IdentifierType = "rack"
	IdentifierConfigResource  IdentifierType = "config resource"
	IdentifierACLResource     IdentifierType = "ACL resource"
	IdentifierACLPrincipal    IdentifierType = "ACL principal"
	IdentifierACLHost         IdentifierType = "ACL host"
	IdentifierMember          IdentifierType = "member"          // 36 characters, for client-generated IDs
	IdentifierOffsetMetadata  IdentifierType = "offset metadata" // 4096 bytes, Kafka's default of offset.metadata.max.bytes
)

// CheckIdentifier returns a *cfgerrors.IdentifierTooLargeError if value is longer than KIP-1233
// allows. The KIP proposes that brokers reject such names from Kafka 5.0.
func CheckIdentifier(t IdentifierType, value string) error {
	return identifier.Check(string(t), value)
}

// checkIdentifiers returns an error that lists every name in the client's options that is longer than
// KIP-1233 allows.
func checkIdentifiers(cl *kgo.Client) error {
	var errs []error
	check := func(t IdentifierType, opt string, names ...string) {
		for _, name := range names {
			if err := CheckIdentifier(t, name); err != nil {
				errs = append(errs, errtext.Errorf("%s: %w", opt, err))
			}
		}
	}
	check(IdentifierClientID, "kgo.ClientID", kgox.Option[string](cl, kgo.ClientID))
	check(IdentifierGroup, "kgo.ConsumerGroup", kgox.Option[string](cl, kgo.ConsumerGroup))
	check(IdentifierGroup, "kgo.ShareGroup", kgox.Option[string](cl, kgo.ShareGroup))
	check(IdentifierGroupInstance, "kgo.InstanceID", kgox.Option[string](cl, kgo.InstanceID))
	check(IdentifierTransactionalID, "kgo.TransactionalID", kgox.Option[string](cl, kgo.TransactionalID))
	check(IdentifierRack, "kgo.Rack", kgox.Option[string](cl, kgo.Rack))
	check(IdentifierTopic, "kgo.DefaultProduceTopic", kgox.Option[string](cl, kgo.DefaultProduceTopic))
	if !kgox.Option[bool](cl, kgo.ConsumeRegex) { // regular expressions are never sent to brokers
		check(IdentifierTopic, "kgo.ConsumeTopics", kgox.Option[[]string](cl, kgo.ConsumeTopics)...)
	}
	partitions := kgox.Option[map[string]map[int32]kgo.Offset](cl, kgo.ConsumePartitions)
	check(IdentifierTopic, "kgo.ConsumePartitions", slices.Sorted(maps.Keys(partitions))...)
	return errtext.Public(errors.Join(errs...))
}

// checkIdentifiersInOpts runs checkIdentifiers on the options of a client that does not exist yet. Call it
// only if the self-test passed.
func checkIdentifiersInOpts(kopts []kgo.Opt) error {
	var tooLong error
	if err := kgox.Inspect(kopts, func(cl *kgo.Client) { tooLong = checkIdentifiers(cl) }); err != nil {
		return errtext.Public(err)
	}
	return tooLong
}
