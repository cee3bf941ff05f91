// Package grouping says which clients are one application, as people think of them.
package grouping

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/pushconfig"
)

var (
	// ofStreams are the client ids of a Streams program. Without a client.id they have a UUID.
	ofStreams   = regexp.MustCompile(`^(.+?)(?:-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})?-(StreamThread-\d+-.*|StateUpdater-\d+-.*|global-consumer|admin)$`)
	ofConnector = regexp.MustCompile(`^connector-(?:producer|consumer|adminclient|dlq-producer|dlq-adminclient)-(.+?)(?:-\d+)?$`)
	numbered    = regexp.MustCompile(`^(.+)-\d{1,2}$`) // by Spring
	madeUp      = regexp.MustCompile(`^(?:(?:.+-)?producer|consumer|consumer-.+|adminclient|.+-admin)-\d+$`)
)

// guess returns what people call the application of a client. That is its client id, unless Java
// or a framework made that up. A name that is unsure holds only if another client has it too.
func guess(r *pushconfig.Report) (name string, unsure bool) {
	if !strings.HasPrefix(r.Software, "apache-kafka-java/") {
		return ClientName(r), false
	}
	if m := ofConnector.FindStringSubmatch(r.ClientID); m != nil {
		return m[1], false
	}
	if m := ofStreams.FindStringSubmatch(r.ClientID); m != nil {
		return m[1], r.ClientID == m[1]+"-admin"
	}
	if program, _, _ := strings.Cut(r.Application, "@"); program != "" && (r.ClientID == "" || madeUp.MatchString(r.ClientID)) {
		return program, false
	}
	return numbered.ReplaceAllString(ClientName(r), "$1"), false
}

// ClientName returns the client ID. For a withheld ID it returns a placeholder with the most
// stable name that the client does report, which keeps unrelated clients apart.
func ClientName(r *pushconfig.Report) string {
	if r.Withheld.ClientID == "" {
		return r.ClientID
	}
	program, _, _ := strings.Cut(r.Application, "@")
	return "withheld (" + cmp.Or(program, r.Group, r.Instance) + ")"
}

// Key names an application.
type Key struct {
	Name string `json:"application"`
	User string `json:"user"`
}

// Name is what one client tells of its application.
type Name struct {
	key      Key
	clientID string
	unsure   bool
}

// NameOf returns that of a client.
func NameOf(r *pushconfig.Report) Name {
	name, unsure := guess(r)
	return Name{Key{name, r.User}, r.ClientID, unsure}
}

// Group returns the clients of each application.
func Group[C any](clients []C, nameOf func(C) Name) map[Key][]C {
	all := make(map[Key][]C)
	for _, unsure := range []bool{false, true} {
		for _, c := range clients {
			if n := nameOf(c); n.unsure == unsure {
				if unsure && !slices.ContainsFunc(all[n.key], func(other C) bool { return nameOf(other).clientID != n.key.Name }) {
					n.key.Name = n.clientID
				}
				all[n.key] = append(all[n.key], c)
			}
		}
	}
	return all
}

// IsName reports whether the values of a key differ among the clients of an application by their nature.
func IsName(key string) bool {
	switch key {
	case "bootstrap.servers", "client.id", "client.rack", "group.id", "group.instance.id", "transactional.id":
		return true
	}
	return false
}
