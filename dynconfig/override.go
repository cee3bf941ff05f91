package dynconfig

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"time"
)

// Override is what operators set for one key of an entity.
type Override struct {
	Entity Entity `json:"-"`
	Key    string `json:"-"`

	Setting
	// Before is the setting that this one replaced.
	Before Setting   `json:"before,omitzero"`
	By     string    `json:"by,omitempty"`
	Reason string    `json:"reason,omitempty"`
	At     time.Time `json:"at,omitzero"`
	// NoUndo is set if it goes back to an earlier setting, and yet is a change of its own.
	NoUndo bool `json:"noUndo,omitempty"`

	// StandingOrigin and TrialOrigin describe the permanent value and the trial. They are nil
	// if By, Reason and At, which describe the last change, apply. Use Origins to read them.
	StandingOrigin *Origin `json:"standingOrigin,omitempty"`
	TrialOrigin    *Origin `json:"trialOrigin,omitempty"`
	// ReasonEdited is set if the last change gave an unchanged value a different reason.
	ReasonEdited bool `json:"reasonEdited,omitempty"`
}

// Origin records who set a value, why and when.
type Origin struct {
	By     string    `json:"by,omitempty"`
	Reason string    `json:"reason,omitempty"`
	At     time.Time `json:"at,omitzero"`
}

// Origins returns the origins of the permanent value and of the trial. The origin of a value
// that is not set is empty.
func (o *Override) Origins() (standing, trial Origin) {
	lastChange := &Origin{By: o.By, Reason: o.Reason, At: o.At}
	if o.Standing != nil {
		standing = *cmp.Or(o.StandingOrigin, lastChange)
	}
	if o.Trial != nil {
		trial = *cmp.Or(o.TrialOrigin, lastChange)
	}
	return standing, trial
}

// Target is what an override is set for. It can be the key of a map.
type Target struct {
	Entity Entity
	Key    string
}

// Target returns the entity and the key of the override.
func (o *Override) Target() Target { return Target{o.Entity, o.Key} }

// Setting is a standing value and a trial. Without either, clients have their own
// value.
type Setting struct {
	Standing *string `json:"standing,omitempty"`
	// Fallback is the standing value before this one, for clients that cannot use it.
	Fallback *string `json:"fallback,omitempty"`
	Trial    *Trial  `json:"trial,omitempty"`
}

// Trial is a value for some of the clients, for a time, or both.
type Trial struct {
	// Value is nil for the client's own.
	Value *string `json:"value"`
	// Percent of the clients have the trial; 0 stands for all. A higher number keeps
	// those of a lower one.
	Percent int `json:"percent,omitempty"`
	// Until is when it ends by the broker's clock; zero stands for no end.
	Until time.Time `json:"until,omitzero"`
}

// Running reports whether the trial has not ended. Without a clock, which is a zero
// now, a trial with an end does not run.
func (t *Trial) Running(now time.Time) bool {
	return t != nil && (t.Until.IsZero() || !now.IsZero() && now.Before(t.Until))
}

// Covers reports whether the trial is for the client that is named. For the keys of a
// group the name is the group's, so that all of its members have the same.
func (t *Trial) Covers(name string) bool {
	sum := sha256.Sum256([]byte(name))
	return t.Percent == 0 || int(binary.BigEndian.Uint64(sum[:])%100) < t.Percent
}

// Normal returns the setting as it is stored for a key, or why it cannot be.
func (s Setting) Normal(key string) (Setting, error) {
	values := []**string{&s.Standing, &s.Fallback}
	if t := s.Trial; t != nil {
		if !Known(key) || t.Percent < 0 || t.Percent > 99 || t.Percent == 0 && t.Until.IsZero() {
			return s, errors.New("kcfg: a trial needs a key that can be overridden, and a percentage from 1 to 99 or an end time")
		}
		s.Trial = &Trial{t.Value, t.Percent, t.Until.UTC().Truncate(time.Second)}
		values = append(values, &s.Trial.Value)
	}
	for _, v := range values {
		if *v != nil {
			n, err := Parse(key, **v)
			if err != nil {
				return s, err
			}
			*v = new(Text(key, n))
		}
	}
	return s, nil
}
