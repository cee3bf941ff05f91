//go:build synctests

package cli

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	eligibleLeaders = "eligible.leader.replicas.version"
	lowerMinInSync  = " --set min.insync.replicas=1"
	lowerOrders     = "alter -y --topic orders" + lowerMinInSync
)

// leaderState makes the brokers of a fixture report a finalized feature, and partitions without a leader.
type leaderState struct {
	*fixture

	mu       sync.Mutex
	edit     func(*kmsg.MetadataResponse) // changes each response that lists a topic
	requests []kmsg.Key
	changes  int // of min.insync.replicas, without dry runs
}

func withFeature(fx *fixture, feature string, level int16) *leaderState {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(fx.Context(), cl)
	require.NoError(fx, err)
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(fx.Context(), cl)
	require.NoError(fx, err)

	l := &leaderState{fixture: fx}
	fx.kfake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		fx.kfake.KeepControl()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.requests = append(l.requests, kmsg.Key(r.Key()))
		switch req := r.(type) {
		case *kmsg.ApiVersionsRequest:
			resp := *versions
			resp.Version, resp.FinalizedFeaturesEpoch = req.Version, 1
			resp.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{{Name: feature, MinVersionLevel: level, MaxVersionLevel: level}}
			return &resp, nil, true
		case *kmsg.MetadataRequest:
			assert.False(fx, req.AllowAutoTopicCreation)
			resp := requestedMetadata(*metadata, req)
			if l.edit != nil && len(resp.Topics) > 0 {
				l.edit(resp)
				return resp, nil, true
			}
		case *kmsg.IncrementalAlterConfigsRequest:
			for _, config := range req.Resources[0].Configs {
				if config.Name == "min.insync.replicas" && !req.ValidateOnly {
					l.changes++
				}
			}
		}
		return nil, nil, false
	})
	return l
}

// requestedMetadata returns a copy of all that has only the requested topics.
func requestedMetadata(all kmsg.MetadataResponse, req *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	all.Version = req.Version
	all.Topics = slices.DeleteFunc(slices.Clone(all.Topics), func(t kmsg.MetadataResponseTopic) bool {
		return req.Topics != nil && !slices.ContainsFunc(req.Topics, func(r kmsg.MetadataRequestTopic) bool {
			return r.TopicID == t.TopicID || r.Topic != nil && *r.Topic == *t.Topic
		})
	})
	return &all
}

func (l *leaderState) editMetadata(edit func(*kmsg.MetadataResponse)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.edit = edit
}

// takeOffline leaves the last partition of these topics without a leader, and gives all other partitions their leader.
func (l *leaderState) takeOffline(topics ...string) {
	l.editMetadata(func(resp *kmsg.MetadataResponse) {
		for i := range resp.Topics {
			if t := &resp.Topics[i]; slices.Contains(topics, *t.Topic) {
				t.Partitions = slices.Clone(t.Partitions)
				p := &t.Partitions[len(t.Partitions)-1]
				p.Leader, p.ISR, p.ErrorCode = -1, nil, kerr.LeaderNotAvailable.Code
			}
		}
	})
}

func topicError(err *kerr.Error) func(*kmsg.MetadataResponse) {
	return func(resp *kmsg.MetadataResponse) { resp.Topics[0].ErrorCode, resp.Topics[0].Partitions = err.Code, nil }
}

// listNoBrokers turns a response into the answer of a starting broker.
func listNoBrokers(resp *kmsg.MetadataResponse) {
	resp.Brokers = nil
	topicError(kerr.UnknownTopicOrPartition)(resp)
}

func askToRebootstrap(resp *kmsg.MetadataResponse) { resp.ErrorCode = kerr.RebootstrapRequired.Code }

// observedRun is the result of a command, its requests, and how often it has changed min.insync.replicas.
type observedRun struct {
	runResult
	requests []kmsg.Key
	changes  int
}

func (l *leaderState) observe(line string) observedRun {
	l.mu.Lock()
	l.requests, l.changes = nil, 0
	l.mu.Unlock()
	r := l.runLine(line)
	l.mu.Lock()
	defer l.mu.Unlock()
	return observedRun{r, l.requests, l.changes}
}

