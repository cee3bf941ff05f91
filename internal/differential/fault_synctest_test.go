//go:build synctests

package differential_test

import (
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
)

// fault is the event that disturbs a scenario. inject returns when the fault has ended.
//
// The durations of faults are never close to the session timeout. Near it, the phase of the heartbeats
// decides whether a member is evicted, and a heartbeat override may shift that phase.
type fault struct {
	name      string
	inject    func(*scenarioRun)
	rebalance bool // the group rebalances while all connections are healthy
	needsSASL bool
}

var (
	memberJoins = fault{name: "a member joins", rebalance: true, inject: func(r *scenarioRun) {
		r.startPeer("c")
	}}
	memberLeaves = fault{name: "a member leaves", rebalance: true, inject: func(r *scenarioRun) {
		r.peer.Close()
	}}
	coordinatorHangs = fault{name: "the coordinator hangs", inject: func(r *scenarioRun) {
		r.degrade(linkState{holdGroup: true}, r.sessionTimeout()+50*time.Second)
	}}
	coordinatorResets = fault{name: "the coordinator resets connections", inject: func(r *scenarioRun) {
		r.degrade(linkState{resetGroup: true}, r.sessionTimeout()+50*time.Second)
	}}
	coordinatorPauses = fault{name: "the coordinator hangs for less than the session", inject: func(r *scenarioRun) {
		r.degrade(linkState{holdGroup: true}, r.sessionTimeout()-r.configuredHeartbeat()-3*time.Second)
	}}
	shortThrottle = fault{name: "a short throttle", inject: func(r *scenarioRun) {
		r.degrade(linkState{throttle: 2 * time.Second, fetchThrottle: 900 * time.Millisecond}, 30*time.Second)
	}}
	longThrottle = fault{name: "a throttle longer than the session", inject: func(r *scenarioRun) {
		throttle := r.sessionTimeout() + 2*time.Second
		if r.heartbeatInterval() != r.configuredHeartbeat() {
			throttle += r.configuredHeartbeat()
		}
		r.degrade(linkState{throttle: throttle}, r.configuredHeartbeat()+time.Second)
		time.Sleep(throttle)
	}}
	// Each large record takes one second to transfer, and the subject owns three partitions, so the Fetch
	// response takes 3s. That must not time out, because a fetch wait override may use up only 5s of
	// kgo.RequestTimeoutOverhead, which is 10s.
	slowLink = fault{name: "a slow link", inject: func(r *scenarioRun) {
		const rate = 12_000
		r.link.set(linkState{bytesPerSecond: rate})
		incompressible := make([]byte, rate)
		_, _ = rand.NewChaCha8([32]byte{}).Read(incompressible)
		r.send("large", incompressible)
		r.degrade(linkState{bytesPerSecond: rate}, time.Minute)
	}}
	produceDenied = fault{name: "producing is denied", inject: func(r *scenarioRun) {
		defer r.cluster().deny(kmsg.Produce, topic).Remove()
		time.Sleep(20 * time.Second)
	}}
	// kgo retries this error, and kcfg reads it if acks or the codec is overridden.
	replicasMissing = fault{name: "replicas are missing", inject: func(r *scenarioRun) {
		defer r.cluster().Kfake().Fault(kfake.Fault{
			Keys: []kmsg.Key{kmsg.Produce}, Topic: topic, Err: kerr.NotEnoughReplicas, Count: -1,
			When: func(req kmsg.Request) bool { return req.(*kmsg.ProduceRequest).Acks == -1 },
		}).Remove()
		time.Sleep(20 * time.Second)
	}}
	// Both users have the same values, and the application's open connections stay authenticated as the first.
	userComesLate = fault{name: "the secret rotates before the new user exists", needsSASL: true, inject: func(r *scenarioRun) {
		r.prepareOtherUser()
		r.userIsUnknown.Store(true)
		time.Sleep(4 * interval) // long enough for a rejoin with another session timeout
		r.changeUser()
		r.userIsUnknown.Store(false)
		time.Sleep(2 * interval)
	}}
	aclComesLate = fault{name: "the secret rotates before the new user may poll", needsSASL: true, inject: func(r *scenarioRun) {
		r.prepareOtherUser()
		allow := r.cluster().denyPolls()
		r.changeUser()
		time.Sleep(4 * interval)
		allow()
		time.Sleep(2 * interval)
	}}

	faults = []fault{
		memberJoins, memberLeaves, coordinatorHangs, coordinatorResets, coordinatorPauses,
		shortThrottle, longThrottle, slowLink, produceDenied, replicasMissing, userComesLate, aclComesLate,
	}
)

// degrade applies faults to the subject's link for a duration.
func (r *scenarioRun) degrade(state linkState, d time.Duration) {
	r.link.set(state)
	time.Sleep(d)
	r.link.set(linkState{})
}

// prepareOtherUser gives the subject's next user the overrides that are effective now. It takes the same time in
// both runs, although only one of them has an operator.
func (r *scenarioRun) prepareOtherUser() {
	set := make(map[string]string)
	for key, value := range r.effective {
		if value != r.scenario.configured[key] {
			set[key] = formatValue(key, value)
		}
	}
	stored := time.After(5 * time.Second)
	if len(set) > 0 {
		r.alterOverride(target{user: r.users()[1], clientID: subjectID}, admin.Alteration{Set: set})
	}
	<-stored
}
