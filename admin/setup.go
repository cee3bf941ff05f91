package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Setup is what a cluster needs for its clients. The zero value makes what is missing and
// keeps the rest.
type Setup struct {
	// Name is what operators call the cluster; empty keeps the name that it has.
	Name string
	// Interval is how often clients report and look for overrides, from 1s to 24h. 0 keeps
	// what is set, at first 5m.
	Interval time.Duration
	// ReportsOnly makes only the topic of the reports: no client can be changed.
	ReportsOnly bool
	// Replicas is the replication factor of new topics. 0 takes 3, or the number of brokers
	// if there are fewer.
	Replicas int16
	// Applications and Operators are principals, as in ACLPlan. With ApplyACLs they are
	// given the rights that they need.
	Applications, Operators []string
	ApplyACLs               bool
	// FirstACLs includes the ACLs that may shut others out: see Client.SplitACLs.
	FirstACLs bool
}

// SetupResult is what Client.Setup did.
type SetupResult struct {
	Topics []TopicResult
	// ACLs are the rights of the applications and operators.
	ACLs        []ACL
	ACLsApplied bool
	// FirstACLs are those that may shut others out. ACLs has them only with Setup.FirstACLs.
	FirstACLs []ACL
	// StillChangeable is set after ReportsOnly if the cluster has a topic of overrides.
	StillChangeable bool
}

// TopicResult is what Client.Setup did with a topic.
type TopicResult struct {
	Name    string
	Created bool
	// Settings are those that had another value, sorted by key.
	Settings []TopicSetting
	LeftOut  []LeftOutSetting
}

// LeftOutSetting is a setting that a topic goes without, why, and what that costs.
type LeftOutSetting struct{ Key, Value, Why, Cost string }

// TopicSetting is a setting of a topic with the value that it had.
type TopicSetting struct{ Key, Value, Was string }

// Setup makes the two topics, or changes what differs. Overrides stay as they are. It may
// be run again at any time. Settings that the cluster refuses or ignores are left out, but see
// ErrNoOverrides.
//
// A topic of overrides that was set up for another cluster, or that has records and no
// header, is left alone: the error is a *cfgerrors.NotSetUpError that says what to do.
//
// It needs Create, DescribeConfigs, AlterConfigs, Read and Write on both topics, Write on
// the transactional id that is the name of the topic of the overrides, and with ApplyACLs Alter on the cluster.
func (a *Client) Setup(ctx context.Context, s Setup) (r SetupResult, err error) {
	defer func() { err = errtext.Public(err) }()
	if err := s.check(); err != nil {
		return r, err
	}
	h, err := a.header(ctx, Change{}, nil) // an error here leaves the cluster as it was
	if err != nil {
		return r, err
	}
	s.change(&h)
	names := a.o.names
	if s.ReportsOnly {
		names.Overrides = ""
		r.StillChangeable = h.Version != 0
	}
	topic, err := a.ensure(ctx, reportsTopic(names.Reports, h.Interval()), s.Replicas)
	r.addTopic(topic, err)
	if err == nil && !s.ReportsOnly {
		topic, err = a.ensureOverrides(ctx, s.Replicas, func() error {
			_, err := a.header(ctx, Change{}, s.change)
			return err
		})
		r.addTopic(topic, err)
	}
	if err != nil {
		return r, err
	}
	r.ACLs, r.FirstACLs, err = a.SplitACLs(ctx, requiredACLs(names, ACLPlan{Applications: s.Applications, Operators: s.Operators}))
	if s.FirstACLs {
		r.ACLs = sortACLs(append(r.ACLs, r.FirstACLs...))
	}
	if err == nil && s.ApplyACLs {
		_, err = a.CreateACLs(ctx, r.ACLs)
		r.ACLsApplied = err == nil
	}
	return r, err
}

// addTopic records a topic, unless its setup failed without changing it.
func (r *SetupResult) addTopic(topic TopicResult, err error) {
	if err == nil || topic.Created || len(topic.Settings) > 0 {
		r.Topics = append(r.Topics, topic)
	}
}

func (s Setup) check() error {
	switch {
	case s.Interval != 0 && (s.Interval < dynconfig.MinInterval || s.Interval > dynconfig.MaxInterval):
		return fmt.Errorf("invalid interval %v: must be from 1s to 24h", s.Interval)
	case s.ReportsOnly && (s.Interval != 0 || s.Name != ""):
		return errors.New("a reports-only setup has no overrides topic to store a name or interval; omit both")
	case slices.Contains(slices.Concat(s.Applications, s.Operators), ""):
		return errors.New("a principal is empty; use a name such as User:alice")
	}
	for _, p := range slices.Concat(s.Applications, s.Operators) {
		if _, err := dynconfig.UserName(p); err != nil {
			return err
		}
	}
	return nil
}

func (s Setup) change(h *dynconfig.Header) {
	h.Name = cmp.Or(s.Name, h.Name)
	h.IntervalMillis = cmp.Or(s.Interval.Milliseconds(), h.IntervalMillis)
}

func (a *Client) header(ctx context.Context, c Change, change func(*dynconfig.Header)) (h dynconfig.Header, err error) {
	err = a.talk(ctx, func(ctl *control.Visit) error {
		h, err = ctl.SetHeader(ctx, c.By, c.Reason, change)
		return err
	})
	return h, err
}