func (l *leaderState) assertChanges(line string) {
	l.Helper()
	r := l.observe(line)
	assert.Equal(l, exitOK, r.code, line)
	assert.Empty(l, r.err, line)
	assert.Equal(l, 1, r.changes, line)
}

func TestAlterRefusesMinInSyncReplicasUntilEveryPartitionHasALeader(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		l := withFeature(fx, eligibleLeaders, 1)
		for line, subject := range map[string]string{
			lowerOrders:                             "topic orders has",
			lowerOrders + " --force unknown-target": "topic orders has",
			"alter -y --topic orders --set cleanup.policy=delete --delete min.insync.replicas":     "topic orders has",
			"--alter --entity-type topics --entity-name orders --add-config min.insync.replicas=2": "topic orders has",
			"alter -y --broker-defaults" + lowerMinInSync:                                          "2 topics have",
		} {
			l.takeOffline("orders", "page-views")
			for _, flags := range []string{"", " --dry-run", " --output json"} {
				r := l.observe(line + flags)
				assert.Equal(fx, exitFailed, r.code, line+flags)
				assert.Regexp(fx, subject+" .*lose its records.*Bring the brokers back.*--force offline-partition only if", r.out+r.err)
				assert.Contains(fx, r.err, "nothing was changed")
				assert.NotContains(fx, r.requests, kmsg.IncrementalAlterConfigs)
			}
			l.assertChanges(line + " --force offline-partition")
			l.takeOffline()
			l.assertChanges(line)
		}

		l.takeOffline("page-views")
		l.assertChanges(lowerOrders)
		assert.Contains(fx, fx.runLine("alter --broker-defaults"+lowerMinInSync).out, "topic page-views has")
	})
}

// Lowering the key is the cure for such a partition.
func TestAlterChangesMinInSyncReplicasOfAPartitionThatOnlyLacksReplicas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		l := withFeature(fx, eligibleLeaders, 1)
		l.editMetadata(func(resp *kmsg.MetadataResponse) {
			resp.Topics[0].Partitions = []kmsg.MetadataResponseTopicPartition{
				{Leader: 0, Replicas: []int32{0, 1, 2}, ISR: []int32{0}, OfflineReplicas: []int32{1, 2}},
			}
		})
		l.assertChanges(lowerOrders)
		l.assertChanges("alter -y --broker-defaults" + lowerMinInSync)
	})
}

func TestTheCheckForLeadersUsesTheAnswerAfterABrokerHasRecovered(t *testing.T) {
	for name, fault := range map[string]func(*kmsg.MetadataResponse){"starting": listNoBrokers, "rebootstrap": askToRebootstrap} {
		for _, line := range []string{lowerOrders, "alter -y --broker-defaults" + lowerMinInSync} {
			withCluster(t, func(fx *fixture) {
				l := withFeature(fx, eligibleLeaders, 1)
				recoverWith := func(offline ...string) {
					l.editMetadata(fault)
					time.AfterFunc(5*time.Second, func() { l.takeOffline(offline...) })
				}
				recoverWith("orders")
				r := l.observe(line)
				assert.Equal(fx, exitFailed, r.code, name)
				assert.Contains(fx, r.out, "topic orders has a partition without a leader", name)
				assert.Zero(fx, r.changes, name)

				recoverWith()
				r = l.observe(line)
				assert.Equal(fx, exitOK, r.code, "%s: %s", name, r.err)
				assert.Equal(fx, 1, r.changes, name)
			})
		}
	}
}

