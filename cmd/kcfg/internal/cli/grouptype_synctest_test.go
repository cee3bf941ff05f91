//go:build synctests

package cli

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const limitedAlter = alterHeartbeat + " --dry-run --max-clients 1"

// answerGroupDescribe answers every request to describe a KIP-848 or share group with an error code.
func answerGroupDescribe(fx *fixture, key kmsg.Key, code int16) {
	intercept(fx, key, func(req kmsg.Request) kmsg.Response {
		if key == kmsg.ShareGroupDescribe {
			return &kmsg.ShareGroupDescribeResponse{Version: req.GetVersion(), Groups: []kmsg.ShareGroupDescribeResponseGroup{{GroupID: "billing", ErrorCode: code}}}
		}
		return &kmsg.ConsumerGroupDescribeResponse{Version: req.GetVersion(), Groups: []kmsg.ConsumerGroupDescribeResponseGroup{{Group: "billing", ErrorCode: code}}}
	})
}

func TestMaxClientsFailsIfAGroupOfAnyTypeCannotBeDescribed(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe} {
		for code, want := range map[*kerr.Error]string{
			kerr.TopicAuthorizationFailed: "the Describe ACL on the groups' topics is required",
			kerr.GroupAuthorizationFailed: "the Describe ACL on the groups is required",
			kerr.UnknownServerError:       "UNKNOWN_SERVER_ERROR",
			kerr.UnsupportedVersion:       "",
			kerr.GroupIDNotFound:          "",
		} {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup")
				fx.produceReports(newReport("one", nil))
				answerGroupDescribe(fx, key, code.Code)
				r := fx.runLine(limitedAlter)
				if want == "" {
					assert.Equal(t, exitOK, r.code, r.err)
					return
				}
				wantCode := exitNotAuthorized
				if code == kerr.UnknownServerError {
					wantCode = exitUnreliablePlan
				}
				assert.Equal(t, wantCode, r.code, "%s: %s", key.Name(), code.Message)
				assert.Contains(t, r.err, want)
			})
		}
	}
}

func TestMaxClientsFailsIfTheCoordinatorDisconnects(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.kfake.ControlKey(kmsg.ConsumerGroupDescribe.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			return nil, io.EOF, true
		})
		assert.Equal(t, exitUnreliablePlan, fx.runLine(limitedAlter+" --timeout 10m").code)
	})
}

func TestMaxClientsPassesOnBrokersWithOnlyClassicGroups(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.mustRunLine(limitedAlter)
	}, kfake.MaxVersions(kversion.V3_6_0()))
}

func TestGroupTypeStopsAConfigForAnotherTypeOfGroup(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for group, opts := range map[string][]kgo.Opt{"old": nil, "new": {kgo.ServerSideBalancer()}} {
			cl, err := kgo.NewClient(append(append(opts, fx.clientOpts...), kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"))...)
			require.NoError(t, err)
			defer cl.Close()
			ctx, cancel := context.WithTimeout(fx.Context(), 10*time.Second)
			cl.PollFetches(ctx)
			cancel()
		}
		const session = " --set consumer.session.timeout.ms=50000"
		for args, want := range map[string]string{
			"new" + session:                                 "^$",
			"old" + session:                                 "Blocked.*old is a classic group.*override session.timeout.ms with",
			"old" + session + " --dry-run":                  "Blocked.*old is a classic group",
			"old" + session + " --force group-type":         "^$",
			"typo" + session:                                "has no effect yet: group typo does not exist",
			"old --set consumer.heartbeat.interval.ms=6000": "Blocked.*override heartbeat.interval.ms with",
			"new --set share.auto.offset.reset=earliest":    "Blocked.*only to share groups. Add --force group-type",
			"old --delete consumer.session.timeout.ms":      "^$",
		} {
			r := fx.runLine("alter -y --group " + args)
			assert.Equal(t, strings.HasPrefix(want, "Blocked"), r.code == exitFailed, r.err)
			if r.code == exitFailed {
				assert.Regexp(t, want, r.out, args)
			} else {
				assert.Regexp(t, want, r.err, args)
			}
		}
		assert.NotContains(t, fx.mustRunLine("describe --entity-type groups"), "heartbeat")
		answerGroupDescribe(fx, kmsg.ConsumerGroupDescribe, kerr.GroupAuthorizationFailed.Code)
		r := fx.runLine("alter -y --group new" + session)
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "could not check")
	})
}
