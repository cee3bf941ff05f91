//go:build synctests

package cli

import (
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// answerAsStarting answers Metadata requests from first to last as a starting broker does. It returns the number of
// requests, which counts from 1.
func answerAsStarting(c *kfake.Cluster, first, last int32) *atomic.Int32 {
	requests := new(atomic.Int32)
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if n := requests.Add(1); n < first || n > last {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		for _, t := range req.(*kmsg.MetadataRequest).Topics {
			resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: kerr.UnknownTopicOrPartition.Code})
		}
		return resp, nil, true
	})
	return requests
}

func TestACommandHasTheSameResultWhicheverRequestAStartingBrokerAnswers(t *testing.T) {
	withReportingClient := func(fn func(fx *fixture)) {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(newReport("one", nil))
			fn(fx)
		})
	}
	for _, line := range []string{
		"status", "setup --interval 1m", "setup --topics-prefix new.", "acls --apply --operator ops --if-no-acl allow", "describe --entity-type brokers --all",
	} {
		var want runResult
		var requests int32
		withReportingClient(func(fx *fixture) {
			count := answerAsStarting(fx.kfake, 0, 0)
			want = fx.runLine(line)
			requests = count.Load()
		})
		require.Equal(t, exitOK, want.code, want.err)
		require.Greater(t, requests, int32(1))
		for n := range requests {
			withReportingClient(func(fx *fixture) {
				answerAsStarting(fx.kfake, n+1, n+1)
				got := fx.runLine(line)
				assert.Equal(fx, exitOK, got.code, "%s, request %d: %s", line, n+1, got.err)
				assert.Equal(fx, want.out, got.out, "%s, request %d", line, n+1)
			})
		}
	}
}

func TestACommandTimesOutWhileItsBootstrapServerIsStarting(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		answerAsStarting(fx.kfake, 1, math.MaxInt32)
		r := fx.run("clients")
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Contains(fx, r.err, "still starting")
		assert.NotContains(fx, r.err, "restore")
	})
}

func TestDescribeDoesNotTakeAStartingBrokerForAnEmptyCluster(t *testing.T) {
	for _, entityType := range []string{"topics", "groups"} {
		withCluster(t, func(fx *fixture) {
			answerAsStarting(fx.kfake, 2, 2)
			r := fx.run("describe", "--entity-type", entityType)
			assert.Equal(fx, exitFailed, r.code, entityType)
			assert.Contains(fx, r.err, "still starting", entityType)
		})
	}
}

// demandRebootstrap answers Metadata requests with REBOOTSTRAP_REQUIRED for a while, as a gateway can.
func demandRebootstrap(c *kfake.Cluster, d time.Duration) {
	end := time.Now().Add(d)
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if time.Now().After(end) {
			return nil, nil, false
		}
		return &kmsg.MetadataResponse{Version: req.GetVersion(), ErrorCode: kerr.RebootstrapRequired.Code}, nil, true
	})
}

func TestACommandOutlastsAShortDemandToRebootstrap(t *testing.T) {
	for _, line := range []string{"status", "setup --interval 1m", "alter --user alice --set acks=all --force unknown-target --yes"} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			demandRebootstrap(fx.kfake, 2*time.Second)
			r := fx.runLine(line)
			assert.Equal(fx, exitOK, r.code, "%s: %s", line, r.err)
		})
	}
}

func TestACommandNamesALastingDemandToRebootstrap(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		demandRebootstrap(fx.kfake, time.Hour)
		r := fx.run("status")
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Contains(fx, r.err, "REBOOTSTRAP_REQUIRED")
		assert.NotContains(fx, r.err, "still starting")
	})
}
