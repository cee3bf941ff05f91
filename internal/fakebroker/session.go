package fakebroker

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A JoinGroup without protocols changes the session timeout of a stable member without a rebalance (KIP-649).
// The member's next heartbeat restarts its session with the new timeout.
//
// kfake has no API for that change. It reads the timeout from the JoinGroup that it stores for each member, so
// this file edits that request by reflection.

// updateSessionTimeout edits kfake's response to a JoinGroup without protocols. kfake, like Kafka, checks the
// coordinator, the ACLs and the range of the timeout first, and then returns INCONSISTENT_GROUP_PROTOCOL. A
// broker that does not serve KIP-649 keeps that response.
func (n *node) updateSessionTimeout(req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
	c := n.cluster
	if resp.ErrorCode != kerr.InconsistentGroupProtocol.Code || !c.cfg.dynamicEnabled || !kfakeStoresJoins() {
		return
	}
	support, open := n.startServing()
	if !open {
		return
	}
	defer c.serving.Done()
	if support != Supported {
		return
	}
	group := c.fake.GroupInfo(req.Group)
	if err := checkStableMember(group, req); err != nil {
		resp.ErrorCode = err.Code
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sessionUpdates[groupMember{req.Group, req.MemberID}] = req.SessionTimeoutMillis
	resp.ErrorCode = 0
	resp.Generation = group.Epoch
	resp.MemberID = req.MemberID
}

type groupMember struct{ group, memberID string }

// checkStableMember returns an error unless req is from a current member of a stable group. group may be nil.
func checkStableMember(group *kfake.GroupInfo, req *kmsg.JoinGroupRequest) *kerr.Error {
	if group == nil {
		return kerr.UnknownMemberID
	}
	i := slices.IndexFunc(group.Members, func(m kfake.GroupMember) bool {
		if req.InstanceID != nil {
			return m.InstanceID != nil && *m.InstanceID == *req.InstanceID
		}
		return m.MemberID == req.MemberID
	})
	switch {
	case i < 0:
		return kerr.UnknownMemberID
	case group.Members[i].MemberID != req.MemberID:
		return kerr.FencedInstanceID
	case group.State != "Stable":
		return kerr.RebalanceInProgress
	}
	return nil
}

// storeSessionUpdates passes the accepted updates to kfake before it handles a heartbeat or replaces a stored
// join. It is the When function of a fault that never matches, because kfake calls those functions on the
// goroutine that owns the groups.
func (c *Cluster) storeSessionUpdates(kmsg.Request) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for m, timeout := range c.sessionUpdates {
		if join := storedJoin(c.fake, m); join != nil {
			join.SessionTimeoutMillis = timeout
		}
	}
	clear(c.sessionUpdates)
	return false
}

// SessionTimeout returns the timeout that the coordinator enforces for a classic member, and false if there is no
// such member. It reads kfake's state without a lock, so call it only after synctest.Wait.
func (c *Cluster) SessionTimeout(group, memberID string) (time.Duration, bool) {
	defer c.fake.GroupInfo(group) // runs on kfake's goroutine, which orders these reads before its next write
	m := groupMember{group, memberID}
	join := storedJoin(c.fake, m)
	if join == nil {
		return 0, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Duration(cmp.Or(c.sessionUpdates[m], join.SessionTimeoutMillis)) * time.Millisecond, true
}

// storedJoin returns fake.groups.gs[group].members[memberID].join, or nil if the member has left or is not a
// classic member.
func storedJoin(fake *kfake.Cluster, m groupMember) *kmsg.JoinGroupRequest {
	group := reflect.ValueOf(fake).Elem().FieldByName("groups").FieldByName("gs").MapIndex(reflect.ValueOf(m.group))
	if !group.IsValid() {
		return nil
	}
	member := group.Elem().FieldByName("members").MapIndex(reflect.ValueOf(m.memberID))
	if !member.IsValid() {
		return nil
	}
	return (*kmsg.JoinGroupRequest)(member.Elem().FieldByName("join").UnsafePointer())
}

// kfakeStoresJoins reports whether kfake has the private fields that storedJoin reads. Applications that use
// kcfgtest choose their version of kfake.
func kfakeStoresJoins() bool {
	t := reflect.TypeFor[kfake.Cluster]()
	for _, name := range []string{"groups", "gs", "members", "join"} {
		if t.Kind() != reflect.Struct {
			return false
		}
		field, ok := t.FieldByName(name)
		if !ok {
			return false
		}
		t = field.Type
		if t.Kind() == reflect.Map && t.Key() == reflect.TypeFor[string]() && t.Elem().Kind() == reflect.Pointer {
			t = t.Elem().Elem()
		}
	}
	return t == reflect.TypeFor[*kmsg.JoinGroupRequest]()
}
