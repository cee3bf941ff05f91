package wire

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Protocol holds the numbers that the proposals leave open. No Kafka release assigns
// them, so they are fields: a cluster that one day has the real ones needs another
// Protocol and no new library.
//
// A broker that lists one of these API keys does not prove that it means our RPC.
// So its ApiVersions answer must also name the supported feature Feature at
// FeatureLevel.
type Protocol struct {
	DescribeClientConfigsKey int16 // KIP-649; 900
	AlterClientConfigsKey    int16 // KIP-649; 901
	PushConfigKey            int16 // KIP-1324; 902

	ConfigTooLargeCode             int16 // KIP-1324; 900, never retriable
	ResourceIdentifierTooLargeCode int16 // KIP-1233; 901, never retriable

	Feature      string // "kcfg.protocol"
	FeatureLevel int16  // 1
}

// DefaultProtocol returns the numbers that the reference broker speaks. They lie in a
// range that Kafka does not use.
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
