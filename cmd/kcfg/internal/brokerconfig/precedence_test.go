package brokerconfig

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// quota parses "user/client=value". A name is * for the default, and empty if the entity omits it.
func quota(text string) Entry {
	names, value, _ := strings.Cut(text, "=")
	user, client, _ := strings.Cut(names, "/")
	q := Entry{Key: "producer_byte_rate", Value: &value}
	for _, c := range []Component{{Type: "user", Name: &user}, {Type: "client-id", Name: &client}} {
		if *c.Name == "" {
			continue
		}
		if *c.Name == "*" {
			c.Name = nil
		}
		q.Entity = append(q.Entity, c)
	}
	return q
}

func TestAQuotaIsComparedWithThoseOfOtherEntities(t *testing.T) {
	for _, tt := range []struct{ set, existing, want string }{
		{"alice/=5", "", "^$"},
		{"alice/=5", "bob/=1 bob/api=1", "^$"},
		{"alice/=5", "alice/=2 */=1", "^$"}, // a raise hides nothing new
		{"alice/=5", "*/=9 /api=1", "^ The new quota replaces producer_byte_rate=9 of user <default> for these clients.$"}, // the other is already hidden
		{"alice/api=5", "alice/*=9 alice/web=1", "^ The new quota replaces [^=]*=9 [^=]*$"},
		{"alice/=", "alice/=5 */=9 /*=1", "then get producer_byte_rate=9 of user <default>"},
		{"/api=", "/api=5 */=9", "^$"},

		{"/api=5", "*/=9", "^refused-by-all .*of user <default> takes"},
		{"/api=5", "*/=9 */api=7 alice/=1", "^refused-by-all .*of user <default>, client-id api takes"},
		{"alice/=5", "alice/*=9", "^refused-by-all"},
		{"*/=5", "*/*=9", "^refused-by-all"},

		{"/api=5", "alice/=9 */web=9", "^ Some clients .* of user alice takes"},
		{"*/=5", "alice/=9 bob/=9", "^ Some clients .* 2 quotas"},
		{"alice/=5", "*/=9 */api=1", "^ Warning: .* tighter producer_byte_rate=1 of user <default>, client-id api"},
		{"*/=5", "/api=1", "^ Warning: .* of client-id api"},
		{"*/=5", "/api=50", "^ Warning: .*=50 of client-id api, which stops applying"},
		{"*/=5", "/api=5", "^ Warning: .*=5 of client-id api, which stops applying"},
		{"*/=5", "/*=7 /web=1 /api=50 /job=2", "^.*=50 of client-id api.*\n.*=2 of client-id job.*\n.*=1 of client-id web.*\n.*=7 of client-id <default>.*$"},
		{"*/=5", "*/api=9 /api=50 /web=50", "^ Some clients do not.*\n.* of client-id web.*$"},
		{"*/=", "*/=5 /api=50 /*=7", "^ Some clients then get .*=50 of client-id api.\n Clients without .*=7 of client-id <default>.$"},
	} {
		set := quota(tt.set)
		c := Planned{Entity: set.Entity, Key: set.Key}
		if *set.Value != "" {
			c.Then = set.Value
		}
		quotas := []Entry{{Entity: Entity{{Type: "client-id-prefix", Name: new("a")}}, Key: set.Key, Value: new("1")}} // Redpanda's
		for text := range strings.FieldsSeq(tt.existing) {
			q := quota(text)
			if quotas = append(quotas, q); q.Entity.Text() == c.Entity.Text() {
				c.Now = q.Value
			}
		}
		var found []string
		for _, f := range checkPrecedence(c, quotas) {
			found = append(found, f.Guard+" "+f.Text)
		}
		assert.Regexp(t, tt.want, strings.Join(found, "\n"), tt)
	}
}
