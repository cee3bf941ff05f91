//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// shopReport returns the report of a producer of the application shop.
func shopReport(clientID, acks string) pushconfig.Report {
	return newReport(clientID, func(r *pushconfig.Report) {
		r.ClientID, r.ApplicationName, r.Kind, r.Group = clientID, "shop", pushconfig.Producer, ""
		r.Configs, r.Accepts = configs("acks="+acks), []string{"acks"}
	})
}

func TestWhereFindsWhatTheListShows(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		orders := shopReport("orders-web02-producer", "1")
		orders.ApplicationName, orders.Host, orders.User = "", "web02", "team-payments"
		fx.produceReports(orders, shopReport("shop-a", "all"))
		for _, search := range []string{"orders-producer", `owner == "team-payments"`, "durable-writes producer", "durable-writes and not stopped"} {
			assert.Regexp(fx, `\norders-producer .*\n1 client\.`, fx.mustRun("clients", "--where", search), search)
		}
		saved := fx.writeTempFile(fx.mustRun("clients", "-o", "json"))
		orders.Configs = shopReport("", "all").Configs
		fx.produceReports(orders)
		assert.Contains(fx, fx.mustRun("drift", "--against", saved, "--where", "orders-producer"), "acks 1 -> all")
		assert.NotContains(fx, fx.mustRun("drift", "--against", saved, "--where", "shop"), "acks")
	})
}

func TestCheckNamesTheOwnerOfTheViolatingClient(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		owners := fx.writeTempFile("owners: [{name: basket, clients: [shop-a]}, {name: payments, clients: [shop-b]}, {name: search, clients: [shop-c]}]")
		fx.produceReports(shopReport("shop-a", "all"), shopReport("shop-b", "1"), shopReport("shop-c", "1"))
		r := fx.run("check", "--rules", owners)
		assert.Regexp(fx, `shop +payments +1 of 3 .*\nshop +search +1 of 3 `, r.out)
		assert.NotContains(fx, r.out, "basket")
		assert.Contains(fx, r.out, "1 of 1 applications (2 of 3 clients)")
		assert.Contains(fx, r.err, "1 application")
		assert.Regexp(fx, `(?s)classname="shop of owner payments".*classname="shop of owner search"`, fx.run("check", "--rules", owners, "-o", "junit").out)
	})
}

func TestHistoryDoesNotCallTheEndOfATrialUndone(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("1", nil))
		for _, change := range []string{"--set heartbeat.interval.ms=2000 --for 15m", "--delete heartbeat.interval.ms"} {
			r := fx.runLine("alter --user alice --yes " + change)
			assert.Equal(fx, exitOK, r.code, r.err)
		}
		time.Sleep(30 * time.Minute)
		assert.Regexp(fx, ` ended the trial\n.* ended\n`, fx.mustRun("history"))
		assert.Regexp(fx, `(?s)"undone": false.*"undone": true`, fx.mustRun("history", "-o", "json"))
	})
}
