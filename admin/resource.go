package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/identifier"
)

// Resource identifies a topic, broker, group or client metrics subscription. A broker's name is its
// ID. A broker resource with an empty name selects the cluster-wide broker defaults.
type Resource struct {
	Type kmsg.ConfigResourceType
	Name string
}

// String formats the resource, for example as topic "orders", broker "1", group config "g" or
// cluster.
func (r Resource) String() string {
	if r == (Resource{Type: kmsg.ConfigResourceTypeBroker}) {
		return "cluster"
	}
	return strings.ToLower(strings.ReplaceAll(r.Type.String(), "_", " ")) + " " + strconv.QuoteToASCII(r.Name)
}

// aclResource returns the ACL resource that controls access to the configs of r.
func (r Resource) aclResource() (t kmsg.ACLResourceType, name string) {
	switch r.Type {
	case kmsg.ConfigResourceTypeTopic:
		return kmsg.ACLResourceTypeTopic, r.Name
	case kmsg.ConfigResourceTypeGroupConfig:
		return kmsg.ACLResourceTypeGroup, r.Name
	}
	return kmsg.ACLResourceTypeCluster, "kafka-cluster"
}

// checkResources returns one error per resource, which is nil if the resource can be sent.
func (a *Client) checkResources(all []Resource) []error {
	errs := duplicateErrors(all)
	for i, r := range all {
		errs[i] = cmp.Or(errs[i], a.checkName(identifier.ConfigResource, r.Name))
	}
	return errs
}

// duplicateErrors returns one error per element, which is nil unless the element occurs more than once.
func duplicateErrors[T comparable](all []T) []error {
	counts := make(map[T]int)
	for _, element := range all {
		counts[element]++
	}
	errs := make([]error, len(all))
	for i, element := range all {
		if counts[element] > 1 {
			errs[i] = cfgerrors.ErrDuplicateResource
		}
	}
	return errs
}

// configResponses holds the brokers' responses to a config request, by resource.
type configResponses struct {
	byResource map[Resource]resourceResponse
	missingErr error // the error for a resource that no response includes
}

type resourceResponse struct {
	code    int16
	message *string
	configs []kmsg.DescribeConfigsResponseResourceConfig
}

// err returns the error for a resource, or nil. It redacts values from the broker's message.
func (c configResponses) err(r Resource, operation string, values ...string) error {
	got, ok := c.byResource[r]
	if !ok {
		return c.missingErr
	}
	resource := r.String()
	if t, _ := r.aclResource(); t == kmsg.ACLResourceTypeCluster {
		resource = "cluster"
	}
	err := cfgerrors.WithOperation(cfgerrors.FromCode(got.code, *cmp.Or(got.message, new("")), values...), operation, resource)
	if got.code == kerr.InvalidRequest.Code || got.code == kerr.InvalidTopicException.Code {
		if tooLong := identifier.Check(identifier.ConfigResource, r.Name); tooLong != nil {
			return fmt.Errorf("%w: %w", tooLong, err) // Kafka has no specific error code for a long name
		}
	}
	return err
}

// sendAlterRequest splits a request among the brokers that are responsible for its resources. kgo would do that too,
// but without checking their cluster.
func (a *Client) sendAlterRequest(ctx context.Context, req *kmsg.IncrementalAlterConfigsRequest) []kgo.ResponseShard {
	const anyBroker = -1
	byBroker := make(map[int][]kmsg.IncrementalAlterConfigsRequestResource)
	for _, r := range req.Resources {
		id, err := strconv.Atoi(r.ResourceName)
		if err != nil || id < 0 || r.ResourceType != kmsg.ConfigResourceTypeBroker && r.ResourceType != kmsg.ConfigResourceTypeBrokerLogger {
			id = anyBroker
		}
		byBroker[id] = append(byBroker[id], r)
	}
	shards := make([]kgo.ResponseShard, len(byBroker))
	var wg sync.WaitGroup
	for i, id := range slices.Sorted(maps.Keys(byBroker)) {
		part, shard := *req, &shards[i]
		part.Resources = byBroker[id]
		wg.Go(func() {
			if id == anyBroker {
				shard.Resp, shard.Err = a.brokers().Request(ctx, &part)
			} else {
				shard.Resp, shard.Err = a.brokers().RequestFrom(ctx, id, &part)
			}
		})
	}
	wg.Wait()
	return shards
}

// newConfigResponses collects the responses to a DescribeConfigs or IncrementalAlterConfigs request.
func newConfigResponses(req kmsg.Request, shards []kgo.ResponseShard) configResponses {
	got := make(map[Resource]resourceResponse)
	var errs []error
	for _, s := range shards {
		switch resp := s.Resp.(type) {
		case *kmsg.DescribeConfigsResponse:
			for _, r := range resp.Resources {
				got[Resource{r.ResourceType, r.ResourceName}] = resourceResponse{r.ErrorCode, r.ErrorMessage, r.Configs}
			}
		case *kmsg.IncrementalAlterConfigsResponse:
			for _, r := range resp.Resources {
				got[Resource{r.ResourceType, r.ResourceName}] = resourceResponse{r.ErrorCode, r.ErrorMessage, nil}
			}
		}
		if errors.Is(s.Err, kgo.ErrClientClosed) {
			s.Err = cfgerrors.ErrClosed
		}
		if s.Err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), s.Err))
		}
	}
	if errs == nil {
		errs = append(errs, errors.New("the broker's response does not include the resource"))
	}
	return configResponses{got, errors.Join(errs...)}
}

// joinErrors joins the errors of several resources or entities, each prefixed with the operation and the
// name.
func joinErrors[N fmt.Stringer](operation string, names []N, errs []error) error {
	var all []error
	for i, err := range errs {
		if err != nil {
			all = append(all, errtext.Errorf("%s %s: %w", operation, names[i], err))
		}
	}
	return errtext.Join(all)
}
