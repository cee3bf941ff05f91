//go:build synctests

package cli

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/grant"
)

// withOpenCluster calls fn with a cluster that may allow everyone, and on which a client of alice reports.
func withOpenCluster(t *testing.T, fn func(fx *fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fn(fx)
	}, kfake.BrokerConfigs(map[string]string{grant.SettingKey: "true"}))
}

func TestGrantsSayWhatTheyMayOpenOrClose(t *testing.T) {
	const both = "acls --apply --application orders --operator ops"
	for name, tt := range map[string]struct {
		denied []kmsg.Key
		lines  []string
	}{
		"extra":      {nil, []string{both, both + " --named-only --force first-acl", both, both + " --named-only --application *"}},
		"named-only": {nil, []string{"setup --reports-only --application alice --named-only", both + " --named-only"}},
		"everyone":   {nil, []string{"setup --reports-only --application *", "acls --apply --application *"}},
		"outage":     {nil, []string{"acls --apply --operator ops --topic _kcfg_dynamic_configs --topic __transaction_state --group g --brokers"}},
		"forced":     {nil, []string{"setup --apply-acls --operator ops --operator CN=it's --force first-acl"}},
		"unlisted":   {[]kmsg.Key{kmsg.DescribeACLs}, []string{"setup --operator ops --named-only", "acls --apply --operator ops --group g --named-only --force first-acl"}},
		"unchecked":  {[]kmsg.Key{kmsg.DescribeConfigs, kmsg.DescribeACLs}, []string{"acls --apply --operator ops --topic *", "acls --apply --application orders"}},
	} {
		withOpenCluster(t, func(fx *fixture) {
			if tt.denied != nil {
				fx.kfake.Fault(kfake.Fault{Keys: tt.denied, Err: kerr.ClusterAuthorizationFailed, Count: -1})
			}
			var transcript strings.Builder
			for _, line := range tt.lines {
				r := fx.runLine(line)
				fmt.Fprintf(&transcript, "$ kcfg %s (status %d)\n%s", line, r.code, r.err)
			}
			fx.assertGolden("grant-"+name, transcript.String())
		})
	}
}

func TestForcedGrantPrintsTheRemovalOfExactlyWhatTheGuardSkips(t *testing.T) {
	for name, tt := range map[string]struct {
		earlier, line  string // the earlier grant leaves ACLs that the removal must not name
		hidesPrincipal bool
		commands       int
	}{
		"one operator":      {line: "acls --apply --application orders --operator ops --named-only", commands: 3},
		"several operators": {line: "setup --apply-acls --application orders --operator ops --operator CN=a,O=b", commands: 3},
		"topics prefix":     {line: "acls --apply --operator ops --topics-prefix team.", commands: 3},
		"unknown caller":    {line: "acls --apply --application orders --application billing", hidesPrincipal: true, commands: 4},
		"nothing to skip":   {earlier: "acls --apply --operator old --force first-acl", line: "acls --apply --operator ops"},
	} {
		created := func(flags string) (acls []string, warnings string) {
			withOpenCluster(t, func(fx *fixture) {
				if tt.earlier != "" {
					require.Equal(fx, exitOK, fx.runLine(tt.earlier).code)
				}
				if tt.hidesPrincipal {
					fx.hidePrincipal()
				}
				r := fx.runLine(tt.line + " --output json" + flags)
				require.Equal(fx, exitOK, r.code, r.err)
				acls, warnings = regexp.MustCompile(`--allow-principal [^"]*`).FindAllString(r.out, -1), r.err
			})
			return acls, warnings
		}
		guarded, _ := created("")
		forced, warnings := created(" --force first-acl")
		skipped := slices.DeleteFunc(forced, func(acl string) bool { return slices.Contains(guarded, acl) })

		commands := regexp.MustCompile(`kafka-acls.sh .* --remove .*`).FindAllString(warnings, -1)
		require.GreaterOrEqual(t, len(commands), tt.commands, name)
		var removed []string
		for _, command := range commands[:tt.commands] { // they precede any other removal
			resource := regexp.MustCompile(`--cluster$|--\S+ \S+$`).FindString(command)
			for _, principal := range regexp.MustCompile(`--allow-principal \S+`).FindAllString(command, -1) {
				for _, operation := range regexp.MustCompile(`--operation \S+`).FindAllString(command, -1) {
					removed = append(removed, principal+" "+operation+" "+resource)
				}
			}
		}
		assert.ElementsMatch(t, skipped, removed, name)
		assert.Equal(t, tt.commands > 0, strings.Contains(warnings, "To undo the grant"), name)
		assert.Equal(t, tt.hidesPrincipal, strings.Contains(warnings, "opens kcfg's topics to everyone again"), name)
		assert.Equal(t, tt.hidesPrincipal, strings.Contains(warnings, "unless you undo the whole grant"), name)
		assert.Equal(t, strings.Contains(warnings, "--cluster"), strings.Contains(warnings, "can take that permission from you"), name)
		assert.NotContains(t, warnings, "may have existed before", name)
	}
}

