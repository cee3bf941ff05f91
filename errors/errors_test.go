package errors_test

import (
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// eachCode calls f for every nonzero code from -9 to 1000. known is kerr's error for the code, or nil if
// kerr does not define the code.
func eachCode(f func(code int16, known *kerr.Error)) {
	for code := -9; code <= 1000; code++ {
		if known := kerr.TypedErrorForCode(int16(code)); code != 0 && known.Code == int16(code) {
			f(int16(code), known)
		} else if code != 0 {
			f(int16(code), nil)
		}
	}
}

func TestEveryCodeHasItsType(t *testing.T) {
	special := map[int16]error{
		900: &cfgerrors.ConfigTooLargeError{},
		901: &cfgerrors.IdentifierTooLargeError{}, kerr.OffsetMetadataTooLarge.Code: &cfgerrors.IdentifierTooLargeError{},
		kerr.InvalidConfig.Code: &cfgerrors.InvalidConfigError{}, kerr.PolicyViolation.Code: &cfgerrors.PolicyViolationError{},
		kerr.UnsupportedVersion.Code: cfgerrors.ErrUnsupported,
	}
	for _, denied := range []*kerr.Error{
		kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
		kerr.DelegationTokenAuthorizationFailed, kerr.SecurityDisabled, kerr.SaslAuthenticationFailed, kerr.IllegalSaslState, kerr.UnsupportedSaslMechanism,
	} {
		special[denied.Code] = &cfgerrors.AuthorizationError{}
	}
	eachCode(func(code int16, known *kerr.Error) {
		want, ok := special[code]
		if !ok {
			want = &cfgerrors.CodeError{}
		}
		err := cfgerrors.FromCode(code, "words")
		if reflect.TypeOf(want) != reflect.TypeOf(err) {
			t.Fatalf("code %d is a %T", code, err)
		}
		if e, ok := errors.AsType[*kerr.Error](err); ok != (known != nil) || e != known {
			t.Fatalf("code %d unwraps to %v", code, e)
		}
		if e, ok := errors.AsType[*cfgerrors.CodeError](err); ok && e.Code != code {
			t.Fatalf("code %d has Code %d", code, e.Code)
		}
	})
	if cfgerrors.FromCode(0, "fine", "value") != nil || cfgerrors.Refused(0, "fine") != nil {
		t.Fatal("code 0 is an error")
	}
}

func TestMessagesNameTheCauseAndItsSource(t *testing.T) {
	authErr := cfgerrors.WithOperation(cfgerrors.FromCode(31, "no"), "AlterConfigs", "cluster")
	for want, err := range map[string]error{
		`kcfg: INVALID_CONFIG: Configuration is invalid: the broker says "acks=[redacted]\nis \"wrong\""`:                                   cfgerrors.FromCode(40, "acks=wonder\nis \"wrong\"", "wonder"),
		`kcfg: INVALID_CONFIG: Configuration is invalid`:                                                                                    cfgerrors.FromCode(40, ""),
		`kcfg: INVALID_CONFIG: not sent: "acks" is [redacted]\n`:                                                                            cfgerrors.Refused(40, "\"acks\" is wonder\n", "wonder"),
		`kcfg: POLICY_VIOLATION: Request parameters do not satisfy the configured policy: not sent`:                                         cfgerrors.Refused(44, ""),
		`kcfg: unknown error code 899: the broker says "hm"`:                                                                                cfgerrors.FromCode(899, "hm"),
		`kcfg: CONFIG_TOO_LARGE: the report exceeds the broker's client.configs.max.bytes or the readers' limit; push fewer keys`:           cfgerrors.FromCode(900, ""),
		`kcfg: RESOURCE_IDENTIFIER_TOO_LARGE: a name is too long`:                                                                           cfgerrors.FromCode(901, ""),
		`kcfg: RESOURCE_IDENTIFIER_TOO_LARGE: a name is too long: not sent: the group`:                                                      cfgerrors.Refused(901, "the group"),
		`kcfg: the group identifier is too large: length 250, limit 249; use a shorter one`:                                                 &cfgerrors.IdentifierTooLargeError{Type: "group", Length: 250, Limit: 249},
		`kcfg: the group identifier is too large`:                                                                                           &cfgerrors.IdentifierTooLargeError{Type: "group"},
		`kcfg: CLUSTER_AUTHORIZATION_FAILED: Cluster authorization failed: the broker says "no"; the user needs AlterConfigs on cluster`:    authErr,
		`kcfg: log.dirs, node.id of broker 1 cannot be altered while the broker runs; edit the properties file and restart the broker (no)`: &cfgerrors.ReadOnlyConfigError{Resource: "broker 1", Keys: []string{"log.dirs", "node.id"}, Err: errors.New("no")},
		`kcfg: node.id of broker 1 cannot be altered while the broker runs; edit the properties file and restart the broker`:                &cfgerrors.ReadOnlyConfigError{Resource: "broker 1", Keys: []string{"node.id"}},
		`kcfg: no broker has the RPCs`:                  &cfgerrors.NotSetUpError{Reason: "no broker has the RPCs"},
		`kcfg: topic "x" is not set up: run kcfg setup`: &cfgerrors.NotSetUpError{Topic: "x", Reason: "run kcfg setup"},
	} {
		assert.EqualError(t, err, want)
	}
}

func TestRefusedDoesNotAttributeTheErrorToABroker(t *testing.T) {
	eachCode(func(code int16, _ *kerr.Error) {
		text := cfgerrors.Refused(code, "no").Error()
		require.Regexp(t, "not sent: no$", text)
		require.NotRegexp(t, "the broker (says|answered|refused)", text)
	})
}

func TestWithOperationAnnotatesOnlyACLErrorsAndOnlyOnce(t *testing.T) {
	err := cfgerrors.WithOperation(cfgerrors.FromCode(kerr.TopicAuthorizationFailed.Code, ""), "AlterConfigs", "cluster")
	e, ok := errors.AsType[*cfgerrors.AuthorizationError](cfgerrors.WithOperation(err, "Read", "topic"))
	require.True(t, ok)
	assert.Equal(t, "AlterConfigs", e.Operation)
	assert.Equal(t, "cluster", e.Resource)
	for _, other := range []error{nil, errors.New("other"), &cfgerrors.AuthorizationError{}, cfgerrors.FromCode(kerr.SaslAuthenticationFailed.Code, "")} {
		assert.Equal(t, other, cfgerrors.WithOperation(other, "Read", "cluster"))
		assert.NotContains(t, fmt.Sprint(other), "needs")
	}
}

func TestErrorsMatchTheirStandardLibraryAndKafkaEquivalents(t *testing.T) {
	versionErr := fmt.Errorf("report to broker 1: %w", cfgerrors.FromCode(kerr.UnsupportedVersion.Code, "v9"))
	require.ErrorIs(t, versionErr, cfgerrors.ErrUnsupported)
	require.ErrorIs(t, versionErr, errors.ErrUnsupported)
	require.ErrorIs(t, cfgerrors.ErrUnsupported, errors.ErrUnsupported)
	require.NotErrorIs(t, errors.ErrUnsupported, cfgerrors.ErrUnsupported)
	require.ErrorIs(t, cfgerrors.ErrDuplicateResource, kerr.InvalidRequest)
	require.ErrorIs(t, &cfgerrors.ReadOnlyConfigError{Err: kerr.InvalidRequest}, kerr.InvalidRequest)
}
