package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/identifier"
)

// Overrides is a snapshot of a cluster's overrides.
type Overrides struct {
	// Header is the header record of the overrides topic. It is empty on the RPC transport.
	Header dynconfig.Header
	// All lists the overrides, sorted by entity and key. On the RPC transport, they have only a
	// permanent value. Without a running trial, Reason is the permanent value's reason.
	All []dynconfig.Override
	// Skipped counts records that are not valid overrides for this cluster.
	Skipped int
	// Seen is the offset up to which the topic was read. Pass it as Change.Seen for optimistic
	// locking.
	Seen int64
	// User is the authenticated user, which is the default for Change.By.
	User string
	// Suspension is nil unless the overrides are suspended.
	Suspension *Suspension
}

// Suspension says who suspended the overrides, when and why.
type Suspension struct {
	By     string    `json:"by"`
	At     time.Time `json:"at"`
	Reason string    `json:"reason,omitempty"`
}

// Overrides returns the cluster's overrides, without expired trials. It requires Read on the
// overrides topic, or DescribeConfigs on the cluster for the RPC transport.
func (a *Client) Overrides(ctx context.Context) (Overrides, error) {
	l, err := a.readLog(ctx)
	return overridesOf(l, a.Now()), err
}

func (a *Client) readLog(ctx context.Context) (l control.OverridesLog, err error) {
	err = a.talk(ctx, func(c *control.Session) error {
		l, err = c.ReadLog(ctx)
		return err
	})
	return l, errtext.Public(err)
}

func overridesOf(l control.OverridesLog, now time.Time) Overrides {
	out := Overrides{l.Header, nil, l.Skipped, l.End, l.User, nil}
	for _, e := range l.History {
		switch {
		case e.Header == nil:
		case !e.Header.Suspended:
			out.Suspension = nil
		case out.Suspension == nil: // a later setup writes the header again
			out.Suspension = &Suspension{e.By, e.At.UTC(), e.Reason}
		}
	}
	for _, o := range l.All {
		if !o.Trial.Running(now) {
			standing, _ := o.Origins()
			o.Trial, o.TrialOrigin = nil, nil
			o.Reason = standing.Reason
		}
		if o.Key != control.SupportedConfigs && (o.Standing != nil || o.Trial != nil) {
			out.All = append(out.All, o)
		}
	}
	return out
}

// Alteration changes the overrides of one entity. By default, the change is permanent and ends any
// trials of the same keys. Set Percent or Until to start a trial instead.
type Alteration struct {
	Entity dynconfig.Entity
	Set    map[string]string
	// Delete lists the keys whose overrides are removed. Removing an override that is not set
	// succeeds.
	Delete []string

	// Percent (1 to 99) limits the change to a share of the clients, as a canary. Until limits it
	// in time. Either field makes the change a trial, in which Delete reverts clients to their
	// configured values. Permanent overrides still apply to the other clients, and after the trial.
	// A trial with Until cannot replace a running trial that has a different value.
	Percent int
	Until   time.Time
}

// AlterOverrides applies alterations and returns the results in the given order. A refused
// alteration does not affect the others, which are written in one transaction. The returned error
// joins the errors of all results. It requires Read and Write on the overrides topic, and Write on
// the transactional ID of the same name.
//
// On the RPC transport, each alteration is atomic by itself, trials are not supported, and the call
// requires DescribeConfigs and AlterConfigs on the cluster.
func (a *Client) AlterOverrides(ctx context.Context, c Change, alterations ...Alteration) ([]Altered, error) {
	entities, all := make([]dynconfig.Entity, len(alterations)), make([]Altered, len(alterations))
	for i, one := range alterations {
		all[i].Entity = one.Entity
	}
	return a.change(ctx, c, "alter", all, func(l control.OverridesLog) ([]Altered, error) {
		stored := overridesOf(l, a.Now()).All
		invalid := make([]error, len(alterations))
		for i, one := range alterations {
			entities[i], invalid[i] = one.resolveEntity(stored)
		}
		for i, duplicate := range duplicates(entities) {
			one := alterations[i]
			one.Entity = entities[i]
			all[i] = Altered{Entity: one.Entity, Err: cmp.Or(invalid[i], duplicate)}
			if all[i].Err == nil {
				all[i].Overrides, all[i].Err = a.alter(l, one)
			}
		}
		return all, nil
	})
}

