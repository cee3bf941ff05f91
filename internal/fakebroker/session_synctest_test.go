//go:build synctests

package fakebroker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// rawMember is a member of the group "g" that sends only the requests that a test asks for.
type rawMember struct {
	rawConn
	broker     testBroker
	id         string
	instanceID *string
	generation int32
}

// joinGroup returns the leader of a stable group, with a session timeout of 20 seconds.
func (b testBroker) joinGroup(t *testing.T, instanceID *string) *rawMember {
	t.Helper()
	m := &rawMember{rawConn: b.dial(t, 0), broker: b, instanceID: instanceID}
	require.NoError(t, m.SetDeadline(time.Time{}))
	m.join()
	return m
}

func (m *rawMember) joinRequest(timeout time.Duration) *kmsg.JoinGroupRequest {
	return &kmsg.JoinGroupRequest{Version: 9, Group: "g", MemberID: m.id, InstanceID: m.instanceID, SessionTimeoutMillis: int32(timeout.Milliseconds())}
}

func (m *rawMember) startJoin() {
	req := m.joinRequest(20 * time.Second)
	req.RebalanceTimeoutMillis = 60_000
	req.ProtocolType = "consumer"
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	m.send(req)
}

func (m *rawMember) join() {
	m.startJoin()
	resp := receive[*kmsg.JoinGroupResponse](m.rawConn, m.joinRequest(0))
	m.id, m.generation = resp.MemberID, resp.Generation
	if resp.ErrorCode == kerr.MemberIDRequired.Code {
		m.join()
		return
	}
	req := &kmsg.SyncGroupRequest{Version: 5, Group: "g", MemberID: m.id, InstanceID: m.instanceID, Generation: m.generation}
	require.Zero(m.t, roundTrip[*kmsg.SyncGroupResponse](m.rawConn, req).ErrorCode)
}

func (m *rawMember) update(timeout time.Duration) error {
	return kerr.ErrorForCode(roundTrip[*kmsg.JoinGroupResponse](m.rawConn, m.joinRequest(timeout)).ErrorCode)
}

// enforcedTimeout sends one heartbeat, and returns how long the group then keeps the member.
func (m *rawMember) enforcedTimeout() time.Duration {
	req := &kmsg.HeartbeatRequest{Version: 4, Group: "g", MemberID: m.id, InstanceID: m.instanceID, Generation: m.generation}
	require.NotEqual(m.t, kerr.IllegalGeneration.Code, roundTrip[*kmsg.HeartbeatResponse](m.rawConn, req).ErrorCode)
	began := time.Now()
	for isMember := true; isMember; {
		time.Sleep(time.Second)
		synctest.Wait()
		isMember = false
		for _, listed := range m.broker.Kfake().GroupInfo("g").Members {
			isMember = isMember || listed.MemberID == m.id
		}
	}
	return time.Since(began)
}

// This test also fails if a new version of kfake stores the timeout in another way.
func TestAnUpdatedSessionTimeoutIsEnforcedInTheSameGeneration(t *testing.T) {
	for _, instanceID := range []*string{nil, new("i")} {
		for _, timeout := range []time.Duration{6 * time.Second, 90 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				m := startBroker(t, DynamicConfigs()).joinGroup(t, instanceID)
				require.NoError(t, m.update(time.Minute))
				require.NoError(t, m.update(timeout))
				assert.Equal(t, timeout, m.enforcedTimeout())
			})
		}
	}
}

func TestAJoinReplacesAnUpdatedSessionTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startBroker(t, DynamicConfigs()).joinGroup(t, nil)
		require.NoError(t, m.update(time.Minute))
		m.join()
		assert.Equal(t, 20*time.Second, m.enforcedTimeout())
	})
}

func TestTheUpdateOfAnEvictedMemberIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBroker(t, DynamicConfigs())
		require.NoError(t, b.joinGroup(t, new("i")).update(time.Minute))
		time.Sleep(21 * time.Second)
		assert.Equal(t, 20*time.Second, b.joinGroup(t, new("i")).enforcedTimeout())
		assert.Empty(t, b.sessionUpdates)
	})
}

func TestARefusedUpdateKeepsTheSessionTimeout(t *testing.T) {
	// Each function sends an update, and may replace m with the member whose timeout must stay.
	for name, tt := range map[string]struct {
		want   *kerr.Error
		update func(t *testing.T, m *rawMember) error
	}{
		"too short": {kerr.InvalidSessionTimeout, func(_ *testing.T, m *rawMember) error { return m.update(time.Second) }},
		"too long":  {kerr.InvalidSessionTimeout, func(_ *testing.T, m *rawMember) error { return m.update(time.Hour) }},
		"stale member ID": {kerr.UnknownMemberID, func(_ *testing.T, m *rawMember) error {
			return (&rawMember{rawConn: m.rawConn, id: "stale"}).update(time.Minute)
		}},
		"another instance ID": {kerr.UnknownMemberID, func(_ *testing.T, m *rawMember) error {
			return (&rawMember{rawConn: m.rawConn, id: m.id, instanceID: new("other")}).update(time.Minute)
		}},
		"no member ID": {kerr.InconsistentGroupProtocol, func(_ *testing.T, m *rawMember) error {
			return (&rawMember{rawConn: m.rawConn, instanceID: m.instanceID}).update(time.Minute)
		}},
		"unknown group": {kerr.UnknownMemberID, func(_ *testing.T, m *rawMember) error {
			req := m.joinRequest(time.Minute)
			req.Group = "other"
			return kerr.ErrorForCode(roundTrip[*kmsg.JoinGroupResponse](m.rawConn, req).ErrorCode)
		}},
		"fenced": {kerr.FencedInstanceID, func(t *testing.T, m *rawMember) error {
			t.Helper()
			replaced := *m
			*m = *m.broker.joinGroup(t, m.instanceID)
			return replaced.update(time.Minute)
		}},
		"rebalancing": {kerr.RebalanceInProgress, func(t *testing.T, m *rawMember) error {
			t.Helper()
			(&rawMember{rawConn: m.broker.dial(t, 0), instanceID: new("other")}).startJoin()
			synctest.Wait()
			return m.update(30 * time.Second)
		}},
		"the broker acts as released Kafka": {kerr.InconsistentGroupProtocol, func(_ *testing.T, m *rawMember) error {
			m.broker.SetSupport(Unsupported)
			return m.update(time.Minute)
		}},
		"KIP-649 is off": {kerr.InconsistentGroupProtocol, func(t *testing.T, m *rawMember) error {
			t.Helper()
			*m = *startBroker(t, Policy(nil)).joinGroup(t, nil)
			return m.update(time.Minute)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := startBroker(t, DynamicConfigs()).joinGroup(t, new("i"))
				assert.Equal(t, tt.want, tt.update(t, m))
				assert.Equal(t, 20*time.Second, m.enforcedTimeout())
			})
		})
	}
}
