package kafkatest

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
)

// Request is an entry in a node's request log.
type Request struct {
	Node      int
	Key       int16
	Name      string // as in the log, such as API_VERSIONS
	Version   int16
	ClientID  string
	Principal string // such as User:alice
	Listener  string // PLAINTEXT, SASL_PLAINTEXT or SSL

	// Body and Response are the contents as Kafka prints them, without records.
	Body, Response json.RawMessage
}

// Requests returns the logged requests with the given client ID, ordered by node and then by the time of the
// response. Kafka logs a request only after it has sent the response.
func (c *Cluster) Requests(clientID string) (requests []Request, err error) {
	quotedID, err := json.Marshal(clientID)
	if err != nil {
		return nil, fmt.Errorf("kafkatest: client id: %w", err)
	}
	err = c.scanLogs("requests.log", `"clientId":`+string(quotedID), func(n *node, line string) error {
		var r struct {
			RequestHeader struct {
				RequestAPIKey     int16
				RequestAPIKeyName string
				RequestAPIVersion int16
			}
			Request, Response   json.RawMessage
			Principal, Listener string
		}
		h := &r.RequestHeader
		err := json.Unmarshal([]byte(strings.TrimPrefix(line, "Completed request:")), &r)
		requests = append(requests, Request{n.id, h.RequestAPIKey, h.RequestAPIKeyName, h.RequestAPIVersion, clientID, r.Principal, r.Listener, r.Request, r.Response})
		return err
	})
	return requests, err
}

// Decision is an entry in a node's authorizer log.
type Decision struct {
	Node      int
	Allowed   bool
	Operation string // such as DESCRIBE
	Resource  string // such as Topic:LITERAL:orders
	Request   string // such as Metadata
}

var decisionLine = regexp.MustCompile(` is (Allowed|Denied) operation = (\S+) from host = \S+ on resource = (.+) for request = (\S+) with`)

// Decisions returns the authorizer's decisions about a principal, such as User:alice, ordered by node and
// then by time.
func (c *Cluster) Decisions(principal string) (decisions []Decision, err error) {
	err = c.scanLogs("decisions.log", "Principal = "+principal+" is ", func(n *node, line string) error {
		m := decisionLine.FindStringSubmatch(line)
		if m == nil {
			return fmt.Errorf("not a line of the authorizer: %.80q", line)
		}
		decisions = append(decisions, Decision{n.id, m[1] == "Allowed", m[2], m[3], m[4]})
		return nil
	})
	return decisions, err
}

// scanLogs calls f for each complete line that contains text, in the named log of every node.
func (c *Cluster) scanLogs(name, text string, f func(n *node, line string) error) error {
	for _, n := range c.nodes {
		log, err := os.ReadFile(n.file(name))
		if err != nil {
			return fmt.Errorf("kafkatest: node %d: %w", n.id, err)
		}
		for line := range strings.Lines(string(log)) {
			if strings.Contains(line, text) && strings.HasSuffix(line, "\n") {
				if err := f(n, strings.TrimSpace(line)); err != nil {
					return fmt.Errorf("kafkatest: %s of node %d: %w", name, n.id, err)
				}
			}
		}
	}
	return nil
}