// alter returns the overrides of an entity as they are after an alteration.
func (a *Client) alter(l control.OverridesLog, one Alteration) (out []dynconfig.Override, err error) {
	e := one.Entity
	if err := a.checkEntity(e); err != nil {
		return nil, err
	}
	refuse := func(code *kerr.Error, format string, args ...any) ([]dynconfig.Override, error) {
		return nil, cfgerrors.Refused(code.Code, fmt.Sprintf(format, args...))
	}
	switch {
	case one.Percent < 0 || one.Percent > 99:
		return refuse(kerr.InvalidRequest, "invalid trial percentage %d; use 1 to 99, or 0 for all clients", one.Percent)
	case !one.Until.IsZero() && !one.Until.After(a.Now()):
		return refuse(kerr.InvalidRequest, "the trial would end at %s, which is in the past; choose a later time", one.Until.Format(time.RFC3339))
	}
	for _, key := range one.Delete {
		o := find(l.All, e, key)
		if _, set := one.Set[key]; set {
			return refuse(kerr.InvalidRequest, "%s is both set and deleted; choose one", key)
		}
		if _, err := dynconfig.Parse(key, ""); !dynconfig.Known(key) && o.Setting == (dynconfig.Setting{}) {
			return refuse(kerr.InvalidConfig, "%v", err) // it names the keys that there are
		}
		out = append(out, one.apply(o, nil))
	}
	for _, key := range slices.Sorted(maps.Keys(one.Set)) {
		n, err := dynconfig.Parse(key, one.Set[key])
		if err != nil {
			return refuse(kerr.InvalidConfig, "%v", err)
		}
		out = append(out, one.apply(find(l.All, e, key), new(dynconfig.Text(key, n))))
	}
	for _, o := range out {
		was := find(l.All, e, o.Key).Trial
		if !one.Until.IsZero() && was.Running(a.Now()) && !reflect.DeepEqual(was.Value, o.Trial.Value) {
			return refuse(kerr.InvalidRequest, "a trial of %s with a different value is running and would be lost; first end it with kcfg confirm or kcfg undo", o.Key)
		}
	}
	return out, nil
}

// apply returns an override with another value, nil for the client's own.
func (one *Alteration) apply(o dynconfig.Override, value *string) dynconfig.Override {
	o.Reason, o.StandingOrigin, o.TrialOrigin = "", nil, nil
	switch was := o.Standing; {
	case one.Percent != 0 || !one.Until.IsZero():
		o.Trial = &dynconfig.Trial{Value: value, Percent: one.Percent, Until: one.Until.UTC().Truncate(time.Second)}
	case value == nil:
		o.Setting = dynconfig.Setting{}
	default:
		if o.Trial = nil; was == nil || *was != *value {
			o.Standing, o.Fallback = value, was
		}
	}
	return o
}

// find returns what is set for a key, an override without values if nothing is.
func find(all []dynconfig.Override, e dynconfig.Entity, key string) dynconfig.Override {
	for _, o := range all {
		if o.Entity == e && o.Key == key {
			return o
		}
	}
	return dynconfig.Override{Entity: e, Key: key}
}

func (a *Client) checkEntity(e dynconfig.Entity) error {
	if e.User() == "" {
		return cfgerrors.Refused(kerr.InvalidRequest.Code, "the entity has no user")
	}
	id, _ := e.ClientID()
	return errors.Join(a.checkName(identifier.ACLPrincipal, e.User()), a.checkName(identifier.ClientID, id))
}

// checkName returns why a name cannot be sent, or is not to be with
// EnforceIdentifierLimits.
func (a *Client) checkName(t string, name string) error {
	if !utf8.ValidString(name) {
		return fmt.Errorf("the %s is not valid UTF-8", t)
	}
	if a.o.strict {
		return identifier.Check(t, name)
	}
	return nil
}
