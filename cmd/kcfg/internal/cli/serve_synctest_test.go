//go:build synctests

package cli

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/serve"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// The interval is 5 minutes, because with a short one, a killed client is silent before its repeats are overdue.
func TestViewsAgreeWithEachOtherThroughFailuresKillsAndUndos(t *testing.T) {
	testenv.Parallel(t)
	for i := range *agreeSeeds {
		seed := *agreeFrom + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := &outageTest{liveFleet: newLiveFleet(t, "5m"), rand: rand.New(rand.NewPCG(seed, 2)), kills: make(map[string]func())}
				o.mustRunLine("alter --user alice --set acks=all --yes --force unknown-target")
				o.start()
				o.start()
				o.step(o.toggleOutage)
				require.Equal(t, 3, o.step(o.restart)["failing"], "the killed client is failing until the rollback")
				require.Zero(t, o.step(o.undo)["failing"])
				actions := []func(){o.toggleOutage, o.raiseAcks, o.raiseAcks, o.undo, o.restart, o.kill, o.start}
				for range *agreeSteps {
					o.step(actions[o.rand.IntN(len(actions))])
				}
			})
		})
	}
}

func TestTheWebUIShowsACommandOnlyWhileTheTopicLacksReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lower = "alter --topic out --set min.insync.replicas=1"
		f := newLiveFleet(t, "5m")
		f.mustRunLine("alter --user alice --set acks=all --yes --force unknown-target")
		f.mustRunLine("alter -y --topic out --set min.insync.replicas=2")
		f.lacksReplicas.Store(true)
		f.startClient("v1", "alice", "orders", kgo.RequiredAcks(kgo.LeaderAck()))
		time.Sleep(80 * time.Second)
		require.Contains(t, f.get("/"), lower)

		f.mustRunLine(lower + " -y")
		time.Sleep(3 * time.Second)
		assert.Contains(t, f.get("/"), missingReplicas)
		assert.NotContains(t, f.get("/"), lower)
	})
}

// outageTest stops producers in random ways, and checks that all views give their overrides the same states.
type outageTest struct {
	*liveFleet

	rand    *rand.Rand
	started int
	kills   map[string]func() // of the running clients, by software version
}

func (o *outageTest) toggleOutage() { o.lacksReplicas.Store(!o.lacksReplicas.Load()) }

func (o *outageTest) undo() { o.run("undo", "LAST", "--yes") } // there may be nothing to undo

func (o *outageTest) raiseAcks() {
	o.runLine("alter --user alice --set acks=all --yes" + []string{"", " --client-id orders", " --percent 50"}[o.rand.IntN(3)])
}

func (o *outageTest) start() {
	o.started++
	version := fmt.Sprint("v", o.started)
	o.kills[version] = o.startClient(version, "alice", "orders", kgo.RequiredAcks(kgo.LeaderAck()))
}

func (o *outageTest) kill() {
	if len(o.kills) > 1 {
		version := slices.Sorted(maps.Keys(o.kills))[o.rand.IntN(len(o.kills))]
		o.kills[version]()
		delete(o.kills, version)
	}
}

func (o *outageTest) restart() {
	o.kill()
	o.start()
}

// step runs an action, and compares the views both at once and when the repeats of a killed client are overdue. It
// returns the number of clients in each state.
func (o *outageTest) step(action func()) map[string]int {
	action()
	o.agreedCounts()
	before := o.requestValues()
	time.Sleep(150 * time.Second)
	counts := o.agreedCounts()
	rejected := 0
	for version := range o.kills {
		field := requestField{"app/" + version, dynconfig.Acks}
		if o.lacksReplicas.Load() && before[field] == "all" && o.requestValues()[field] == "all" {
			rejected++
		}
	}
	assert.GreaterOrEqual(o, counts["failing"], rejected, "no view hides a client whose requests the broker rejects")
	return counts
}

// agreedCounts fails the test unless all views agree. It retries, because the web UI lags by up to one read.
func (o *outageTest) agreedCounts() map[string]int {
	for attempt := 1; ; attempt++ {
		time.Sleep(3 * time.Second)
		views := o.countByView()
		want := views["status"]
		maps.DeleteFunc(views, func(_ string, counts map[string]int) bool { return maps.Equal(counts, want) })
		if len(views) == 0 {
			return want
		}
		require.Less(o, attempt, 4, "status has %v, but other views have %v", want, views)
	}
}

// liveStates omits silent, because status does not list a removed override that only silent clients use.
var liveStates = []string{"failing", "pending", "applied", "idle"}

