package snapshot

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// javaFleet returns a snapshot with one client of app.jar for each word "clientID,statedName,mainClass,acks".
func javaFleet(clients string) *Snapshot {
	var f File
	for word := range strings.FieldsSeq(clients) {
		fields := strings.Split(word, ",")
		c := fileWith(fields[3]).Clients[0]
		c.Software = "apache-kafka-java/4.4.0"
		c.Application = "app"
		c.ClientID, c.ApplicationName, c.MainClass = fields[0], fields[1], fields[2]
		f.Clients = append(f.Clients, c)
	}
	return f.Snapshot()
}

func TestRestartingWithANewTransactionalIDIsNotDrift(t *testing.T) {
	// fileWith uses "all@a" as the transactional ID, and "all" as acks.
	before := javaFleet("producer-all@a,,A,all@a")
	assert.Empty(t, javaFleet("producer-all@b,,A,all@b").Since(before))
	assert.Empty(t, javaFleet("producer-all@b,shop,A,all@b").Since(before))
	assert.Len(t, javaFleet("producer-chosen,,A,all@b").Since(before), 2)
}

func TestReportingANameIsNotDrift(t *testing.T) {
	for _, test := range []struct{ before, after, want string }{
		{",,,1 ,,,0", ",,A,1 ,,B,0", ""},
		{",,,1 ,,,0", ",,A,1 ,,,0", ""},
		{"a,,,1 b,,,0", "a,shop,A,1 b,shop,A,0", ""},
		{"a,shop,,1 b,,,0", "a,shop,,1 b,shop,,0", ""},
		{"pod-4711-1,shop,,1", "pod-4712-1,shop,,1", ""},
		{"a,,,1", "a,shop,,0", "shop changed"},
		{",,,1 ,,,1", ",,A,1 ,,B,0", "app (B) changed"},
		{",,A,1", ",,B,1", "app (B) new, app (A) gone"},
	} {
		before, after := javaFleet(test.before), javaFleet(test.after)
		var got []string
		for _, a := range after.Since(before) {
			got = append(got, a.Name+" "+a.State)
		}
		assert.Equal(t, test.want, strings.Join(got, ", "), test)
		assert.Len(t, before.Since(after), len(got), "rollback of %v", test)
	}
}
