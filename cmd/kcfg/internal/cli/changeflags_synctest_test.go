//go:build synctests

package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAlterOmitsASettingThatAValueHasTakenIn(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		// Kafka repeats only the element of a list that it rejects.
		intercept(fx, kmsg.IncrementalAlterConfigs, func(req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
			r := req.Resources[0]
			elements := strings.Split(*r.Configs[0].Value, ",")
			message := "Invalid value " + strings.ToUpper(elements[len(elements)-1]) + " for configuration cleanup.policy: String must be one of: compact, delete"
			return &kmsg.IncrementalAlterConfigsResponse{Version: req.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{
				{ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: kerr.InvalidConfig.Code, ErrorMessage: &message},
			}}
		})
		for _, tt := range []struct {
			entity, setting, cause string
			code                   int
		}{
			{"--user=alice", "acks=all", "acks=[redacted]: it must be", exitUsage},
			{"--user=alice", "session.timeout.ms=60000", "session.timeout.ms=[redacted]: it must be a number", exitUsage},
			{"--user=alice", "producer_byte_rate=1000", "producer_byte_rate=[redacted]: the value must be a number", exitUsage},
			{"--topic=orders", "cleanup.policy=delete,compact", "String must be one of", exitFailed},
		} {
			for _, rest := range []string{" sasl.password=hunter2", `\nclient.id=orders\nssl.key.password: a,hunter2`} {
				r := fx.run("alter", tt.entity, "--yes", "--add-config-file", fx.writeTempFile(tt.setting+rest))
				assert.Equal(fx, tt.code, r.code, r.err)
				assert.Contains(fx, r.err, tt.cause)
				assert.Contains(fx, r.err, "--add-config-file: line 1: ")
				assert.NotContains(fx, strings.ToLower(r.out+r.err), "hunter2")
			}
		}
	})
}

// refusalOf returns the error of an alter that a broker refuses with a message, in which $VALUE stands for the value.
func refusalOf(t *testing.T, setting, message string) (text string) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		intercept(fx, kmsg.IncrementalAlterConfigs, func(req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
			r := req.Resources[0]
			return &kmsg.IncrementalAlterConfigsResponse{Version: req.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{{
				ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: kerr.InvalidRequest.Code,
				ErrorMessage: new(strings.ReplaceAll(message, "$VALUE", *r.Configs[0].Value)),
			}}}
		})
		r := fx.run("alter", "-y", "--broker-defaults", "--add-config-file", fx.writeTempFile(setting))
		assert.Equal(fx, exitFailed, r.code, r.err)
		text = r.err
	})
	return text
}

const jaasKey = "listener.name.internal.plain.sasl.jaas.config="

func TestAlterShowsARefusalWithoutItsJAASValue(t *testing.T) {
	for _, value := range []string{
		`M required user_a.b="policy" user_c="the-broker-secret";`,
		`M required /* for a.b=c */ oauth.client.secret='the policy' ssl.truststore.location=broker.p12 ;`,
		`"M" REQUIRED user_a.b="policy";`,
		`M required "user_jane@a.b"="the;" user_a.b="broker"; N optional; // policy`,
	} {
		text := refusalOf(t, jaasKey+value, "a plugin forbids $VALUE")
		assert.Contains(t, text, `"a plugin forbids [redacted]"`)
	}
}

func TestAlterKeepsTheCauseOfARefusalAndOmitsAJoinedSetting(t *testing.T) {
	const cause = "for configuration ssl.client.auth: String must be one of"
	for _, setting := range []string{
		"ssl.enabled.protocols=TLSv1.2,TLSv1.3 ssl.key.password=hunter2",
		jaasKey + `M optional user_a="b"; ssl.key.password=hunter2`,
		jaasKey + `M optional user_a="b";` + jaasKey + `M optional user_a="hunter2";`,
		jaasKey + `M optional user_a="b"; // ssl.key.password=hunter2`,
		jaasKey + `M optional user_a="b"; ssl.key.password = hunter2;`,
		jaasKey + `M optional user_a="b"; #old key ssl.key.password=hunter2;`,
		jaasKey + `M optional user_a="b" ` + jaasKey + `M optional user_a="hunter2";`,
		jaasKey + jaasKey + `M optional user_a="hunter2";`,
		`sasl.kerberos.service.name=M optional ssl.key.password=hunter2;`,
	} {
		text := refusalOf(t, setting, "Invalid value hunter2 "+cause)
		assert.Contains(t, text, cause)
		assert.Contains(t, text, "--add-config-file: line 1: ")
		assert.NotContains(t, text, "hunter2")
	}
}

func TestAlterOmitsEveryFormOfAValueFromAFile(t *testing.T) {
	for repeated, value := range map[string]string{"aHVudGVyMg": "a,aHVudGVyMg==", "hunt": "hunter2", "!@$%": "a !@$%", "x7": "a,x7"} {
		text := refusalOf(t, "# comment\nssl.enabled.protocols="+value, "ssl.enabled.protocols cannot be "+repeated)
		assert.Contains(t, text, "--add-config-file: line 2: ")
		assert.Contains(t, text, "ssl.enabled.protocols cannot be [redacted]")
	}
}

func TestAPlanRedactsAnAcceptedValueThatHasTakenInASetting(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		file := fx.writeTempFile("max.message.bytes=1000 ssl.key.password hunter2") // kfake accepts any text
		for _, flags := range []string{"--dry-run", "--output json", "--output table"} {
			r := fx.runLine("alter -y --topic orders --add-config-file " + file + " " + flags)
			assert.Equal(fx, exitOK, r.code, r.err)
			assert.Contains(fx, r.out, "[redacted]")
			assert.NotContains(fx, r.out+r.err, "hunter2")
		}
		assert.Regexp(fx, `max.message.bytes +\[redacted\] +1000\n`, fx.mustRunLine("alter --topic orders --set max.message.bytes=1000 --dry-run"))
	})
}

func TestAnInvalidTimeNamesTheValidOnes(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		assert.Contains(fx, fx.runLine("alter --user alice -y --set session.timeout.ms=1.5m").err, "or a time in whole units such as 90s")
		assert.NotContains(fx, fx.runLine("alter --user alice -y --set fetch.min.bytes=1.5m").err, "time")
	})
}
