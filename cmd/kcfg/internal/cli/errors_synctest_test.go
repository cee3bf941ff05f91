//go:build synctests

package cli

import (
	"encoding/base64"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	secretPart = "Zq7xVt93kLmP"
	pemKey     = "-----BEGIN PRIVATE KEY-----\nMIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg" + secretPart + "/4+w\n-----END PRIVATE KEY-----\n"
)

// fileContents are values of CI variables that people pass instead of a file's name.
var fileContents = []string{
	pemKey,
	strings.ReplaceAll(pemKey, "\n", " "),
	base64.StdEncoding.EncodeToString([]byte(pemKey)) + secretPart,
	"security.protocol=SASL_SSL\r\nsasl.password=" + secretPart,
	`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="` + secretPart + `";`,
	secretPart + "\nsecond line\nssl.key.password=b",
	"---\noverrides: [" + secretPart + "/a.yaml]",
}

// fileArguments returns the command lines that give path as a file's name, by the name of that place in errors.
func fileArguments(fx *fixture, path string) map[string][]string {
	property := func(key string) []string {
		value := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`).Replace(path)
		return []string{"clients", "--command-config", fx.writeTempFile("security.protocol=SSL\n" + key + "=" + value)}
	}
	readable := fx.writeTempFile("{version: 1, cluster: kfake, overrides: []}")
	return map[string][]string{
		"--command-config":        {"clients", "--command-config", path},
		"--tls-ca":                {"clients", "--tls-ca", path},
		"--tls-cert":              {"clients", "--tls-cert", path, "--tls-key", readable},
		"--tls-key":               {"clients", "--tls-cert", readable, "--tls-key", path},
		"--rules":                 {"clients", "--rules", path},
		"--against":               {"drift", "--against", path},
		"--properties":            {"check", "--properties", path},
		"--add-config-file":       {"alter", "--topic", "orders", "--add-config-file", path},
		"--page-cert":             {"serve", "--page-cert", path, "--page-key", readable},
		"--page-key":              {"serve", "--page-cert", readable, "--page-key", path},
		"--page-client-ca":        {"serve", "--page-client-ca", path},
		"argument 1":              {"restore", "--", path},
		"argument 2":              {"apply", "--", readable, path},
		"ssl.truststore.location": property("ssl.truststore.location"),
		"ssl.keystore.location":   property("ssl.keystore.location"),
	}
}

func assertContentIsHidden(t assert.TestingT, r runResult, source string) {
	assert.NotContains(t, r.out+r.err, secretPart)
	assert.Contains(t, r.err, source)
	assert.Contains(t, r.err, "expected a file's name")
}

func TestAnErrorNamesTheFlagOrKeyInsteadOfAFilesContent(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, content := range fileContents {
			r := fx.run("serve", "--snapshots", filepath.Join(fx.writeTempFile(""), content)) // a file cannot contain a directory
			assert.Contains(fx, r.err, "--snapshots")
			assert.NotContains(fx, r.err, secretPart)
			for source, args := range fileArguments(fx, content) {
				r := fx.run(args...)
				assert.Equal(fx, exitUsage, r.code, r.err)
				assertContentIsHidden(fx, r, source)
			}
		}
	})
}

func TestAnErrorAboutArgumentsOmitsAFilesContent(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, content := range append(fileContents, "- a.b: "+secretPart+"\n- c", "--a.b "+secretPart+"\nc") {
			for _, command := range []string{"check", "check --kind producer", "apply", "restore", "clients --command-config acks=all"} {
				r := fx.run(append(strings.Fields(command), content)...)
				assert.NotEqual(fx, exitOK, r.code)
				assert.NotContains(fx, r.out+r.err, secretPart)
			}
		}
		assertContentIsHidden(fx, fx.run("apply", pemKey), "argument")
		assert.NotContains(fx, fx.run("check", "sasl.password="+secretPart).err, secretPart)
		for _, line := range []string{
			"--command-config acks=all sasl.password=SECRET clients",
			"clients --sasl-user alice --sasl-password-file correct SECRET",
			"--sasl-user alice --sasl-password-file=correct SECRET clients",
			"clients --command-config YWNrcz1hbGwK SECRET",
			"clients --tls-ca --sasl-password-file SECRET", // the variable for --tls-ca is empty
			"clients --tls-key " + base64.StdEncoding.EncodeToString([]byte(pemKey))[:76] + " SECRET",
		} {
			r := fx.runLine(strings.Replace(line, "SECRET", secretPart, 1))
			assert.Equal(fx, exitUsage, r.code)
			assert.NotContains(fx, r.err, secretPart)
		}
		assert.Contains(fx, fx.runLine("clinets --sasl-password-file=a").err, `unknown command "clinets"`)
		assert.Contains(fx, fx.run("clients", "--sasl-password-file", fx.writeTempFile("a"), "orders").err, `unknown command "orders"`)
		assert.Contains(fx, fx.runLine("show a:b@c d").err, "accepts at most 1")
		assert.Contains(fx, fx.runLine("apply ---yes").err, "bad flag syntax: ---yes")
		assert.Contains(fx, fx.runLine("clients orders").err, `unknown command "orders"`)
	})
}

func TestAnErrorShowsAMistypedPathUnlessTheFileCanHoldCredentials(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, path := range []string{"missing.txt", "missing.txt\r", "/etc/kafka/secrets/env=prod/my missing.txt", `C:\kafka\missing.txt`} {
			for source, args := range fileArguments(fx, path) {
				isShown := slices.Contains([]string{"--rules", "--against", "--properties", "argument 1", "argument 2"}, source)
				r := fx.run(args...)
				assert.Equal(fx, isShown, strings.Contains(r.err, "missing.txt"), r.err)
			}
		}
	})
}

func TestAFileWhoseNameLooksLikeContentIsReadButNotNamedInErrors(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows allows no line break in a name")
	}
	withCluster(t, func(fx *fixture) {
		path := filepath.Join(fx.TempDir(), secretPart+"\nb")
		require.NoError(fx, os.WriteFile(path, []byte("segment.ms=1000"), 0o600))
		fx.mustRun("alter", "-y", "--topic", "orders", "--add-config-file", path)

		for _, invalid := range []string{"", `a=\uX: [`} {
			require.NoError(fx, os.WriteFile(path, []byte(invalid), 0o600))
			for _, args := range fileArguments(fx, path) {
				assert.NotContains(fx, fx.run(args...).err, secretPart, args)
			}
		}
	})
}

func TestAnErrorAboutAPasswordFileOmitsItsArgument(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, line := range []string{"clients --sasl-user alice --sasl-password-file", "serve --password-file"} {
			args := strings.Fields(line)
			for _, argument := range []string{secretPart, pemKey} {
				r := fx.run(append(args, argument)...)
				assert.Equal(fx, exitUsage, r.code, r.err)
				assertContentIsHidden(fx, r, args[len(args)-1])
			}
			_, cause := os.Stat(secretPart)
			assert.Contains(fx, fx.run(append(args, secretPart)...).err, errors.Unwrap(cause).Error())
		}
	})
}

func TestAHiddenChangeFailsAndBlocksEveryWrite(t *testing.T) {
	for _, line := range []string{
		setAcksAll + " -y", setAcksAll + " -y --set producer_byte_rate=1000000", "suspend -y", "setup --interval 2m",
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(producerReport("one", nil))
			abort := fx.openTransaction("other", 3)
			var requests atomic.Int32
			intercept(fx, kmsg.ListOffsets, func(*kmsg.ListOffsetsRequest) kmsg.Response { requests.Add(1); return nil })
			began := time.Now()
			r := fx.runLine(line)
			assert.Equal(fx, exitTimedOut, r.code, line)
			assert.Regexp(fx, "the change is stored.*offset 2 .*kafka-transactions.sh", r.err)
			assert.NotContains(fx, r.out, "Done")
			assert.InDelta(fx, 5, time.Since(began).Seconds(), 0.5)
			assert.Less(fx, requests.Load(), int32(150))

			end := fx.kfake.PartitionInfo("_kcfg_dynamic_configs", 0).HighWatermark
			file := fx.writeTempFile(emptyBackup)
			for _, next := range []string{
				line, "resume -y", "undo LAST -y", "confirm -y", "setup", "apply -y " + file, "restore -y " + file,
			} {
				r := fx.runLine(next)
				assert.Equal(fx, exitTimedOut, r.code, next)
				assert.Regexp(fx, "nothing was written.*offset 2 .*kafka-transactions.sh", r.err, next)
			}
			abort()
			fx.runLine(line)
			fx.mustRun("setup")
			newEnd := fx.kfake.PartitionInfo("_kcfg_dynamic_configs", 0).HighWatermark
			assert.Equal(fx, end+1, newEnd, "only the abort marker follows")
		})
	}
}

func TestAChangeThatIsHiddenAtThePromptAlsoBlocksTheQuota(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", nil))
		fx.openTransaction("other", 1)
		in, operator := io.Pipe()
		go func() {
			time.Sleep(time.Second)
			fx.runLine("suspend -y")
			_, _ = io.WriteString(operator, "yes\n")
		}()
		r := fx.runInteractive(in, strings.Fields(setAcksAll+" --set producer_byte_rate=1000000")...)
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Contains(fx, r.err, "nothing was written")
		assert.NotContains(fx, fx.mustRunLine("describe --user alice"), "producer_byte_rate")
	})
}

func TestAWriterThatReadBeforeAHiddenChangeWritesNothing(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.openTransaction("other", 1)
		var hasPaused atomic.Bool
		intercept(fx, kmsg.InitProducerID, func(*kmsg.InitProducerIDRequest) kmsg.Response {
			if !hasPaused.Swap(true) {
				fx.kfake.SleepControl(func() { time.Sleep(3 * time.Second) })
			}
			return nil
		})
		slow := fx.start(setAcksAll + unguarded)
		time.Sleep(time.Second)
		assert.Contains(fx, fx.runLine("suspend -y").err, "the change is stored")
		assert.Contains(fx, (<-slow).err, "nothing was written")
	})
}

func TestAReadStaysStaleIfTheTransactionEndsDuringTheCheck(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		abort := fx.openTransaction("other", 1)
		fx.runLine("suspend -y")
		var hasAborted atomic.Bool
		intercept(fx, kmsg.Fetch, func(req *kmsg.FetchRequest) kmsg.Response {
			if req.IsolationLevel == 0 && !hasAborted.Swap(true) {
				fx.kfake.SleepControl(abort)
			}
			return nil
		})
		assert.Equal(fx, exitTimedOut, fx.runLine("resume -y").code)
		assert.Contains(fx, fx.mustRunLine("resume -y"), "Done")
	})
}

func TestATransactionThatHidesNoChangeFailsNothing(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.openTransaction("_kcfg_dynamic_configs", 1) // as a killed command does
		fx.mustRunLine(setAcksAll + unguarded)

		abort := fx.openTransaction("other", 1)
		fx.openTransaction("aborted", 1)()
		fx.openTransaction("_kcfg_dynamic_configs", 1)
		assert.Contains(fx, fx.mustRunLine(setAcksAll+unguarded), "nothing to change")
		result := fx.start("suspend -y")
		time.Sleep(4 * time.Second)
		abort()
		assert.Equal(fx, exitOK, (<-result).code)
	})
}

func TestASlowMarkerOrANewLeaderAfterTheCommitIsSuccess(t *testing.T) {
	for _, answer := range []kmsg.ListOffsetsResponseTopicPartition{
		{Offset: 2},
		{ErrorCode: kerr.NotLeaderForPartition.Code},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			var hasCommitted atomic.Bool
			intercept(fx, kmsg.EndTxn, func(*kmsg.EndTxnRequest) kmsg.Response { hasCommitted.Store(true); return nil })
			intercept(fx, kmsg.ListOffsets, func(req *kmsg.ListOffsetsRequest) kmsg.Response {
				if !hasCommitted.Load() {
					return nil
				}
				resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
				partitions := []kmsg.ListOffsetsResponseTopicPartition{answer}
				resp.Topics = []kmsg.ListOffsetsResponseTopic{{Partitions: partitions}}
				return resp
			})
			r := fx.runLine(setAcksAll + unguarded)
			assert.Equal(fx, exitOK, r.code, r.err)
		})
	}
}

func TestErrorsHaveOnePrefixAndANextStep(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for args, nextStep := range map[string]string{
			"clients --topics-prefix x.":        "kcfg setup",
			"history --topics-prefix x.":        "kcfg setup",
			"clients --nosuchflag":              "kcfg clients --help",
			"restore":                           "kcfg restore --help",
			"show nobody":                       "kcfg clients",
			"undo 999 --yes":                    "kcfg history",
			"alter --user a --set acks=2":       "all, 1 or 0",
			"alter --user a --set acks=0 --yes": "--force",
			"alter --user a --set producer_byte_rate=1 --max-clients 1 --topics-prefix x.": "kcfg setup",
		} {
			message := fx.runLine(args).err
			assert.Regexp(t, "^kcfg: ", message, args)
			assert.Equal(t, 1, strings.Count(message, "kcfg: "), message)
			assert.NotRegexp(t, `: (client|admin|dynconfig|control): `, message, args)
			assert.Contains(t, message, nextStep, args)
		}
	})
}

func TestCommandsSuggestSetupOnANewCluster(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, args := range []string{"clients", "show", "drift", "check", "describe --user a", alterHeartbeat, "status", "confirm", "undo 2", "history", "suspend", "resume"} {
			r := fx.runLine(args)
			assert.Contains(t, r.out+r.err, "kcfg setup", args)
		}
	})
}

func TestAlterRetriesThroughABrokerFailover(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets, kmsg.InitProducerID, kmsg.Produce, kmsg.EndTxn} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(newReport("one", nil))
			recoversAt := time.Now().Add(18 * time.Second) // within the default --timeout of 30 seconds
			fx.kfake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.KeepControl()
				return nil, io.EOF, time.Now().Before(recoversAt)
			})
			r := fx.runLine(alterHeartbeat)
			assert.Equal(t, exitOK, r.code, "%s: %s", key.Name(), r.err)
			assert.Equal(t, 1, strings.Count(fx.mustRun("history"), "alice"), key.Name())
		})
	}
}

const seeRecovery = `; see "Replicas are missing" in docs/recovery.md\n$`

func TestWritesPointToTheRecoveryPageWhileReplicasAreMissing(t *testing.T) {
	for _, tt := range []struct {
		key  kmsg.Key
		code *kerr.Error
	}{
		{kmsg.Produce, kerr.NotEnoughReplicas},
		{kmsg.Produce, kerr.NotEnoughReplicasAfterAppend}, // kgo ignores the context after these two
		{kmsg.Produce, kerr.RequestTimedOut},
		{kmsg.ListOffsets, kerr.OffsetNotAvailable},
		{kmsg.FindCoordinator, kerr.CoordinatorNotAvailable},
		{kmsg.InitProducerID, kerr.CoordinatorNotAvailable},
		{kmsg.InitProducerID, kerr.ConcurrentTransactions}, // the previous transaction's marker cannot be written
		{kmsg.EndTxn, kerr.CoordinatorNotAvailable},
	} {
		for _, command := range []string{"undo LAST --yes", "suspend --yes", "alter --user alice --set heartbeat.interval.ms=2500 --yes", "setup --name other"} {
			t.Run(tt.key.Name()+"/"+tt.code.Message+"/"+command, func(t *testing.T) {
				withCluster(t, func(fx *fixture) {
					fx.mustRun("setup")
					fx.produceReports(newReport("one", nil))
					fx.mustRun(splitArgs(alterHeartbeat)...)
					var down atomic.Bool
					down.Store(true)
					fx.failRequests(tt.key, tt.code, &down)
					start := time.Now()
					r := fx.runLine(command)
					assert.NotZero(t, r.code)
					assert.Regexp(t, "replicas are missing"+seeRecovery, r.err)
					assert.NotContains(t, r.err, "replication.factor")
					assert.LessOrEqual(t, time.Since(start), 32*time.Second)

					down.Store(false)
					fx.mustRun(splitArgs(command)...)
				})
			})
		}
	}
}

func TestAChangeThatMayBeStoredHasAnOpenOutcome(t *testing.T) {
	const alter = "alter --user alice --set heartbeat.interval.ms=2500 --yes"
	for code, want := range map[*kerr.Error]int{
		kerr.CoordinatorNotAvailable:            exitTimedOut,
		kerr.UnknownServerError:                 exitTimedOut,
		kerr.TransactionalIDAuthorizationFailed: exitNotAuthorized,
	} {
		for _, command := range []string{"undo LAST --yes", "suspend --yes", "setup --name other", alter, alter + " --set producer_byte_rate=1000"} {
			t.Run(code.Message+"/"+command, func(t *testing.T) {
				withCluster(t, func(fx *fixture) {
					fx.mustRun("setup")
					fx.produceReports(newReport("one", nil))
					fx.mustRun(splitArgs(alterHeartbeat)...)
					var down atomic.Bool
					down.Store(true)
					fx.failRequests(kmsg.EndTxn, code, &down)
					r := fx.runLine(command)
					if want == exitTimedOut {
						assert.Contains(t, r.err, "may or may not have been committed")
					} else if strings.Contains(command, "producer_byte_rate") {
						assert.Equal(t, exitFailed, r.code, "only the quota is stored: %s", r.err)
						return
					}
					assert.Equal(t, want, r.code, r.err)
				})
			})
		}
	}
}

func TestARefusedQuotaFailsAChangeThatMayBeStored(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		var down atomic.Bool
		down.Store(true)
		fx.failRequests(kmsg.EndTxn, kerr.UnknownServerError, &down)
		intercept(fx, kmsg.AlterClientQuotas, func(r *kmsg.AlterClientQuotasRequest) kmsg.Response {
			if r.ValidateOnly {
				return nil
			}
			return &kmsg.AlterClientQuotasResponse{Version: r.Version, Entries: []kmsg.AlterClientQuotasResponseEntry{{ErrorCode: kerr.PolicyViolation.Code}}}
		})
		r := fx.runLine("alter --user alice --set heartbeat.interval.ms=2500 --set producer_byte_rate=1000 --yes")
		assert.Equal(t, exitFailed, r.code)
		assert.Regexp(t, "(?s)may or may not have been committed.*POLICY_VIOLATION", r.err)
	})
}

func TestErrorsNameTheTopicThatLacksReplicas(t *testing.T) {
	for _, tt := range []struct {
		command string
		leader  int32
		inSync  map[string][]int32
		want    string
	}{
		{"suspend --yes", 0, map[string][]int32{"_kcfg_dynamic_configs": {0}, "_kcfg_clients": {0, 1}}, ": topic _kcfg_dynamic_configs has 1 of 3 replicas in sync"},
		{"suspend --yes", 0, map[string][]int32{"__transaction_state": {0}}, ": topic __transaction_state has 1 of 3 replicas in sync"},
		{"suspend --yes", 0, map[string][]int32{"_kcfg_dynamic_configs": {0, 1, 2}}, ""},
		{"undo LAST --yes", -1, map[string][]int32{"_kcfg_dynamic_configs": {}}, ": topic _kcfg_dynamic_configs has 0 of 3 replicas in sync"},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			var down atomic.Bool
			down.Store(true)
			fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
			fx.describeReplicas(tt.leader, tt.inSync)
			assert.Regexp(t, "replicas are missing"+tt.want+seeRecovery, fx.runLine(tt.command).err)
		})
	}
}

func TestADeniedWriteDoesNotBlameReplicas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		var down atomic.Bool
		down.Store(true)
		fx.failRequests(kmsg.Produce, kerr.TopicAuthorizationFailed, &down)
		fx.describeReplicas(0, map[string][]int32{"_kcfg_dynamic_configs": {0, 1}})
		r := fx.runLine("suspend --yes")
		assert.Equal(t, exitNotAuthorized, r.code, r.err)
		assert.NotContains(t, r.err, "replicas")
	})
}
