package serve

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/pushconfig"
)

var (
	// ofStreams are the client ids of a Streams program. Without a client.id they have a UUID.
	ofStreams   = regexp.MustCompile(`^(.+?)(?:-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})?-(StreamThread-\d+-.*|StateUpdater-\d+-.*|global-consumer|admin)$`)
	ofConnector = regexp.MustCompile(`^connector-(?:producer|consumer|adminclient|dlq-producer|dlq-adminclient)-(.+?)(?:-\d+)?$`)
	madeUp      = regexp.MustCompile(`^(?:(?:.+-)?producer|consumer|consumer-.+|adminclient|.+-admin)-\d+$`)
)

// nameOf returns what people call the application of a client. That is its client id, unless Java
// or a framework made that up. A name that is unsure holds only if another client has it too.
func nameOf(r *pushconfig.Report) (name string, unsure bool) {
	if !strings.HasPrefix(r.Software, "apache-kafka-java/") {
		return r.ClientID, false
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
	return r.ClientID, false
}

// appKey names an application.
type appKey struct{ name, user string }

// byApplication groups clients.
func byApplication(clients []*clientView) map[appKey][]*clientView {
	all := make(map[appKey][]*clientView)
	for _, unsure := range []bool{false, true} {
		for _, c := range clients {
			if key := (appKey{c.name, c.User}); c.unsure == unsure {
				if unsure && !slices.ContainsFunc(all[key], func(other *clientView) bool { return other.ClientID != c.name }) {
					key.name = c.ClientID
				}
				all[key] = append(all[key], c)
			}
		}
	}
	return all
}
