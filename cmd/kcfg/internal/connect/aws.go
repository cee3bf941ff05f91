package connect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

// awsMechanism returns the SASL mechanism for IAM authentication with Amazon MSK. It finds credentials the
// way AWS's tools do: in environment variables, in a profile, or from the machine's role.
func awsMechanism(options map[string]string, from sources) (sasl.Mechanism, error) {
	for _, key := range slices.Sorted(maps.Keys(options)) {
		if strings.HasPrefix(key, "awsRole") {
			return nil, fmt.Errorf("sasl.jaas.config: %s is not supported; select a profile that assumes the role, with awsProfileName or AWS_PROFILE", key)
		}
	}
	profile := options["awsProfileName"]
	var (
		mu      sync.Mutex
		cached  aws.Auth
		renewAt time.Time
	)
	return aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Now().Before(renewAt) {
			return cached, nil
		}
		// Load the configuration each time, because the SDK caches the keys from a file forever.
		cfg, err := config.LoadDefaultConfig(ctx, config.WithSharedConfigProfile(profile))
		if _, isMissing := errors.AsType[config.SharedConfigProfileNotExistError](err); isMissing && profile != "" {
			return cached, &CredentialsError{text: from.locate(`sasl.jaas.config: awsProfileName names no profile; run "aws configure list-profiles" to list them`)}
		}
		if err != nil {
			return cached, &CredentialsError{text: from.locate("sasl.mechanism: " + mskIAM + ": " + err.Error())}
		}
		tried := attemptsOf(ctx)
		tried.awaitCredentials("the provider of AWS credentials")
		c, err := cfg.Credentials.Retrieve(ctx)
		if ctx.Err() == nil && !Unreachable(err) {
			tried.setCredentialsError(nil)
		}
		if err != nil {
			return cached, &CredentialsError{text: from.locate("sasl.mechanism: " + mskIAM + ": set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: " + err.Error())}
		}
		cached = aws.Auth{AccessKey: c.AccessKeyID, SecretKey: c.SecretAccessKey, SessionToken: c.SessionToken}
		// Credentials that do not expire have a zero expiry time, so they are loaded again on each call.
		renewAt = c.Expires.Add(-5 * time.Minute)
		return cached, nil
	}), nil
}