func TestAChangeOfMinInSyncReplicasSucceedsWhicheverRequestAStartingBrokerAnswers(t *testing.T) {
	const lowerReports = "alter -y --topic _kcfg_clients" + lowerMinInSync
	for _, line := range []string{"setup", lowerReports, lowerReports + " --dry-run", "alter -y --broker-defaults" + lowerMinInSync} {
		run := func(starting int32) (r observedRun, requests int32) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup")
				fx.mustRunLine("alter -y --topic _kcfg_clients --set min.insync.replicas=2")
				l := withFeature(fx, eligibleLeaders, 1)
				count := answerAsStarting(fx.kfake, starting, starting)
				r = l.observe(line)
				requests = count.Load()
			})
			return r, requests
		}
		want, requests := run(0)
		require.Greater(t, requests, int32(1))
		for n := range requests {
			got, _ := run(n + 1)
			assert.Equal(t, exitOK, got.code, "%s, request %d: %s", line, n+1, got.err)
			assert.Equal(t, want.out, got.out, "%s, request %d", line, n+1)
			assert.Equal(t, want.changes, got.changes, "%s, request %d", line, n+1)
		}
	}
}

func TestAlterChecksForLeadersOnlyWithEligibleLeaderReplicas(t *testing.T) {
	for feature, level := range map[string]int16{eligibleLeaders: 0, "transaction.version": 2} {
		withCluster(t, func(fx *fixture) {
			l := withFeature(fx, feature, level)
			l.takeOffline("orders")
			l.assertChanges(lowerOrders)
			l.assertChanges("alter -y --broker-defaults" + lowerMinInSync)
		})
	}
}

func TestAlterSendsNoCheckForLeadersUnlessTheGuardApplies(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		l := withFeature(fx, eligibleLeaders, 1)
		connecting := []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata}
		planning := []kmsg.Key{kmsg.DescribeConfigs}
		changing := []kmsg.Key{kmsg.Metadata, kmsg.IncrementalAlterConfigs, kmsg.DescribeConfigs} // the first checks the cluster ID
		assert.Equal(fx, slices.Concat(connecting, planning, connecting, changing), l.observe(lowerOrders).requests)
		const other = "alter -y --topic orders --set retention.ms=5"
		assert.Equal(fx, slices.Concat(connecting, planning, changing), l.observe(other).requests)
		assert.Equal(fx, slices.Concat(connecting, changing), l.observe(other+" --alter").requests)
		l.takeOffline("orders")
		l.assertChanges("alter -y --broker 0" + lowerMinInSync)
	})
}

func TestAlterPassesATopicThatIsUnknownButNotOneThatIsHidden(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		l := withFeature(fx, eligibleLeaders, 1)
		for _, unknown := range []*kerr.Error{kerr.UnknownTopicOrPartition, kerr.InvalidTopicException} {
			l.editMetadata(topicError(unknown))
			l.assertChanges(lowerOrders)
		}
		l.editMetadata(topicError(kerr.TopicAuthorizationFailed))
		r := l.observe(lowerOrders)
		assert.Equal(fx, exitFailed, r.code)
		assert.Zero(fx, r.changes)
		assert.Regexp(fx, "could not check .* lack Describe", r.out)
		l.assertChanges(lowerOrders + " --force offline-partition")
	})
}

func TestAlterChangesNothingIfItCannotCheckForLeaders(t *testing.T) {
	for name, tt := range map[string]struct {
		edit    func(*kmsg.MetadataResponse)
		ignored kmsg.Key // the broker does not answer the check's request
		code    int
	}{
		"topic error":     {edit: topicError(kerr.UnknownServerError), code: exitFailed},
		"response error":  {edit: func(resp *kmsg.MetadataResponse) { resp.ErrorCode = kerr.UnknownServerError.Code }, code: exitFailed},
		"rebootstrap":     {edit: askToRebootstrap, code: exitTimedOut},
		"omitted topic":   {edit: func(resp *kmsg.MetadataResponse) { resp.Topics = nil }, code: exitFailed},
		"starting broker": {edit: listNoBrokers, code: exitTimedOut},
		"no versions":     {ignored: kmsg.ApiVersions, code: exitTimedOut},
		"no metadata":     {ignored: kmsg.Metadata, code: exitTimedOut},
	} {
		withCluster(t, func(fx *fixture) {
			l := withFeature(fx, eligibleLeaders, 1)
			l.editMetadata(tt.edit)
			if tt.edit == nil {
				seen := 0
				fx.kfake.ControlKey(tt.ignored.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
					fx.kfake.KeepControl()
					seen++
					return nil, nil, seen > 1 // the command connects with the first
				})
			}
			r := l.observe(lowerOrders + " --timeout 3s")
			assert.Equal(fx, tt.code, r.code, name)
			assert.Contains(fx, r.err, "nothing was changed: could not check", name)
			assert.NotContains(fx, r.err, "--force", name)
			assert.Zero(fx, r.changes, name)
		})
	}
}

