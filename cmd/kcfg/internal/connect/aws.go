package connect

import (
	"context"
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

// awsMechanism returns the login for Amazon MSK. The credentials are those of AWS's own tools:
// variables, a profile, or the role of the machine.
func awsMechanism(options map[string]string) (sasl.Mechanism, error) {
	for _, key := range slices.Sorted(maps.Keys(options)) {
		if strings.HasPrefix(key, "awsRole") {
			return nil, fmt.Errorf("sasl.jaas.config: %s is not supported; select a profile that assumes the role, with awsProfileName or AWS_PROFILE", key)
		}
	}
	var (
		mu    sync.Mutex
		last  aws.Auth
		renew time.Time
	)
	return aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Now().Before(renew) {
			return last, nil
		}
		// Loaded anew, since the SDK keeps the keys of a file for ever.
		cfg, err := config.LoadDefaultConfig(ctx, config.WithSharedConfigProfile(options["awsProfileName"]))
		if err != nil {
			return last, &CredentialsError{mskIAM + ": " + err.Error()}
		}
		c, err := cfg.Credentials.Retrieve(ctx)
		if err != nil {
			return last, &CredentialsError{mskIAM + ": set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: " + err.Error()}
		}
		last, renew = aws.Auth{AccessKey: c.AccessKeyID, SecretKey: c.SecretAccessKey, SessionToken: c.SessionToken}, c.Expires.Add(-5*time.Minute)
		return last, nil
	}), nil
}