func TestTheUndoOfAGrantReopensEveryTopicBeforeAnyGroup(t *testing.T) {
	withOpenCluster(t, func(fx *fixture) {
		r := fx.runLine("acls --apply --operator ops --group billing --topic orders --named-only --force first-acl")
		resources := regexp.MustCompile(`(?m)--(cluster|(topic|group) \S+)$`).FindAllString(r.err, -1)
		assert.Equal(fx, []string{"--topic '*'", "--topic 'orders'", "--group '*'", "--group 'billing'", "--cluster"}, resources)
	})
}

func TestTheUndoOfAGrantRemovesATopicsACLsForEveryoneLast(t *testing.T) {
	withOpenCluster(t, func(fx *fixture) {
		fx.hidePrincipal()
		r := fx.runLine("acls --apply --application orders --force first-acl")
		undo := regexp.MustCompile(`kcfg: bypassed the guard.*(\n  .*)*`).FindString(r.err)
		assert.Equal(fx, []string{
			"'User:orders' --operation Write --topic '_kcfg_clients'",
			"'User:*' --operation Write --operation DescribeConfigs --topic '_kcfg_clients'",
			"'User:orders' --operation Read --topic '_kcfg_dynamic_configs'",
			"'User:*' --operation Read --operation DescribeConfigs --topic '_kcfg_dynamic_configs'",
		}, regexp.MustCompile(`'User:.*`).FindAllString(undo, -1))
		assert.NotContains(fx, r.err, "All on kcfg's resources")
	})
}

func TestTheUndoOfAGrantEndsByReopeningKcfgsTopicsOnlyIfItClosesThem(t *testing.T) {
	const (
		named  = "acls --apply --application orders --operator ops --named-only"
		reopen = "kcfg acls --application '*' --apply"
	)
	for name, tt := range map[string]struct {
		line           string
		hidesPrincipal bool
		want           string // the last command of the undo, if it reopens the topics
	}{
		"named only":        {line: named + " --force first-acl", want: reopen},
		"setup":             {line: "setup --apply-acls --operator ops --named-only --force first-acl", want: reopen},
		"topics prefix":     {line: named + " --force first-acl --topics-prefix team.", want: reopen + " --topics-prefix team."},
		"not forced":        {line: named},
		"extra ACLs":        {line: "acls --apply --operator ops --force first-acl"},
		"everyone is named": {line: named + " --application * --force first-acl"},
		"unknown caller":    {line: "acls --apply --application orders --named-only --force first-acl", hidesPrincipal: true},
	} {
		withOpenCluster(t, func(fx *fixture) {
			if tt.hidesPrincipal {
				fx.hidePrincipal()
			}
			r := fx.runLine(tt.line)
			require.Equal(fx, exitOK, r.code, r.err)
			if tt.want == "" {
				assert.NotContains(fx, r.err, reopen, name)
				return
			}
			undo := regexp.MustCompile(`kcfg: bypassed the guard.*(\n  .*)*`).FindString(r.err)
			assert.True(fx, strings.HasSuffix(undo, "\n    "+tt.want), "%s: %s", name, undo)
			assert.Contains(fx, undo, "only if the setting is true, because it lets every user write reports and read overrides", name)
		})
	}
}