var (
	stateInMetrics = regexp.MustCompile(`kcfg_overrides\{.*state="(\w+)".*\} (\d+)`)
	stateInPage    = regexp.MustCompile(`title="State"><span[^>]*>(\w+)</span> (\d+) client`)
	stateInClients = regexp.MustCompile(`acks=\w+ (\w+)()`)
	stateInShow    = regexp.MustCompile(`(?m)^acks(?: +\S+){4} +(\w+)()`)
)

// countByView returns the number of clients in each state, as each view gives it.
func (o *outageTest) countByView() map[string]map[string]int {
	views := make(map[string]map[string]int)
	add := func(view, state string, n int) {
		if views[view] == nil {
			views[view] = make(map[string]int)
		}
		if n > 0 && slices.Contains(liveStates, state) {
			views[view][state] += n
		}
	}
	for view, matches := range map[string][][]string{
		"metrics":          stateInMetrics.FindAllStringSubmatch(o.get("/metrics"), -1),
		"application page": stateInPage.FindAllStringSubmatch(o.get("/application?id=orders"), -1),
		"clients":          stateInClients.FindAllStringSubmatch(o.mustRun("clients"), -1),
		"show":             stateInShow.FindAllStringSubmatch(o.mustRun("show"), -1),
	} {
		add(view, "", 0)
		for _, m := range matches {
			n, err := strconv.Atoi(m[2])
			if err != nil { // one line for each client
				n = 1
			}
			add(view, m[1], n)
		}
	}
	var status struct {
		Overrides []struct {
			States            map[string]int
			RolledBackClients int
		}
	}
	var overview struct{ States map[string]int }
	var application struct{ Overrides map[string]int }
	r := o.runLine("status -o json")
	o.decode(r.out, &status)
	o.decode(o.get("/api/overview"), &overview)
	o.decode(o.get("/api/application?id=orders"), &application)
	for _, state := range liveStates {
		add("status", state, 0)
		for _, row := range status.Overrides {
			add("status", state, row.States[state])
		}
		add("overview", state, overview.States[state])
		add("application", state, application.Overrides[state])
		var found struct{ Total int }
		o.decode(o.get("/api/clients?q="+url.QueryEscape(strconv.Quote(state)+" in overrides and not silent")), &found)
		add("search", state, found.Total)
	}
	rolledBack := 0
	for _, row := range status.Overrides {
		rolledBack += row.RolledBackClients
	}
	assert.Equal(o, views["status"]["failing"] > rolledBack, r.code == exitFailed, "status exits with %d: %s", r.code, r.err)
	assert.Equal(o, views["status"]["failing"] > 0, strings.Contains(r.out, `"rejectedTopics"`))
	return views
}

var (
	agreeSeeds = flag.Uint64("agree.seeds", 1, "run this `number` of random change sequences")
	agreeFrom  = flag.Uint64("agree.from", 0, "the first seed")
	agreeSteps = flag.Int("agree.steps", 5, "make this `number` of changes in each sequence")
)

// Each step makes a change, checks the views while no client can poll, and checks them again after all
// clients have applied the change.
const (
	frozenFor  = 6 * time.Second // longer than the web UI's refresh
	stepLength = 80 * time.Second
)

func TestCommandsAPIAndMetricsAgreeWithTheRequestsAtTheBroker(t *testing.T) {
	testenv.Parallel(t)
	for i := range *agreeSeeds {
		seed := *agreeFrom + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := &consistencyTest{
					liveFleet:     newLiveFleet(t, "10s"),
					rand:          rand.New(rand.NewPCG(seed, 1)),
					entityByValue: make(map[string]dynconfig.Entity),
					trialEnds:     make(map[int]bool),
				}
				clients := [][2]string{{"alice", "orders"}, {"alice", "orders"}, {"alice", "orders"}, {"alice", "billing"}, {"bob", "orders"}}
				for i, c := range clients {
					version := fmt.Sprint("v", i)
					a.startClient(version, c[0], c[1], kgo.ConsumerGroup(version), kgo.ConsumeTopics("in"), kgo.FetchMaxWait(appFetchWait))
					a.starts = append(a.starts, time.Now())
					time.Sleep(time.Millisecond)
				}
				time.Sleep(20 * time.Second)
				require.Len(t, a.requestValues(), 3*len(clients)) // observe records three keys for each client
				stepsWithEffect := 0
				// A short sequence may change no request, for example if its trials select no client. In that
				// case, continue until a request changes, for at most 14 steps in total.
				for a.steps < *agreeSteps || stepsWithEffect == 0 && a.steps < 14 {
					if a.step() {
						stepsWithEffect++
					}
					require.False(t, t.Failed())
				}
				assert.Positive(t, stepsWithEffect, "steps that changed a request")
			})
		})
	}
}

