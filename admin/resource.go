package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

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

// acl returns the resource that has the rights on r.
func (r Resource) acl() (t kmsg.ACLResourceType, name string) {
	switch r.Type {
	case kmsg.ConfigResourceTypeTopic:
		return kmsg.ACLResourceTypeTopic, r.Name
	case kmsg.ConfigResourceTypeGroupConfig:
		return kmsg.ACLResourceTypeGroup, r.Name
	}
	return kmsg.ACLResourceTypeCluster, "kafka-cluster"
}

// checkResources returns for each resource why it is not sent.
func (a *Client) checkResources(all []Resource) []error {
	errs := duplicates(all)
	for i, r := range all {
		errs[i] = cmp.Or(errs[i], a.checkName(identifier.ConfigResource, r.Name))
	}
	return errs
}

// duplicates returns an error for each element that occurs more than once.
func duplicates[T comparable](all []T) []error {
	times := make(map[T]int)
	for _, one := range all {
		times[one]++
	}
	errs := make([]error, len(all))
	for i, one := range all {
		if times[one] > 1 {
			errs[i] = cfgerrors.ErrDuplicateResource
		}
	}
	return errs
}

// answers are what brokers said about resources.
type answers struct {
	got     map[Resource]answer
	missing error // of a resource without an answer
}

type answer struct {
	code    int16
	message *string
	configs []kmsg.DescribeConfigsResponseResourceConfig
}

// err returns the error of a resource, without the values that were sent.
func (a answers) err(r Resource, operation string, values ...string) error {
	got, ok := a.got[r]
	if !ok {
		return a.missing
	}
	message := ""
	if got.message != nil {
		message = *got.message
	}
	on := r.String()
	if t, _ := r.acl(); t == kmsg.ACLResourceTypeCluster {
		on = "cluster"
	}
	err := cfgerrors.WithOperation(cfgerrors.FromCode(got.code, message, values...), operation, on)
	if got.code == kerr.InvalidRequest.Code || got.code == kerr.InvalidTopicException.Code {
		if long := identifier.Check(identifier.ConfigResource, r.Name); long != nil {
			return fmt.Errorf("%w: %w", long, err) // Kafka has no code of its own for this
		}
	}
	return err
}

// send sends a request about resources to the brokers that it is for.
func (a *Client) send(ctx context.Context, req kmsg.Request) answers {
	got := make(map[Resource]answer)
	var errs []error
	for _, s := range a.cl.RequestSharded(ctx, req) {
		switch resp := s.Resp.(type) {
		case *kmsg.DescribeConfigsResponse:
			for _, r := range resp.Resources {
				got[Resource{r.ResourceType, r.ResourceName}] = answer{r.ErrorCode, r.ErrorMessage, r.Configs}
			}
		case *kmsg.IncrementalAlterConfigsResponse:
			for _, r := range resp.Resources {
				got[Resource{r.ResourceType, r.ResourceName}] = answer{r.ErrorCode, r.ErrorMessage, nil}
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
	return answers{got, errors.Join(errs...)}
}

// join returns one error for those of several resources or entities.
func join[N fmt.Stringer](verb string, names []N, errs []error) error {
	var all []error
	for i, err := range errs {
		if err != nil {
			all = append(all, errtext.Errorf("%s %s: %w", verb, names[i], err))
		}
	}
	return errtext.Public(errors.Join(all...))
}
