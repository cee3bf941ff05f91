package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// entities returns whose clients are meant. A user who is not named is the one whose clients
// have the client id.
func (r *Request) entities(clients []admin.ClientReport) ([]dynconfig.Entity, error) {
	id := r.ClientID
	var users []string
	if r.User != nil {
		users = []string{*r.User}
	} else {
		for _, c := range clients {
			if c.User != "" && (id == nil || c.ClientID == *id) {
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
			output.Quote(*id), didYouMean(*id, clients, func(c *admin.ClientReport) string { return output.Quote(c.ClientID) }))
	case len(users) > 1 && !r.AllUsers:
		return nil, fmt.Errorf("the users %q and more have clients with the client id %s: add --user, or --all-users", users[:2], output.Quote(*id))
	}
	out := make([]dynconfig.Entity, len(users))
	for i, name := range users {
		out[i] = dynconfig.User(name)
		if id != nil {
			out[i] = out[i].Client(*id)
		}
	}
	return out, nil
}

// CheckTarget returns what a guard says if no client reports that an entity is for.
func CheckTarget(e dynconfig.Entity, clients []admin.ClientReport) []Objection {
	if clients == nil || hasClient(e, clients) {
		return nil
	}
	text := entityText(e)
	return []Objection{{unknownTarget, "no client that reports has " + text + didYouMean(text, clients, func(c *admin.ClientReport) string {
		like := dynconfig.User(c.User)
		if _, one := e.ClientID(); one {
			like = like.Client(c.ClientID)
		}
		return entityText(like)
	})}}
}

// didYouMean returns a question for the names of clients that are most like a wrong one.
func didYouMean(wrong string, clients []admin.ClientReport, name func(*admin.ClientReport) string) string {
	names := make([]string, len(clients))
	for i := range clients {
		names[i] = name(&clients[i])
	}
	slices.SortFunc(names, func(x, y string) int { return cmp.Or(similarity(wrong, y)-similarity(wrong, x), cmp.Compare(x, y)) })
	if names = slices.Compact(names); len(names) == 0 {
		return ""
	}
	return ": did you mean " + strings.Join(names[:min(3, len(names))], " or ") + "?"
}

// similarity returns how many letters two names share at their beginnings and ends.
func similarity(a, b string) (n int) {
	least := min(len(a), len(b))
	for n < least && a[n] == b[n] {
		n++
	}
	for tail := 1; n < least && a[len(a)-tail] == b[len(b)-tail]; tail++ {
		n++
	}
	return n
}

func entityText(e dynconfig.Entity) string {
	text := "user " + output.Quote(e.User())
	if id, ok := e.ClientID(); ok {
		text += ", client-id " + output.Quote(id)
	}
	return text
}

func hasClient(e dynconfig.Entity, clients []admin.ClientReport) bool {
	return slices.ContainsFunc(clients, func(c admin.ClientReport) bool { return matches(&c, e) })
}