// consistencyTest makes random changes and checks that the commands, the HTTP API and the metrics agree with
// the requests that the broker receives.
type consistencyTest struct {
	*liveFleet

	rand      *rand.Rand
	suspended bool
	starts    []time.Time // of the clients
	// Each numeric value is set only once, so a request shows which override won.
	entityByValue map[string]dynconfig.Entity
	steps         int
	trialEnds     map[int]bool // steps in which a trial may end
}

// step runs one step and reports whether the clients' requests changed.
func (a *consistencyTest) step() bool {
	end := time.Now().Add(stepLength)
	a.steps++
	before := a.requestValues()

	a.frozen.Store(true)
	a.randomChange()
	time.Sleep(frozenFor)
	codeWhileFrozen, _ := a.check()
	a.frozen.Store(false)

	time.Sleep(time.Until(end))
	code, applied := a.check()
	wantCode := exitOK
	if !a.suspended && a.hasTrialWithoutClient() {
		wantCode = exitTimedOut
	}
	assert.Equal(a, wantCode, code, "status after all clients have followed")
	want := make(map[dynconfig.Target]int)
	for field, value := range a.requestValues() {
		if entity, ok := a.entityByValue[value]; ok {
			want[dynconfig.Target{Entity: entity, Key: field.key}]++
		}
	}
	maps.DeleteFunc(applied, func(t dynconfig.Target, n int) bool { return n == 0 || t.Key == dynconfig.Acks })
	assert.Equal(a, want, applied, "clients per override")

	requestsChanged := !maps.Equal(before, a.requestValues())
	if requestsChanged && !a.trialEnds[a.steps] {
		assert.Equal(a, exitTimedOut, codeWhileFrozen, "status before the clients have followed")
	}
	return requestsChanged
}

// hasTrialWithoutClient reports whether a running trial selects no client, or only those for which another override wins.
func (a *consistencyTest) hasTrialWithoutClient() bool {
	stored, err := a.admin.Overrides(a.Context())
	require.NoError(a, err)
	reports, err := a.admin.Reports(a.Context())
	require.NoError(a, err)
	return slices.ContainsFunc(stored.All, func(o dynconfig.Override) bool {
		id, hasID := o.Entity.ClientID()
		isUsed := func(s pushconfig.Override) bool { return s.Key == o.Key && hasID == (s.Entity == "client-id") }
		return o.Trial != nil && !slices.ContainsFunc(reports.Clients, func(c admin.ClientReport) bool {
			isTarget := c.User == o.Entity.User() && (!hasID || c.ClientID == id)
			return isTarget && o.InTrial(&c.Report, time.Now()) && slices.ContainsFunc(c.Overrides, isUsed)
		})
	})
}

func (a *consistencyTest) randomChange() {
	user := dynconfig.User("alice")
	change := admin.Alteration{Entity: []dynconfig.Entity{user, user.Client("orders"), user.Client("billing")}[a.rand.IntN(3)]}
	key := []string{dynconfig.Acks, dynconfig.FetchMinBytes, dynconfig.SessionTimeout}[a.rand.IntN(3)]
	value := []string{"1", "all"}[a.rand.IntN(2)]
	if key != dynconfig.Acks {
		value = strconv.Itoa(50_000 + a.steps)
		a.entityByValue[value] = change.Entity
	}
	change.Set = map[string]string{key: value}
	stored, err := a.admin.Overrides(a.Context())
	require.NoError(a, err)

	switch n := a.rand.IntN(10); {
	case n == 0 || a.suspended && n < 5:
		a.suspended = !a.suspended
		a.Log("suspended:", a.suspended)
		require.NoError(a, a.admin.Suspend(a.Context(), admin.Change{}, a.suspended))
		return
	case n == 1:
		a.Log("undo:", a.run("undo", "LAST", "--yes").code) // there may be nothing to undo
		return
	case n < 4 && len(stored.All) > 0:
		o := stored.All[a.rand.IntN(len(stored.All))]
		change = admin.Alteration{Entity: o.Entity, Delete: []string{o.Key}}
	case n < 6:
		change.Percent = 50
		if n == 5 { // a fixed canary, which leaves out the later clients
			change.Percent, change.StartedBy = 90, a.starts[a.steps%len(a.starts)]
		}
	case n < 7:
		// End the trial two steps from now, shortly after that step has unfrozen the clients.
		change.Until = time.Now().Add(2*stepLength + 2*frozenFor)
		a.trialEnds[a.steps+2] = true
	}
	_, err = a.admin.AlterOverrides(a.Context(), admin.Change{}, change)
	a.Logf("%+v: %v", change, err) // a trial may be refused while another one runs
}

