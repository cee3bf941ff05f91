package serve

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
)

// search returns the running and stopped clients that match the request's q parameter, or all clients if q is empty.
func (m *model) search(r *http.Request) ([]*fleet.Client, error) {
	q := strings.TrimSpace(r.FormValue("q"))
	if q == "" {
		return m.known, nil
	}
	if len(q) > maxQuery {
		return nil, fmt.Errorf("the search is too long; use at most %d bytes\n%s", maxQuery, rules.SearchAdvice)
	}
	names := m.ruleSet.Names()
	s, err := rules.ParseSearch(q, names...)
	if err != nil { // names such as "R and D" look like an expression
		if found := m.clientsMatching(rules.SearchWords(q)); len(found) > 0 {
			return found, nil
		}
		return nil, fmt.Errorf("no client has these words, and they are not a valid condition: %w", err)
	}
	if err := s.CheckRuleNames(names); err != nil {
		return nil, err
	}
	return m.clientsMatching(s), nil
}

func (m *model) clientsMatching(s *rules.Search) (found []*fleet.Client) {
	for _, c := range m.known {
		if m.directory.Selects(s, c) {
			found = append(found, c)
		}
	}
	return found
}

var applicationCondition = regexp.MustCompile(`\bapplication\s*(?:==|contains|startsWith|endsWith|in\s*\[)\s*["']([^"']+)`)

// NameInQuery returns the text that the search compares with the attribute application, if that text is a part of an
// application's name. The attribute holds the program, so only a search for words finds the name.
func (p page) NameInQuery() string {
	match := applicationCondition.FindStringSubmatch(p.Query())
	if len(match) == 0 || !slices.ContainsFunc(p.Model.Applications, func(a *fleet.Application) bool { return strings.Contains(a.Name, match[1]) }) {
		return ""
	}
	return match[1]
}

func clientsPage(m *model, r *http.Request) (any, error) {
	found, err := m.search(r)
	running := slices.DeleteFunc(slices.Clone(found), func(c *fleet.Client) bool { return c.Stopped })
	return paginate(r, running), err
}

// applicationsPage returns the applications that match the search. By default, those with a failing override come
// first, and then those with the most severe violations, of which the running ones precede the stopped ones.
func applicationsPage(m *model, r *http.Request) (any, error) {
	found, err := m.search(r)
	all := slices.Clone(m.applicationsOf(found))
	slices.SortStableFunc(all, func(a, b *fleet.Application) int {
		switch r.FormValue("sort") {
		case "name":
			return 0
		case "clients":
			return b.Count - a.Count
		case "owner":
			return strings.Compare(a.Owner, b.Owner)
		}
		if a.IsFailing() != b.IsFailing() {
			return b.States[string(fleet.Failing)] - a.States[string(fleet.Failing)]
		}
		return cmp.Or(fleet.SeverityRank(a.Severity())-fleet.SeverityRank(b.Severity()), fleet.RunningFirst(a, b), len(b.Masked)-len(a.Masked), len(b.Violations)-len(a.Violations))
	})
	p := paginate(r, all)
	p.Clients = len(found)
	return p, err
}

// groupsPage returns the groups that match every word of the search. By default, the groups with the most
// members that do not report come first.
func groupsPage(m *model, r *http.Request) (any, error) {
	words := strings.Fields(strings.ToLower(r.FormValue("q")))
	var found []fleet.ConsumerGroup
	for i := range m.Groups {
		if !slices.ContainsFunc(words, func(word string) bool { return !groupMatches(&m.Groups[i], word) }) {
			found = append(found, m.Groups[i])
		}
	}
	slices.SortStableFunc(found, func(a, b fleet.ConsumerGroup) int {
		switch r.FormValue("sort") {
		case "name":
			return 0
		case "lag":
			return cmp.Compare(b.Lag, a.Lag)
		}
		return mostUnreportedFirst(a, b)
	})
	return paginate(r, found), nil
}

func mostUnreportedFirst(a, b fleet.ConsumerGroup) int {
	return b.Members - b.Reporting - a.Members + a.Reporting
}

// groupMatches searches the group's name, and the client IDs and hosts of its members that do not report. It searches only
// the names that the page shows, because a match would reveal a part of any other.
func groupMatches(g *fleet.ConsumerGroup, word string) bool {
	hasWord := func(text string) bool { return strings.Contains(strings.ToLower(text), word) }
	return hasWord(g.Name) || slices.ContainsFunc(g.Unreported, func(u fleet.UnreportedMembers) bool {
		return hasWord(u.ClientID) || slices.ContainsFunc(u.Hosts, hasWord)
	})
}

// historyPage returns the rows that contain every word of the search, starting with a change whose ID is among the words.
// A row's label, as in "change 42", finds only that change.
func historyPage(m *model, r *http.Request) (any, error) {
	words := strings.Fields(strings.ToLower(r.FormValue("q")))
	var named, others []historyRow
	for i := range m.History {
		switch row := &m.History[i]; {
		case len(words) > 0 && !row.contains(words):
		case slices.Contains(words, strconv.FormatInt(row.ID, 10)):
			named = append(named, *row)
		default:
			others = append(others, *row)
		}
	}
	return paginate(r, slices.Concat(named, others)), nil
}

func (r *historyRow) contains(words []string) bool {
	fields := []string{r.Prefix, r.By, r.Reason, r.Action, r.User, r.Key, r.State}
	for _, optional := range []*string{r.ClientID, r.BeforeText, r.AfterText} {
		if optional != nil {
			fields = append(fields, *optional)
		}
	}
	text := strings.ToLower(strings.Join(fields, " "))
	id := strconv.FormatInt(r.ID, 10)
	for i, word := range words {
		isLabel := i > 0 && words[i-1] == "change" && strings.Trim(word, "0123456789") == ""
		if word != "change" && word != id && (isLabel || !strings.Contains(text, word)) {
			return false
		}
	}
	return true
}
