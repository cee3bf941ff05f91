package kafkatest

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
)

// Request is an entry in a node's request log.
type Request struct {
	Name string // as in the log, such as API_VERSIONS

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
	field := `"clientId":` + string(quotedID)
	for _, n := range c.nodes {
		log, err := os.ReadFile(n.file("requests.log"))
		if err != nil {
			return nil, fmt.Errorf("kafkatest: node %d: %w", n.id, err)
		}
		for line := range strings.Lines(string(log)) {
			if !strings.Contains(line, field) || !strings.HasSuffix(line, "\n") { // the last line may be incomplete
				continue
			}
			var r struct {
				RequestHeader     struct{ RequestAPIKeyName string }
				Request, Response json.RawMessage
			}
			if err := json.Unmarshal([]byte(strings.TrimPrefix(strings.TrimSpace(line), "Completed request:")), &r); err != nil {
				return nil, fmt.Errorf("kafkatest: requests.log of node %d: %w", n.id, err)
			}
			requests = append(requests, Request{r.RequestHeader.RequestAPIKeyName, r.Request, r.Response})
		}
	}
	return requests, nil
}
