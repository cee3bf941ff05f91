package sensitive_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/sensitive"
)

func TestAKeyInOneCaseIsWithheldLikeItsCamelCase(t *testing.T) {
	keys := strings.Fields(`redis.authString redisAuth vendorAuthBlob kafka.saslUsername kafkaSaslMechanism securityProtocol sslKeystore
		kafkaSsl.mode sslCaPem tls.keyPem sshKeyData apiTokenProd refreshTokens tokensForVendors cookieValue hmacSeed saltValue
		authorizationHeader signatureHex keytabBase64 bearerValue pinCode userPin dbPassHash otpSeed totpUri wifiPsk mnemonicWords`)
	for word := range strings.FieldsSeq(`auth cred pin salt bearer psk hmac otp totp keytab pepper mnemonic token pass pw psw sas key
		cookie authorization signature sig sasl ssl security`) {
		title := strings.ToUpper(word[:1]) + word[1:]
		for _, after := range []string{"String", "Value", "Data", "Hash", "File", "Id", "Seed"} {
			keys = append(keys, word+after, "app."+word+after, "db"+title+after, "app.client"+title+after)
		}
	}
	for _, camel := range keys {
		assert.False(t, isSent(camel, "hunter2"), camel)
		for _, key := range []string{strings.ToLower(camel), strings.ToUpper(camel)} {
			assert.False(t, isSent(key, "hunter2"), key)
			assert.False(t, isSent("options", "a=b,"+key+"=hunter2"), key)
		}
	}
}

func TestAWordThatContainsAWordForASecretIsNotSplit(t *testing.T) {
	requireKeyReason(t, sensitive.NotSensitive, strings.Fields(`authority authorname coauthors authorized authentication authz.mode oauthclient
		keystone keystore.type keywords keycloakrealm keyedstate tokenizer tokenisermodel tokenspersecond maxtokens maxtokensperrequest
		accesslog classloader addresslist lossless dnsaltnames searchmachine groupskip pivotpoint pinginterval pinot shippingmode mappingfile
		groupinfo passengers passport bypassmode compassdata stopwords tcpwindow signal sigterm designid assignor creditlimit
		monkeypatch turkeyregion torchbearers saltlakecity usessl partitionsassigned`)...)
}
