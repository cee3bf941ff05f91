package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// propose returns the alteration of what is set now.
func (j *alteration) propose(ctx context.Context, s session, f *cluster) (*proposal, error) {
	entities, err := j.entities(f.clients)
	if err != nil {
		return nil, err
	}
	var until time.Time
	if j.length > 0 {
		if least := 3 * f.Header.Interval(); j.length < least {
			return nil, fmt.Errorf("--for must be at least %v: clients look for changes every %v", least, f.Header.Interval())
		}
		for _, c := range j.overrides {
			until = later(until, f.reaches(c.Key).Add(j.length))
		}
	}
	changed := j.changed(f, entities, j.percent)
	percent, question := j.percent, ""
	if percent > 0 && len(changed) > 0 {
		question = wholeGroup(changed, j.changed(f, entities, 0), percent)
	} else if percent > 0 {
		least := sort.Search(100, func(percent int) bool { return percent > 0 && len(j.changed(f, entities, percent)) > 0 })
		switch {
		case least < 100:
			if question = wholeGroup(j.changed(f, entities, least), j.changed(f, entities, 0), percent); question == "" {
				return nil, fmt.Errorf("--percent %d reaches no client: the smallest that does is %d", j.percent, least)
			}
			question += fmt.Sprintf(", and it takes a trial for %d%% to reach it", least)
			percent, changed = least, j.changed(f, entities, least)
		case slices.ContainsFunc(f.clients, func(c admin.ClientReport) bool {
			return slices.ContainsFunc(entities, func(e dynconfig.Entity) bool { return gets(&c, e) })
		}):
			return nil, errors.New("no client would use it, with any --percent: --dry-run without --percent shows why")
		}
	}
	if j.allUsers && len(changed) > 0 {
		entities = slices.DeleteFunc(entities, func(e dynconfig.Entity) bool {
			return !slices.ContainsFunc(changed, func(c plannedClient) bool { return gets(c.then, e) }) && !j.replaces(f.All, e)
		})
	}
	do := &proposal{question: question}
	alterations := make([]admin.Alteration, len(entities))
	for i, e := range entities {
		one := admin.Alteration{Entity: e, Set: make(map[string]string), Percent: percent, Until: until}
		for _, c := range j.overrides {
			if c.Value == nil {
				one.Delete = append(one.Delete, c.Key)
			} else {
				one.Set[c.Key] = *c.Value
			}
		}
		alterations[i] = one
		if len(one.Set) > 0 {
			do.objections = append(do.objections, unknown(e, f.clients)...)
		}
	}
	do.apply = func(ctx context.Context, c admin.Change) ([]admin.Altered, error) {
		if j.length > 0 && !c.ValidateOnly { // the time begins with the answer
			for i := range alterations {
				alterations[i].Until = until.Add(s.Now().Sub(f.now))
			}
		}
		return j.apply(ctx, s, c, alterations)
	}
	do.also, err = j.ownChanges(ctx, s)
	return do, err
}

// replaces reports whether an entity has a trial of one of the keys.
func (j *alteration) replaces(all []dynconfig.Override, e dynconfig.Entity) bool {
	return slices.ContainsFunc(all, func(o dynconfig.Override) bool {
		return o.Entity == e && o.Trial != nil && slices.ContainsFunc(j.overrides, func(c change) bool { return c.Key == o.Key })
	})
}

// changed returns the clients that would apply a value if nothing else was set.
func (j *alteration) changed(f *cluster, entities []dynconfig.Entity, percent int) []plannedClient {
	var trials []dynconfig.Override
	for _, e := range entities {
		for _, c := range j.overrides {
			trials = append(trials, dynconfig.Override{Entity: e, Key: c.Key, Setting: dynconfig.Setting{Trial: &dynconfig.Trial{Value: c.Value, Percent: percent}}})
		}
	}
	return slices.DeleteFunc(newPlan(&cluster{clients: f.clients, now: f.now}, trials).Clients, func(c plannedClient) bool { return c.State != pushconfig.Applied })
}

// entities returns whose clients are meant. A user who is not named is the one whose clients
// have the client id.
func (j *alteration) entities(clients []admin.ClientReport) ([]dynconfig.Entity, error) {
	user, id := j.target.get("user"), j.target.get("client-id")
	var users []string
	if user != nil && !user.all {
		users = []string{*user.Name}
	} else {
		for _, c := range clients {
			if c.User != "" && (id == nil || c.ClientID == *id.Name) {
				users = append(users, c.User)
			}
		}
	}
	slices.Sort(users)
	users = slices.Compact(users)
	switch {
	case len(users) == 0 && id == nil:
		return nil, errors.New("no client that reports knows its user")
	case len(users) == 0:
		return nil, fmt.Errorf("no client that reports has the client id %s, so its --user is missing%s",
			output.Quote(*id.Name), nearest(*id.Name, clients, func(c *admin.ClientReport) string { return output.Quote(c.ClientID) }))
	case len(users) > 1 && !j.allUsers:
		return nil, fmt.Errorf("the users %q and more have clients with the client id %s: add --user, or --all-users", users[:2], output.Quote(*id.Name))
	}
	out := make([]dynconfig.Entity, len(users))
	for i, name := range users {
		out[i] = dynconfig.User(name)
		if id != nil {
			out[i] = out[i].Client(*id.Name)
		}
	}
	return out, nil
}
