package fleet

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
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

func TestDerivedClientIDsAreNamedAfterTheProgram(t *testing.T) {
	const (
		java = "apache-kafka-java/4.4.0"
		uuid = "0b9c6c1e-5f0a-4c55-9d3e-7a1f2b3c4d5e"
		tx   = "transactional.id"
	)
	for name, test := range map[string]struct{ software, program, id, key, value, want string }{
		"random":           {java, "app", "producer-tx-" + uuid + "-0", tx, "tx-" + uuid + "-0", "app"},
		"with the host":    {java, "app", "producer-pay-web01", tx, "pay-web01", "app"},
		"like Streams":     {java, "app", "producer-pay-admin", tx, "pay-admin", "app"},
		"chosen":           {java, "app", "producer-pay", tx, "pay-1", "producer-pay"},
		"no transactions":  {java, "app", "producer-pay", "acks", "all", "producer-pay"},
		"only the prefix":  {java, "app", "producer-", "acks", "all", "producer-"},
		"unknown program":  {java, "", "producer-pay-1", tx, "pay-1", "producer-pay"},
		"Go":               {"kgo/v1", "app", "producer-pay", tx, "pay", "producer-pay"},
		"Streams":          {java, "app", "words-" + uuid + "-StreamThread-1-producer", tx, "words-" + uuid + "-1", "words"},
		"Connect":          {java, "app", "connector-producer-files-0", tx, "workers-files-0", "files"},
		"static member":    {java, "app", "consumer-g-" + uuid, "group.instance.id", uuid, "app"},
		"chosen by member": {java, "app", "consumer-east", "group.instance.id", "east", "consumer-east"},
	} {
		r := &pushconfig.Report{Software: test.software, Application: test.program, ClientID: test.id, Group: "g", Host: "web01"}
		r.Configs, _ = sensitive.Filter(sensitive.Entry{Key: test.key, Value: test.value, Type: sensitive.String})
		assert.Contains(t, Group([]*pushconfig.Report{r}, NameOf), Key{Name: test.want}, name)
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
