package kcfgtest

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AddUser lets clients authenticate with SASL PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. Clients without SASL still
// connect. A second call for a name replaces its password. SCRAM needs a name in ASCII and no authorization ID.
//
// As on Kafka, a wrong password or an unknown user fails with SASL_AUTHENTICATION_FAILED.
func (c *Cluster) AddUser(name, password string) {
	c.t.Helper()
	c.users.add(c.t, name, password)
}

// AddUser is like [Cluster.AddUser].
func (b *Broker) AddUser(name, password string) {
	b.t.Helper()
	b.users.add(b.t, name, password)
}

// users holds the SASL users of a kfake cluster. kfake checks SCRAM, but it takes PLAIN users only at startup.
type users struct {
	admin     *kadm.Client
	passwords sync.Map // by name, for PLAIN
}

func newUsers(fake *kfake.Cluster, cl *kgo.Client) *users {
	u := &users{admin: kadm.NewClient(cl)}
	fake.ControlKey(kmsg.SASLAuthenticate.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		return req.ResponseKind(), nil, u.acceptsPlain(string(req.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes))
	})
	return u
}

func (u *users) add(t testing.TB, name, password string) {
	t.Helper()
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} { // a request can name a user only once
		results, err := u.admin.AlterUserSCRAMs(context.Background(), nil, []kadm.UpsertSCRAM{{User: name, Mechanism: mechanism, Iterations: 4096, Password: password}})
		if err := cmp.Or(err, results.Error()); err != nil {
			t.Fatal("kcfgtest: AddUser:", err)
		}
	}
	u.passwords.Store(name, password)
}

// acceptsPlain reports whether a SASL message is a PLAIN message with a user's current password.
func (u *users) acceptsPlain(message string) bool {
	authorizationID, rest, _ := strings.Cut(message, "\x00")
	name, password, _ := strings.Cut(rest, "\x00")
	current, _ := u.passwords.Load(name)
	return current == password && (authorizationID == "" || authorizationID == name) // Kafka refuses any other ID
}
