package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Described is the result of DescribeConfigs for one resource.
type Described struct {
	Resource Resource
	Configs  []Config // sorted by key
	Err      error    // nil on success
}

// Config is one configuration entry of a resource. A type or source that kmsg does not know keeps
// the number that the broker sent.
type Config struct {
	Key string `json:"key"`
	// Value is nil if the entry is unset or sensitive.
	Value     *string           `json:"value"`
	Type      kmsg.ConfigType   `json:"type"`
	Source    kmsg.ConfigSource `json:"source"`
	ReadOnly  bool              `json:"readOnly"` // cannot be altered while the broker runs
	Sensitive bool              `json:"sensitive"`
}

// DescribeConfigs returns one result per resource, in the given order. A failure for one resource
// does not affect the others. The returned error joins the errors of all results.
//
// It requires the DescribeConfigs permission on the topic or group, or on the cluster for other
// resources.
func (a *Client) DescribeConfigs(ctx context.Context, resources ...Resource) ([]Described, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	errs := a.checkResources(resources)
	for i, r := range resources {
		if errs[i] == nil {
			reqResource := kmsg.NewDescribeConfigsRequestResource()
			reqResource.ResourceType = r.Type
			reqResource.ResourceName = r.Name
			req.Resources = append(req.Resources, reqResource)
		}
	}
	responses := newConfigResponses(req, a.cl.RequestSharded(ctx, req))
	out := make([]Described, len(resources))
	for i, r := range resources {
		if errs[i] == nil {
			errs[i] = responses.err(r, "DescribeConfigs")
		}
		out[i] = Described{r, convertConfigs(responses.byResource[r].configs), errtext.Public(errs[i])}
	}
	return out, joinErrors("describe", resources, errs)
}

// convertConfigs converts the configs of a response, drops sensitive values and sorts by key.
func convertConfigs(all []kmsg.DescribeConfigsResponseResourceConfig) []Config {
	var out []Config
	for _, c := range all {
		// A password is sensitive, whatever the broker says.
		config := Config{c.Name, c.Value, c.ConfigType, c.Source, c.ReadOnly, c.IsSensitive || c.ConfigType == kmsg.ConfigTypePassword}
		if config.Sensitive {
			config.Value = nil
		}
		out = append(out, config)
	}
	slices.SortFunc(out, func(x, y Config) int { return cmp.Compare(x.Key, y.Key) })
	return out
}

// ConfigAlteration is the input of [Client.AlterConfigs]: a change to the configuration of one
// resource. Keys that are not in Ops keep their values. For overrides, use an [Alteration].
type ConfigAlteration struct {
	Resource Resource
	Ops      []kadm.AlterConfig
}

// ConfigAltered is the result of a [ConfigAlteration]. [Altered] is the result for overrides.
type ConfigAltered struct {
	Resource Resource
	Err      error // nil on success
}

