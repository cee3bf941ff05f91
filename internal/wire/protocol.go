package wire

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// Protocol holds the API keys and error codes that the proposals leave unassigned. They are configurable so
// that, if Kafka assigns them one day, users need only a different Protocol and not a new version of this
// library. Start from [DefaultProtocol].
//
// A broker that lists one of these API keys might use it for an unrelated RPC. kcfg therefore uses the RPCs
// only if the broker's ApiVersions response also lists Feature as supported at FeatureLevel.
type Protocol struct {
	// DescribeClientConfigsKey is the API key of DescribeClientConfigs (KIP-649), which reads overrides.
	// The default is 900.
	DescribeClientConfigsKey int16
	// AlterClientConfigsKey is the API key of AlterClientConfigs (KIP-649), which sets and removes
	// overrides. The default is 901.
	AlterClientConfigsKey int16
	// PushConfigKey is the API key of PushConfig (KIP-1324), which sends a report. The default is 902.
	PushConfigKey int16

	// ConfigTooLargeCode is the error code of CONFIG_TOO_LARGE (KIP-1324), which a broker returns for a
	// report that exceeds client.configs.max.bytes. The error is not retriable. The default is 900.
	ConfigTooLargeCode int16
	// ResourceIdentifierTooLargeCode is the error code of RESOURCE_IDENTIFIER_TOO_LARGE (KIP-1233), which
	// a broker returns for a name that is too long. The error is not retriable. The default is 901.
	ResourceIdentifierTooLargeCode int16

	// Feature is the name of the supported feature that a broker must list in its ApiVersions response
	// before kcfg uses the RPCs. The default is "kcfg.protocol".
	Feature string
	// FeatureLevel is the version of Feature that kcfg requires. It must be within the broker's supported
	// range. The default is 1.
	FeatureLevel int16
}

// DefaultProtocol returns the numbers that the reference broker uses. They are in a range that Kafka does
// not use.
func DefaultProtocol() Protocol {
	return Protocol{
		DescribeClientConfigsKey:       900,
		AlterClientConfigsKey:          901,
		PushConfigKey:                  902,
		ConfigTooLargeCode:             900,
		ResourceIdentifierTooLargeCode: 901,
		Feature:                        "kcfg.protocol",
		FeatureLevel:                   1,
	}
}

// Keys returns the API keys of the three RPCs.
func (p Protocol) Keys() [3]int16 {
	return [3]int16{p.DescribeClientConfigsKey, p.AlterClientConfigsKey, p.PushConfigKey}
}

// CheckProtocol returns an error if one of the API keys is already assigned by Kafka.
func CheckProtocol(p Protocol) error {
	for _, key := range p.Keys() {
		if kmsg.RequestForKey(key) != nil {
			return fmt.Errorf("%d must not be an API key of Kafka: %s uses it", key, kmsg.NameForKey(key))
		}
	}
	return nil
}

// CanonicalCode takes the error code from a response of the three RPCs, and returns the code that package
// errors expects. The codes differ if p assigns other numbers to the proposals' two errors.
func CanonicalCode(p Protocol, code int16) int16 {
	switch code {
	case 0:
		return 0
	case p.ConfigTooLargeCode:
		return cfgerrors.CodeConfigTooLarge
	case p.ResourceIdentifierTooLargeCode:
		return cfgerrors.CodeResourceIdentifierTooLarge
	case cfgerrors.CodeConfigTooLarge, cfgerrors.CodeResourceIdentifierTooLarge:
		return cfgerrors.CodeUnknown // p uses another number for this error
	}
	return code
}
