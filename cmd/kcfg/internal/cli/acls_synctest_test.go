//go:build synctests

package cli

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

func TestACLsCreatesAndPrintsAFirstACLOnlyWithAnAnswer(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		var transcript strings.Builder
		for _, flags := range []string{
			"--application orders",
			"--application orders --operator ops --apply",
			"--application orders --if-no-acl allow",
			"--application orders --operator ops --if-no-acl allow",
			"--operator ops --topic __transaction_state --if-no-acl allow --apply",
			"--application orders --apply",
			"--operator ops",
		} {
			r := fx.runLine("acls " + flags)
			fmt.Fprintf(&transcript, "$ kcfg acls %s (status %d)\n%s%s\n", flags, r.code, r.err, r.out)
		}
		fx.assertGolden("acls-first", transcript.String())
	})
}

func TestACLsPrintsWithoutTheClustersACLsOnlyForDeny(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeACLs}, Err: kerr.ClusterAuthorizationFailed, Count: -1})
		for flags, want := range map[string]string{"": "--if-no-acl deny", "--if-no-acl allow": "needs Describe on cluster"} {
			r := fx.runLine("acls --application orders " + flags)
			assert.Equal(fx, exitNotAuthorized, r.code)
			assert.Contains(fx, r.err, want)
			assert.Empty(fx, r.out)
		}
		fx.kfake.Close()
		assert.Contains(fx, fx.runLine("acls --application orders").err, "--if-no-acl deny")
		assert.Contains(fx, fx.mustRunLine("acls --application orders --if-no-acl deny"), "User:orders")
	})
}

func TestACLsNeedsAnOperatorToCloseTheTopicsIfTheCallerIsUnknown(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.hidePrincipal()
		const grant = "acls --application orders --if-no-acl allow"
		for _, line := range []string{grant, grant + " --apply"} {
			r := fx.runLine(line)
			assert.Equal(fx, exitFailed, r.code)
			assert.Contains(fx, r.err, "--operator")
			assert.Empty(fx, r.out)
		}
		r := fx.runLine(grant + " --apply --operator CN=ops")
		assert.Equal(fx, exitOK, r.code)
		assert.Regexp(fx, `User:CN=ops +ALL +TOPIC +_kcfg_dynamic_configs`, r.out)
		assert.Equal(fx, exitOK, fx.runLine(grant+" --apply").code) // the topics are closed now
	})
}

// The grant itself needs only the first connection. It would succeed, and lock the caller out.
func TestACLsDoesNotTakeAFailedConnectionForAnUnknownCaller(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		var dialed atomic.Bool
		once := fx.withOpts(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			if dialed.Swap(true) {
				return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}
			return kgox.Dialer(cl)(ctx, network, addr)
		}))
		r := once.runLine("acls --operator ops --if-no-acl allow --apply")
		assert.NotEqual(fx, exitOK, r.code)
		assert.Contains(fx, r.err, "cannot find out your principal")
		assert.Empty(fx, r.out)
	})
}

func TestACLsFailsIfOnlySomeACLsAreCreated(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		results := []kmsg.CreateACLsResponseResult{{}, {ErrorCode: kerr.ClusterAuthorizationFailed.Code}}
		intercept(fx, kmsg.CreateACLs, func(r *kmsg.CreateACLsRequest) kmsg.Response {
			return &kmsg.CreateACLsResponse{Version: r.Version, Results: results}
		})
		r := fx.runLine("acls --application orders --if-no-acl deny --apply")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.out, "_kcfg_clients")
		assert.NotContains(fx, r.out, "_kcfg_dynamic_configs")
		assert.Contains(fx, r.err, "_kcfg_dynamic_configs")

		r = fx.runLine("acls --application orders --application billing --if-no-acl deny --apply")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "2 results for 4 ACLs")
	})
}

func TestACLsRefusesATopicPatternAndWarnsOfOtherStars(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const acls = "acls --if-no-acl deny --operator ops "
		for _, flags := range []string{"--topic team-*", "--topic team-* --apply", "--topic a,b", "--topics-prefix team-* --apply"} {
			r := fx.runLine(acls + flags)
			assert.Equal(fx, exitUsage, r.code, flags)
			assert.Contains(fx, r.err, "only a lone * is a wildcard", flags)
		}
		for _, flags := range []string{"--group team-*", "--application User:team-*", "--operator Group:*"} {
			r := fx.runLine(acls + flags)
			assert.Equal(fx, exitOK, r.code, flags)
			assert.Contains(fx, r.err, "only a lone * is a wildcard", flags)
		}
		fx.mustRunLine(acls + "--topic * --group * --application * --application User:*")
	})
}

func TestACLsGivesAnAnonymousCallerNothingUnlessItIsNamed(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const acls = "acls --if-no-acl allow --operator "
		out := fx.runLine(acls + "ops").out
		assert.Contains(fx, out, "'User:ops' --operation All")
		assert.NotContains(fx, out, "ANONYMOUS")
		assert.Contains(fx, fx.runLine(acls+"ANONYMOUS").out, "'User:ANONYMOUS' --operation All")
	})
}

func TestACLsWarnsWhileTheClusterResourceIsOpen(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const warning = "any user can create ACLs, and so become an operator"
		for _, principal := range []string{"--operator ops", "--application orders"} {
			assert.Contains(fx, fx.runLine("acls --if-no-acl allow --apply "+principal).err, warning)
		}
		fx.mustRunLine("acls --if-no-acl deny --apply --operator ops")
		assert.NotContains(fx, fx.runLine("acls --if-no-acl allow --apply --operator ops").err, warning)
	})
}

// This is the last grant of "Locked out after a grant".
func TestACLsLetsEveryoneDescribeTheTopicsThatItMakesVisible(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("acls --if-no-acl deny --apply --operator ops")
		out := fx.mustRunLine("acls --application * --if-no-acl allow --apply")
		assert.Regexp(fx, `(?s)User:\* +DESCRIBE_CONFIGS +TOPIC +_kcfg_clients.*User:\* +DESCRIBE_CONFIGS +TOPIC +_kcfg_dynamic_configs`, out)
	})
}

func TestAnACLCommandNamesAPrincipalWithUnprintableCharacters(t *testing.T) {
	const principal = "User:CN=a\u3000b's"
	out := mustRun(t, "acls", "--application", principal, "--if-no-acl", "deny")
	assert.Contains(t, paste(t, regexp.MustCompile(`(?m)^kafka-acls.*`).FindString(out)), principal)
}
