// Package serve shows the clients of a cluster on web pages, judged by rules. It gives the same to
// Prometheus and, as JSON, to scripts. It changes nothing in the cluster.
//
// A feed reads reports, overrides, groups and topics, and keeps a snapshot a day. After each
// reading it builds a fleet, which never changes. Routes and metrics are views of the latest fleet.
package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
)

// Options say what is served, where, and to whom.
type Options struct {
	// Prefixes are those of the topics, one for each team.
	Prefixes []string
	Rules    *rules.Set
	Access   Access
	// Listen replaces net.Listen, for tests in virtual time.
	Listen func(network, address string) (net.Listener, error)
	// Snapshots is their directory. Without one they are only in memory.
	Snapshots string
	// Ready is called with the address of the pages.
	Ready func(url string)
	// Problem is called when the cluster cannot be read any more.
	Problem func(text string)
}

// Run serves until ctx ends.
func Run(ctx context.Context, cl *kgo.Client, o Options) error {
	f := &feed{rules: o.Rules, cl: cl, problem: o.Problem, dir: o.Snapshots}
	if seeds, ok := cl.OptValue(kgo.SeedBrokers).([]string); ok {
		f.cluster = strings.Join(seeds, ",")
	}
	for _, prefix := range o.Prefixes {
		adm, err := admin.New(cl, admin.TopicsPrefix(prefix))
		if err != nil {
			return err
		}
		follower := adm.Follow()
		defer follower.Close() //nolint:gocritic // in a loop: all are used until the end
		f.teams = append(f.teams, &team{prefix: prefix, follower: follower, admin: adm})
	}
	f.build(ctx)
	if o.Listen == nil {
		o.Listen = net.Listen
	}
	l, err := o.Listen("tcp", o.Access.Listen)
	if err != nil {
		return err
	}
	scheme := "http://"
	if o.Access.TLS != nil {
		l, scheme = tls.NewListener(l, o.Access.TLS), "https://"
	}
	server := &http.Server{
		Handler: o.Access.guard(handler(f)), ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second,
		WriteTimeout: time.Minute, IdleTimeout: time.Minute, MaxHeaderBytes: 1 << 16,
	}
	ctx, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		f.follow(ctx)
		end, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = server.Shutdown(end)
	}()
	o.Ready(scheme + l.Addr().String())
	err = server.Serve(l)
	stop()
	<-done
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}