func TestAlterDoesNotTakeAnApiVersionsErrorForAMissingFeature(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		seen := 0
		intercept(fx, kmsg.ApiVersions, func(req *kmsg.ApiVersionsRequest) kmsg.Response {
			if seen++; seen == 1 { // the command connects with the first
				return nil
			}
			return &kmsg.ApiVersionsResponse{Version: req.Version, ErrorCode: kerr.InvalidRequest.Code}
		})
		r := fx.runLine(lowerOrders)
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "nothing was changed: could not check")
	})
}

func TestTheCheckForLeadersDoesNotWaitForASilentBroker(t *testing.T) {
	for run := range 8 {
		withSilentCluster(t, run, leaderNode, func(c *silentCluster) {
			l := withFeature(c.fixture, eligibleLeaders, 1)
			for _, silence := range slices.Sorted(maps.Keys(silences)) {
				c.dialers.Store(c.addrs[otherNode], silences[silence])
				for _, flags := range []string{"", " --dry-run"} {
					start := time.Now()
					l.mustRunLine("alter -y --topic _kcfg_clients" + lowerMinInSync + flags)
					assert.Less(c, time.Since(start), 200*time.Millisecond, silence+flags)
				}
			}
		})
	}
}

func TestSetupSkipsMinInSyncReplicasUntilEveryPartitionHasALeader(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.mustRunLine("alter -y --topic _kcfg_clients --set min.insync.replicas=2 --set segment.ms=5000")
		l := withFeature(fx, eligibleLeaders, 1)

		l.takeOffline("_kcfg_clients")
		r := l.observe("setup")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Zero(fx, r.changes)
		assert.Contains(fx, r.out, "_kcfg_clients: skipped min.insync.replicas=1 because a partition has no leader")
		assert.Regexp(fx, "changed +segment.ms", r.out)

		l.takeOffline("orders")
		l.assertChanges("setup")
	})
}

func TestSetupDoesNotRaiseMinInSyncReplicasOfAnOfflineOverridesTopic(t *testing.T) {
	withSilentCluster(t, 0, leaderNode, func(c *silentCluster) { // for its three brokers
		c.mustRunLine("alter -y --topic _kcfg_dynamic_configs" + lowerMinInSync)
		l := withFeature(c.fixture, eligibleLeaders, 1)
		// Setup needs the topic's leader before and after it corrects the settings.
		c.kfake.ControlKey(kmsg.DescribeConfigs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			if r.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceName != "_kcfg_dynamic_configs" {
				return nil, nil, false
			}
			c.kfake.DropControl()
			l.takeOffline("_kcfg_dynamic_configs")
			time.AfterFunc(3*time.Second, func() { l.takeOffline() })
			return nil, nil, false
		})
		r := l.observe("setup")
		assert.Zero(c, r.changes)
		assert.Contains(c, r.out, "skipped min.insync.replicas=2 because a partition has no leader", r.err)
	})
}

func TestSetupLeavesMinInSyncReplicasAloneIfItCannotCheckForLeaders(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.mustRunLine("alter -y --topic _kcfg_clients --set min.insync.replicas=2")
		l := withFeature(fx, eligibleLeaders, 1)
		l.editMetadata(func(resp *kmsg.MetadataResponse) {
			if len(resp.Topics) == 1 && *resp.Topics[0].Topic == "_kcfg_clients" {
				resp.Topics[0].ErrorCode = kerr.UnknownServerError.Code // the partitions stay, so setup can count the replicas
			}
		})
		r := l.observe("setup")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "min.insync.replicas was not changed: could not check")
		assert.NotContains(fx, r.err, "--force")
		assert.Zero(fx, r.changes)
	})
}