// AlterConfigs changes the configs that brokers keep, such as a topic's or a group's. To change the
// overrides of running clients, use [Client.AlterOverrides].
//
// It applies each [ConfigAlteration] atomically and returns the results in the given order. A
// refused alteration does not affect the others. The returned error joins the errors of all
// results. With validateOnly, it runs every check without changing anything.
//
// Do not set or delete min.insync.replicas while a partition of the topic has no leader, or for the broker
// defaults, a partition of any topic. With eligible leader replicas (KIP-966), the default from Kafka 4.1, that
// partition can then stay offline after its brokers return, and lose records. Unlike "kcfg alter", AlterConfigs
// does not check for this, even with validateOnly.
//
// Redpanda ignores validateOnly for the cluster-wide broker defaults, and stores the change. With
// validateOnly, that resource therefore gets an error and is not sent if the cluster is Redpanda, or
// if the lookup of the cluster ID fails.
//
// A change is sent only to a broker of the cluster in [ClusterID], or by default, to one of the seeds' cluster.
//
// A key that cannot be altered while the broker runs causes a *cfgerrors.ReadOnlyConfigError.
//
// Errors redact a value only if a broker's message repeats it whole. A message can therefore show a part of a secret, such as
// one word of a JAAS configuration.
//
// It requires the AlterConfigs permission on the topic or group, or on the cluster for other
// resources.
func (a *Client) AlterConfigs(ctx context.Context, validateOnly bool, alterations ...ConfigAlteration) ([]ConfigAltered, error) {
	resources := make([]Resource, len(alterations))
	for i, alteration := range alterations {
		resources[i] = alteration.Resource
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	errs := a.checkResources(resources)
	for i, alteration := range alterations {
		if errs[i] == nil {
			errs[i] = a.checkPolicy(ctx, PolicyRequest{Resource: alteration.Resource, Ops: alteration.Ops, ValidateOnly: validateOnly})
		}
		if errs[i] == nil && validateOnly && alteration.Resource == (Resource{Type: kmsg.ConfigResourceTypeBroker}) {
			errs[i] = a.checkCanValidateDefaults(ctx)
		}
		if errs[i] == nil {
			req.Resources = append(req.Resources, alteration.requestResource())
		}
	}
	var responses configResponses
	if len(req.Resources) > 0 {
		responses = newConfigResponses(req, a.sendAlterRequest(ctx, req))
	}
	out := make([]ConfigAltered, len(alterations))
	for i, r := range resources {
		if errs[i] == nil {
			errs[i] = a.explainReadOnly(ctx, alterations[i], responses.err(r, "AlterConfigs", valuesOf(alterations[i].Ops)...))
		}
		out[i] = ConfigAltered{r, errtext.Public(errs[i])}
	}
	return out, joinErrors("alter", resources, errs)
}

// checkCanValidateDefaults returns an error if the cluster might store a change of the broker defaults despite
// ValidateOnly. Redpanda honors that flag for topics, and refuses to alter single brokers.
func (a *Client) checkCanValidateDefaults(ctx context.Context) error {
	metadata, err := kadm.NewClient(a.cl).BrokerMetadata(ctx)
	switch {
	case a.cl.Context().Err() != nil: // err can be nil, because a closed client still has its cached metadata
		return cfgerrors.ErrClosed
	case err != nil:
		return fmt.Errorf("the change was not validated, because the lookup of the cluster ID failed: %w", err)
	case control.IsRedpanda(metadata.Cluster):
		return errors.New(`the change was not sent, because Redpanda stores a change of the broker defaults even in a dry run; use "rpk cluster config" instead`)
	}
	return nil
}

func (c ConfigAlteration) requestResource() kmsg.IncrementalAlterConfigsRequestResource {
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType = c.Resource.Type
	r.ResourceName = c.Resource.Name
	for _, op := range c.Ops {
		config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		config.Name = op.Name
		config.Op = kmsg.IncrementalAlterConfigOp(op.Op)
		config.Value = op.Value
		r.Configs = append(r.Configs, config)
	}
	return r
}

// explainReadOnly returns a *cfgerrors.ReadOnlyConfigError if a broker refused the alteration and it includes
// read-only keys. Otherwise, it returns refusal unchanged. Kafka has no error code for read-only keys, so
// explainReadOnly describes the resource to find them.
func (a *Client) explainReadOnly(ctx context.Context, alteration ConfigAlteration, refusal error) error {
	if !errors.Is(refusal, kerr.InvalidRequest) && !errors.Is(refusal, kerr.InvalidConfig) {
		return refusal
	}
	r := alteration.Resource
	if r == (Resource{Type: kmsg.ConfigResourceTypeBroker}) {
		// The cluster resource lists only the keys that are set cluster-wide, but a broker lists all keys.
		brokers, err := kadm.NewClient(a.cl).ListBrokers(ctx)
		if err != nil || len(brokers) == 0 {
			return refusal
		}
		r.Name = strconv.Itoa(int(brokers[0].NodeID))
	}
	described, _ := a.DescribeConfigs(ctx, r)
	var keys []string
	for _, c := range described[0].Configs {
		// Kafka marks every key outside its list of dynamic keys as read-only. That includes the dynamic keys of a
		// listener, and those of plugins, which have no type and count as sensitive.
		isUnsure := strings.HasPrefix(c.Key, "listener.name.") || c.Sensitive && c.Type == kmsg.ConfigTypeUnknown
		if c.ReadOnly && !isUnsure && slices.ContainsFunc(alteration.Ops, func(op kadm.AlterConfig) bool { return op.Name == c.Key }) {
			keys = append(keys, c.Key)
		}
	}
	if keys == nil {
		return refusal
	}
	return &cfgerrors.ReadOnlyConfigError{Resource: alteration.Resource.String(), Keys: keys, Err: refusal}
}
