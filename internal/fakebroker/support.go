package fakebroker

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Support determines how a broker advertises the kcfg RPCs in ApiVersions responses, and how it handles them.
// Like Kafka, a broker closes the connection on an RPC that it does not serve.
type Support int

// The kinds of support.
const (
	Supported   Support = iota // serves the RPCs that the options enable; the default
	Unsupported                // behaves like released Kafka
	KeyOnly                    // advertises the API keys without the feature, as if they were other RPCs
	FeatureOnly                // advertises the feature without the API keys
	Unserved                   // advertises both, but responds with UNSUPPORTED_VERSION
)

// SetSupport changes the support of the given brokers, or of all brokers if none is given. Clients see the
// change in ApiVersions on their next connection; see CloseConnections.
func (c *Cluster) SetSupport(s Support, nodes ...int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		if len(nodes) == 0 || slices.Contains(nodes, n.id) {
			n.support = s
		}
	}
}

// serves reports whether a broker with the given support responds to a kcfg API key.
func (c *Cluster) serves(s Support, key int16) bool {
	enabled := c.cfg.dynamicEnabled
	if key == c.cfg.protocol.PushConfigKey {
		enabled = c.cfg.pushEnabled
	}
	return s == Unserved || s == Supported && enabled
}

// advertise adds the kcfg API keys and feature to an ApiVersions response, according to the broker's support.
func (c *Cluster) advertise(n *node, resp *kmsg.ApiVersionsResponse) {
	c.mu.Lock()
	s := n.support
	c.mu.Unlock()
	p := c.cfg.protocol
	advertiseFeature := s == FeatureOnly
	for _, key := range p.Keys() {
		if !c.serves(s, key) && s != KeyOnly {
			continue
		}
		resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key})
		advertiseFeature = advertiseFeature || s != KeyOnly
	}
	if advertiseFeature {
		f := kmsg.ApiVersionsResponseSupportedFeature{Name: p.Feature, MinVersion: 1, MaxVersion: p.FeatureLevel}
		resp.SupportedFeatures = append(resp.SupportedFeatures, f)
	}
}