func TestForcedGrantPrintsItsRemovalBeforeTheRequest(t *testing.T) {
	for _, command := range []string{"acls --apply", "setup --apply-acls"} {
		withOpenCluster(t, func(fx *fixture) {
			var stderr strings.Builder
			beforeRequest := make(chan string, 1)
			fx.kfake.ControlKey(kmsg.CreateACLs.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.DropControl()
				synctest.Wait() // for the command, which waits for this response
				beforeRequest <- stderr.String()
				return nil, nil, false
			})
			args := strings.Fields(command + " --operator ops --named-only --force first-acl --bootstrap-server localhost:1")
			require.Equal(fx, exitOK, Run(fx.Context(), io.Discard, &stderr, args, fx.clientOpts...))
			assert.Regexp(fx, `--remove .* --cluster\n`, <-beforeRequest)
		})
	}
}

func TestNamedOnlyDoesNotTakeOtherACLsOfEveryoneForItsOwn(t *testing.T) {
	const topic = "_kcfg_clients"
	for name, acl := range map[string]*kadm.ACLBuilder{
		"kcfg's":   kadm.NewACLs().Allow("User:*").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral),
		"prefixed": kadm.NewACLs().Allow("User:*").Topics(topic).ResourcePatternType(kadm.ACLPatternPrefixed),
		"wildcard": kadm.NewACLs().Allow("User:*").Topics("*").ResourcePatternType(kadm.ACLPatternLiteral),
		"deny":     kadm.NewACLs().Deny("User:*").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral),
		"one host": kadm.NewACLs().Allow("User:*").AllowHosts("127.0.0.2").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral),
	} {
		withCluster(t, func(fx *fixture) {
			cl, err := kgo.NewClient(fx.clientOpts...)
			require.NoError(fx, err)
			defer cl.Close()
			_, err = kadm.NewClient(cl).CreateACLs(fx.Context(), acl.Operations(kadm.OpWrite))
			require.NoError(fx, err)
			r := fx.runLine("acls --apply --application orders --named-only")
			assert.Equal(fx, exitOK, r.code)
			assert.Equal(fx, name == "kcfg's", strings.Contains(r.err, "--remove"), name)
		})
	}
}

func TestGrantSucceedsWhileTheReportsAreUnavailable(t *testing.T) {
	for _, timeout := range []string{"", " --timeout 2s"} {
		withOpenCluster(t, func(fx *fixture) {
			fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets}, Err: kerr.LeaderNotAvailable, Count: -1})
			r := fx.runLine("acls --apply --operator ops" + timeout)
			assert.Equal(fx, exitOK, r.code, r.err)
			assert.Contains(fx, r.out, "User:ops")
			assert.Contains(fx, r.err, "--application: unknown")
		})
	}
}

func TestSetupCreatesItsACLsEvenIfItsLastReadStalls(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		var fetchesLeft atomic.Int32 // negative while the first run counts them
		fx.kfake.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			if fetchesLeft.Load() == 1 {
				return nil, io.EOF, true
			}
			fetchesLeft.Add(-1)
			return nil, nil, false
		})
		const line = "setup --apply-acls --output json --application "
		require.Equal(fx, exitOK, fx.runLine(line+"first").code)
		fetchesLeft.Store(-fetchesLeft.Load())
		r := fx.runLine(line + "second")
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Contains(fx, r.out, `"aclsApplied": true`)
	})
}
