package fleet

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestNamesOmitTheHostOnlyAsAWholeWord(t *testing.T) {
	for id, want := range map[string]string{
		"payments-app-1":          "payments",
		"payments-webapp-1":       "payments-webapp-1",
		"payments-app-12":         "payments-app-12",
		"payments-app-1-webapp-1": "payments-webapp",
	} {
		assert.Equal(t, want, NameOf(&pushconfig.Report{ClientID: id, Host: "app-1"}).key.Name, id)
	}
}

func TestNamesOmitAHostBesideADelimiter(t *testing.T) {
	const pod = "shop-7f9c6d5b8-x2k4p"
	for _, test := range []struct{ id, host, want string }{
		{pod + ";host_override=kafka.example.org", pod, "shop;host_override=kafka.example.org (x/shop)"},
		{pod + ",zone=north-1a", pod, "shop,zone=north-1a (x/shop)"},
		{"orders-web01.example.com;zone=north", "web01.example.com", "orders;zone=north"},
		{"orders-web01-4711;zone=north", "web01", "orders;zone=north"},
		{pod + "-producer-4711;zone=north", pod, "shop-producer;zone=north (x/shop)"},
		{"web01-producer;zone=north", "web01", "producer;zone=north (x/shop)"},
		{"orders,host=web01,pid=4711", "web01", "orders,host,pid"},
		{"web01;zone=north", "web01", "zone=north (x/shop)"},
		{"web01+zone=north", "web01", "zone=north (x/shop)"},
		{"web01-4711, zone=north", "web01", "zone=north (x/shop)"},
		{"web01-orders;zone=north", "web01", "orders;zone=north"},
	} {
		r := &pushconfig.Report{ClientID: test.id, Host: test.host, Application: "x/shop@v1"}
		assert.Equal(t, test.want, NameOf(r).key.Name, test.id)
		assert.True(t, HasHostInID(r), test.id)
	}
}

func TestNamesKeepTheProgramAfterALeadingHint(t *testing.T) {
	const pod = "shop-7f9c6d5b8-x2k4p"
	for _, test := range []struct{ id, host, want string }{
		{"az=north-1a," + pod, pod, "az=north-1a,shop (x/shop)"},
		{"az=north-1a, rack=b, " + pod, pod, "az=north-1a, rack=b, shop (x/shop)"},
		{"az=north-1a,mail-0", "mail-0", "az=north-1a,mail (x/shop)"},
		{"az=north-1a," + pod + "-audit-4711;rack=b", pod, "az=north-1a,shop-audit;rack=b (x/shop)"},
		{"az=north-1a,producer-" + pod, pod, "az=north-1a,producer-shop (x/shop)"},
		{"producer,az=north-1a," + pod, pod, "producer,az=north-1a,shop (x/shop)"},
		{"az=north-1a,pod=" + pod, pod, "az=north-1a,pod=shop (x/shop)"},
		{"az=," + pod, pod, "az=,shop (x/shop)"}, // from an unset variable
		{"pid=4711," + pod, pod, "pid,shop (x/shop)"},
		{"zone=north;web01", "web01", "zone=north (x/shop)"},
		{"zone=north;4711@web01.example.com", "web01.example.com", "zone=north (x/shop)"},

		// The rest of these IDs names the application.
		{"az=north-1a,orders-" + pod, pod, "az=north-1a,orders"},
		{"az=north-1a,orders," + pod, pod, "az=north-1a,orders"},
		{"orders,az=north-1a," + pod, pod, "orders,az=north-1a"},
		{"zone=north;web01-orders", "web01", "zone=north-orders"},
		{"app=orders-web01", "web01", "app=orders"},
		{"orders=web01", "web01", "orders"},

		// These IDs have no hint.
		{"producer;" + pod, pod, "producer-shop (x/shop)"},
		{"pod=" + pod, pod, "pod-shop (x/shop)"},
	} {
		r := &pushconfig.Report{ClientID: test.id, Host: test.host, Application: "x/shop@v1"}
		assert.Equal(t, test.want, NameOf(r).key.Name, test.id)
		assert.True(t, HasHostInID(r), test.id)
	}
}

func TestAHintOnEitherSideKeepsReplicasTogetherAndProgramsApart(t *testing.T) {
	for _, form := range []string{"HOST,az=north-1a", "az=north-1a,HOST", "az=north-1a,rack=b,HOST-producer", "client,az=north-1a,HOST"} {
		for _, delimiter := range ";,|&?+~" {
			name := func(program, host string) string {
				id := strings.NewReplacer(",", string(delimiter), "HOST", host).Replace(form)
				return NameOf(&pushconfig.Report{ClientID: id, Host: host, Application: program + "@v1"}).key.Name
			}
			assert.Equal(t, name("x/shop", "shop-7f9c6d5b8-x2k4p"), name("x/shop", "shop-6c8d5f7b9-m9q7z"))
			assert.Equal(t, name("x/shop", "web01"), name("x/shop", "web02"))
			assert.NotEqual(t, name("x/app", "shop-7f9c6d5b8-x2k4p"), name("x/app", "mail-7f9c6d5b8-x2k4p"))
			assert.NotEqual(t, name("x/shop", "web01"), name("x/mail", "web01"))
		}
	}
}

func TestDelimitersSeparateLikeAHyphen(t *testing.T) {
	for _, test := range []struct{ id, host, want string }{
		{"orders-web01", "web01", "orders"},
		{"web01-orders", "web01", "orders"},
		{"orders-4711-web01", "web01", "orders"},
		{"orders-web01-4711-2", "web01", "orders"},
		{"web01-4711-orders", "web01", "orders"},
		{"web01-producer", "web01", "producer (x/shop)"},
		{"web01-", "web01", "x/shop"},
		{"db-4711", "db", "db"},
		{"db-1-2", "db", "db"},
	} {
		for _, delimiter := range "-;,|=&?+~" {
			r := &pushconfig.Report{ClientID: strings.ReplaceAll(test.id, "-", string(delimiter)), Host: test.host, Application: "x/shop@v1"}
			assert.Equal(t, test.want, NameOf(r).key.Name, r.ClientID)
		}
	}
}

func TestIDsWithDelimitersKeepTheirNamesWithoutAHost(t *testing.T) {
	for _, id := range []string{"orders;zone=north-1", "orders,shard=4711", "orders|web012|", ";orders", "orders;sink=db"} {
		for _, host := range []string{"", "web01", "db"} {
			r := &pushconfig.Report{ClientID: id, Host: host, Application: "x/shop@v1"}
			assert.Equal(t, id, NameOf(r).key.Name, host)
			assert.False(t, HasHostInID(r), id)
		}
	}
}
