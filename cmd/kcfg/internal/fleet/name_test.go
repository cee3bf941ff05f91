package fleet

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestNamesOmitTheHost(t *testing.T) {
	for _, test := range []struct{ id, host, want string }{
		{"orders", "web01", "orders"},
		{"kgo", "web01", "x/shop"},
		{"", "web01", "x/shop"},
		{"orders-1", "", "orders-1"},
		{"orders-web01-4711-2", "web01.example.com", "orders"},
		{"orders-WEB01.example.com-4711", "web01", "orders"},
		{"orders-db.example.com", "db.example.com", "orders"},
		{"orders:4711@db", "db", "orders"},
		{"orders-web01-4711-audit", "web01", "orders-audit"},
		{"orders-web012", "web01", "orders-web012"},
		{"orders-shop-7f9c6d5b8-x2k4p-1", "shop-7f9c6d5b8-x2k4p", "orders"},
		{"shop-7f9c6d5b8-x2k4p", "shop-7f9c6d5b8-x2k4p", "shop"},
		{"mail-x2k4p", "mail-x2k4p", "mail (x/shop)"},
		{"mail-0-17", "mail-0", "mail (x/shop)"},
		{"producer-mail-0", "mail-0", "producer-mail (x/shop)"},
		{"3fa9c2d41b7e", "3fa9c2d41b7e", "x/shop"},
		{"ip-10-0-0-1", "ip-10-0-0-1", "x/shop"},
		{"pod-4711-2", "pod", "pod"},
		{"orders-db-2", "db", "orders-db-2"},
		{"s3-sink", "s3", "s3-sink"},
		{"orders", "orders", "orders"},
		{"orders-v2-audit", "orders-v2", "orders-v2-audit"},
	} {
		r := &pushconfig.Report{ClientID: test.id, Host: test.host, Application: "x/shop@v1"}
		assert.Equal(t, test.want, NameOf(r).key.Name, test)
	}
}

func TestOnlyRelatedClientsAreGrouped(t *testing.T) {
	type report = pushconfig.Report
	java := func(id, host, jar, class string) *report {
		return &report{Software: "apache-kafka-java/4.4.0", ClientID: id, Host: host, Application: jar, MainClass: class}
	}
	for name, test := range map[string]struct {
		a, b *report
		want int
	}{
		"two users":     {&report{ClientID: "kgo", User: "a"}, &report{ClientID: "kgo", User: "b"}, 2},
		"stated name":   {&report{ClientID: "a", ApplicationName: "x"}, &report{ClientID: "b", ApplicationName: "x"}, 1},
		"two app.jar":   {java("producer-1", "", "app", "A"), java("producer-1", "", "app", "B"), 2},
		"one launcher":  {java("producer-1", "", "a", "L"), java("producer-1", "", "b", "L"), 2},
		"jar versions":  {java("producer-1", "", "a-1.0", "A"), java("producer-2", "", "a-1.1", "A"), 1},
		"plain host":    {java("db", "db", "a", ""), java("db", "db", "b", ""), 2},
		"numbered host": {java("node-1", "node-1", "a", ""), java("node-1", "node-1", "b", ""), 2},
		"Spring":        {java("a-0", "a-0", "app", "A"), java("a-1", "a-0", "app", "A"), 1},
		"Streams":       {java("a-web01-admin", "web01", "", ""), java("a-web02-StreamThread-1-consumer", "web02", "", ""), 1},
	} {
		assert.Len(t, Group([]*report{test.a, test.b}, NameOf), test.want, name)
	}
}