// check compares all views with the requests and with each other. It returns the exit code of
// "kcfg status", and how many clients have applied each override.
func (a *consistencyTest) check() (code int, applied map[dynconfig.Target]int) {
	a.checkSearches()
	code, counts := a.statusCounts()
	var page struct {
		Rows []struct {
			User, Key string
			ClientID  *string
			Clients   map[string]int
		}
	}
	a.decode(a.get("/api/overrides"), &page)
	metrics := a.get("/metrics")
	fromAPI := make(map[dynconfig.Target]stateCounts)
	applied = make(map[dynconfig.Target]int)
	for _, row := range page.Rows {
		target := dynconfig.Target{Entity: dynconfig.User(row.User), Key: row.Key}
		if row.ClientID != nil {
			target.Entity = target.Entity.Client(*row.ClientID)
		}
		if n := (stateCounts{row.Clients["applied"], row.Clients["pending"]}); n != (stateCounts{}) {
			fromAPI[target] = n
		}
		applied[target] = row.Clients["applied"]
		id, _ := target.Entity.ClientID()
		for _, state := range []string{"applied", "pending"} {
			assert.Contains(a, metrics, fmt.Sprintf("kcfg_overrides{client_id=%q,key=%q,state=%q,user=%q} %d\n", id, row.Key, state, row.User, row.Clients[state]))
		}
	}
	assert.Equal(a, counts, fromAPI, "status and /api/overrides")
	return code, applied
}

type stateCounts struct{ applied, pending int }

func (a *consistencyTest) statusCounts() (code int, counts map[dynconfig.Target]stateCounts) {
	var status struct {
		Overrides []struct {
			Entity []struct{ Name string }
			Key    string
			States struct{ Applied int }
			Others map[string]int
		}
	}
	r := a.run("status", "-o", "json")
	a.decode(r.out, &status)
	counts = make(map[dynconfig.Target]stateCounts)
	for _, o := range status.Overrides {
		target := dynconfig.Target{Entity: dynconfig.User(o.Entity[0].Name), Key: o.Key}
		if len(o.Entity) > 1 {
			target.Entity = target.Entity.Client(o.Entity[1].Name)
		}
		n := stateCounts{applied: o.States.Applied}
		for state, clients := range o.Others {
			if strings.HasPrefix(state, "pending") {
				n.pending += clients
			}
		}
		if n != (stateCounts{}) {
			counts[target] = n
		}
	}
	return r.code, counts
}

// checkSearches checks that a search for each value in the requests finds exactly the clients that sent the
// value.
func (a *consistencyTest) checkSearches() {
	type found struct{ Software string }
	want := make(map[string][]found)
	for field, value := range a.requestValues() {
		if field.key == dynconfig.Acks {
			value = strconv.Quote(value)
		}
		search := field.key + " == " + value
		want[search] = append(want[search], found{field.software})
	}
	for search, clients := range want {
		var command struct{ Clients []found }
		a.decode(a.mustRun("clients", "--where", search, "-o", "json"), &command)
		assert.ElementsMatch(a, clients, command.Clients, "clients --where %s", search)
		var page struct{ Rows []found }
		a.decode(a.get("/api/clients?q="+url.QueryEscape(search)), &page)
		assert.ElementsMatch(a, clients, page.Rows, "/api/clients for %s", search)
	}
}

// liveFleet runs real clients, a web UI, and a broker that records the values in the clients' requests.
type liveFleet struct {
	*fixture

	admin   *admin.Client
	network memnet.Network
	webURL  string
	frozen  atomic.Bool // clients cannot open connections, so they neither poll nor report
	running sync.WaitGroup

	lacksReplicas atomic.Bool // the broker rejects the applications' requests with acks=all

	mu     sync.Mutex
	latest map[requestField]string
}

// requestField identifies one config key of one client. The software version is unique to each client.
type requestField struct{ software, key string }

// These timeouts distinguish the applications' requests from the requests that kcfg itself sends.
const (
	appProduceTimeout = 7 * time.Second
	appFetchWait      = 4 * time.Second
)

