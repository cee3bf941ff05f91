package brokerconfig

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
)

// scramTimeout is short, because proxies and other services can leave the request unanswered.
const scramTimeout = 1500 * time.Millisecond

// DescribeSCRAM returns the SCRAM credentials of a user or of all users, with the keys and values that kafka-configs.sh
// lists. Brokers reveal no secret. Other entities have no credentials.
func (s *Client) DescribeSCRAM(ctx context.Context, entity Entity) (out []Entry, err error) {
	var names []string // none stands for all
	switch user := entity[0]; {
	case len(entity) > 1 || user.Type != "user" || user.Name == nil && !user.AnyName:
		return nil, nil
	case !user.AnyName:
		names = []string{*user.Name}
	}
	ctx, cancel := context.WithTimeout(ctx, scramTimeout)
	defer cancel()
	connect.AskSeedNext(s.Kgo)
	described, err := kadm.NewClient(s.Kgo).DescribeUserSCRAMs(ctx, names...)
	for _, user := range described.Sorted() {
		if !errors.Is(user.Err, kerr.ResourceNotFound) {
			err = errors.Join(err, user.Err)
		}
		for _, c := range user.CredInfos {
			value := fmt.Sprint("iterations=", c.Iterations)
			out = append(out, Entry{Entity: Entity{{Type: "user", Name: &user.User}}, Key: c.Mechanism.String(), Value: &value, Source: "credential", ReadOnly: true})
		}
	}
	return out, err
}
