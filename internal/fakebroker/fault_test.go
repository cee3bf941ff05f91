package fakebroker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/wire"
)

func TestAFaultAppliesToTheRequestsThatItNames(t *testing.T) {
	newFault := func(n int16) Fault { return Fault{Keys: []int16{3}, Code: n} }
	twice := newFault(1)
	twice.Count = 2
	skipFirst := newFault(2)
	skipFirst.Skip = 1
	always := newFault(3)
	always.Count = -1
	node := newFault(4)
	node.Nodes = []int32{7}
	c := new(Cluster)
	c.Script(node, twice, skipFirst, always)
	nextCode := func(node int32, key int16) int16 {
		if f := c.script.nextFault(counterKey{node: node, key: key}); f != nil {
			return f.Code
		}
		return 0
	}
	assert.Zero(t, nextCode(0, 4))
	var got []int16
	for range 6 {
		got = append(got, nextCode(0, 3))
	}
	// Fault 1 is used twice. Fault 2 skips the third request, which gets fault 3, and applies to the fourth.
	assert.Equal(t, []int16{1, 1, 3, 2, 3, 3}, got)
	assert.EqualValues(t, 4, nextCode(7, 3))
	c.ClearScript()
	assert.Zero(t, nextCode(0, 3))
}

func TestFaultsChangeResponses(t *testing.T) {
	metadata := withVersion(kmsg.NewPtrMetadataRequest(), 12)
	for _, tt := range []struct {
		name   string
		fault  Fault
		pushes int
		check  func(rawConn)
	}{
		{"code", Fault{Code: 40, Message: "no"}, 0, func(c rawConn) {
			resp := receive[*wire.PushConfigResponse](c, pushRequest(c.t))
			assert.EqualValues(t, 40, resp.ErrorCode)
			assert.Equal(t, "no", *resp.ErrorMessage)
		}},
		{"throttle", Fault{ThrottleMillis: 1500}, 1, func(c rawConn) {
			assert.EqualValues(t, 1500, receive[*wire.PushConfigResponse](c, pushRequest(c.t)).ThrottleMillis)
		}},
		{"body", Fault{Body: []byte{1, 2, 3, 4}}, 1, func(c rawConn) {
			frame, err := readFrame(c)
			require.NoError(t, err)
			assert.Equal(t, []byte{1, 2, 3, 4}, frame[8:])
		}},
		{"closed on receipt", Fault{Close: CloseOnReceipt}, 0, rawConn.requireClosed},
		{"closed before the response", Fault{Close: CloseBeforeResponse}, 1, rawConn.requireClosed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := startBroker(t, Policy(nil))
			b.Script(tt.fault)
			conn := b.dial(t, 0)
			roundTrip[kmsg.Response](conn, metadata) // not a kcfg RPC, so the fault does not apply
			conn.send(pushRequest(t))
			tt.check(conn)
			assert.Len(t, b.Pushes(), tt.pushes)
		})
	}
}

func TestFaultsApplyToKafkaRequests(t *testing.T) {
	b := startBroker(t, Topics(1, "orders"))
	req := withVersion(kmsg.NewPtrMetadataRequest(), 12)
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new("orders")}}
	b.Script(Fault{Keys: []int16{req.Key()}, Code: kerr.NotController.Code}, Fault{Keys: []int16{req.Key()}, Close: CloseBeforeResponse})
	conn := b.dial(t, 0)
	assert.Equal(t, kerr.NotController.Code, roundTrip[*kmsg.MetadataResponse](conn, req).Topics[0].ErrorCode)
	conn.send(req)
	conn.requireClosed()
}

func TestHeldResponseBlocksOnlyItsConnection(t *testing.T) {
	b := startBroker(t, Policy(nil))
	hold := make(chan struct{})
	b.Script(Fault{Hold: hold}, Fault{Delay: -1})
	held, other := b.dial(t, 0), b.dial(t, 0)
	metadata := withVersion(kmsg.NewPtrMetadataRequest(), 12)
	held.send(pushRequest(t))
	held.send(metadata)
	require.Eventually(t, func() bool { return len(b.Pushes()) == 1 }, time.Minute, time.Millisecond)
	roundTrip[kmsg.Response](other, metadata)
	assert.Equal(t, 1, b.Count(0, metadata.Key()))
	close(hold)
	receive[kmsg.Response](held, pushRequest(t))
	receive[kmsg.Response](held, metadata)

	held.send(pushRequest(t)) // never gets a response
	require.Eventually(t, func() bool { return len(b.Pushes()) == 2 }, time.Minute, time.Millisecond)
	b.Close()
	held.requireClosed()
}