func newLiveFleet(t *testing.T, interval string) *liveFleet {
	t.Helper()
	f := &liveFleet{latest: make(map[requestField]string)}
	broker, err := fakebroker.New(fakebroker.Listen(f.network.Listen), fakebroker.Topics(1, "in", "out"), fakebroker.Observe(f.observe))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	f.fixture = &fixture{T: t, kfake: broker.Kfake(), clientOpts: []kgo.Opt{kgo.SeedBrokers(broker.Addrs()...), kgo.Dialer(f.network.DialContext)}}
	intercept(f.fixture, kmsg.Produce, func(r *kmsg.ProduceRequest) kmsg.Response {
		if !f.lacksReplicas.Load() || r.Acks != -1 || int64(r.TimeoutMillis) != appProduceTimeout.Milliseconds() {
			return nil
		}
		partitions := []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.NotEnoughReplicas.Code}}
		return &kmsg.ProduceResponse{Version: r.Version, Topics: []kmsg.ProduceResponseTopic{{TopicID: r.Topics[0].TopicID, Partitions: partitions}}}
	})
	f.mustRun("setup", "--interval", interval)
	cl, err := kgo.NewClient(f.clientOpts...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	t.Cleanup(f.running.Wait)
	f.admin, err = admin.New(cl)
	require.NoError(t, err)
	f.startWebUI(cl)
	return f
}

// startClient starts a producer. After kill, it stops without deleting its report.
func (f *liveFleet) startClient(version, user, clientID string, opts ...kgo.Opt) (kill func()) {
	ctx, kill := context.WithCancel(f.Context())
	dial := func(dialCtx context.Context, network, host string) (net.Conn, error) {
		if f.frozen.Load() || ctx.Err() != nil {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}
		return f.network.DialContext(dialCtx, network, host)
	}
	cl, err := client.New(append([]kgo.Opt{
		f.clientOpts[0], kgo.Dialer(dial), kgo.ClientID(clientID), kgo.SoftwareNameAndVersion("app", version),
		kgo.DisableIdempotentWrite(), kgo.ProduceRequestTimeout(appProduceTimeout),
	}, opts...), client.Principal(user), client.WithKind(pushconfig.Producer), client.MinAcks(client.LeaderAck))
	require.NoError(f, err)
	f.running.Go(func() {
		defer cl.Close()
		for ctx.Err() == nil {
			cl.Produce(ctx, &kgo.Record{Topic: "out"}, nil)
			time.Sleep(4 * time.Second)
		}
	})
	return kill
}

func (f *liveFleet) observe(r fakebroker.Request) {
	record := func(key string, value int32) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.latest[requestField{"app/" + r.Context.SoftwareVersion, key}] = dynconfig.Text(key, value)
	}
	switch req := r.Body.(type) {
	case *kmsg.JoinGroupRequest:
		record(dynconfig.SessionTimeout, req.SessionTimeoutMillis)
	case *kmsg.ProduceRequest:
		if int64(req.TimeoutMillis) == appProduceTimeout.Milliseconds() {
			record(dynconfig.Acks, int32(req.Acks))
		}
	case *kmsg.FetchRequest:
		if int64(req.MaxWaitMillis) == appFetchWait.Milliseconds() {
			record(dynconfig.FetchMinBytes, req.MinBytes)
		}
	}
}

// requestValues returns the values in each client's latest requests.
func (f *liveFleet) requestValues() map[requestField]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.latest)
}

func (f *liveFleet) startWebUI(cl *kgo.Client) {
	set, _, err := new(app).readRules("")
	require.NoError(f, err)
	ready := make(chan string)
	f.running.Go(func() {
		assert.NoError(f, serve.Run(f.Context(), cl, serve.Options{
			Prefixes: []string{""}, Rules: set, Access: serve.Access{Listen: "127.0.0.1:0", NoAuth: true}, Listen: f.network.Listen,
			Ready: func(url string) { ready <- url }, Problem: func(text string) { f.Log(text) },
		}))
	})
	f.webURL = <-ready
}

func (f *liveFleet) get(path string) string {
	browser := http.Client{Transport: &http.Transport{DialContext: f.network.DialContext, DisableKeepAlives: true}}
	resp, err := browser.Get(f.webURL + path)
	require.NoError(f, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(f, err)
	return string(body)
}

func (f *liveFleet) decode(text string, into any) {
	require.NoError(f, json.Unmarshal([]byte(text), into), text)
}
