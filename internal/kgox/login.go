package kgox

import (
	"crypto/tls"
	"net"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// Login holds the options that decide which user a client authenticates as.
type Login []reflect.Value

// LoginOf returns the Login of a client whose dialer is not wrapped yet.
func LoginOf(cl *kgo.Client) Login {
	secure := Option[*tls.Config](cl, kgo.DialTLSConfig)
	login := Login{reflect.ValueOf(secure)}
	mechanisms := Option[[]sasl.Mechanism](cl, kgo.SASL)
	for _, m := range mechanisms {
		login = append(login, reflect.ValueOf(m))
	}
	// Without SASL, the application's own dialer can present a certificate. kgo's default dialer is new for each client.
	dial := Option[DialFunc](cl, kgo.Dialer)
	if len(mechanisms) == 0 && secure == nil && !SameCode[DialFunc](dial, new(net.Dialer).DialContext) {
		login = append(login, reflect.ValueOf(dial))
	}
	return login
}

// Equal reports whether both logins come from the very same options. It compares reflect.Values, because that
// compares the addresses of closures, which Go cannot do otherwise.
func (l Login) Equal(other Login) bool { return slices.Equal(l, other) }
