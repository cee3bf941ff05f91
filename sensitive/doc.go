// Package sensitive decides which configurations may leave the process.
//
// Reports hold only [Clean] entries. [Filter] makes them, and decoding their JSON applies the
// same rules. No option switches a rule off. An application can test its own keys:
//
//	if r := sensitive.Check("orders.api.key", sensitive.String); r == sensitive.NotSensitive {
//		t.Error("the key would be sent")
//	}
//
// [Secret] is for values that the application needs and that must not be printed.
//
// # Keys
//
// Rules of KIP-1324, the union of its drafts, whatever the case of the letters:
//
//   - the key starts with sasl. security. or ssl. ([ReasonPrefix])
//   - the key contains .sasl. .security. or .ssl. ([ReasonInfix])
//   - the key ends in .class or .classes ([ReasonSuffix])
//   - the type is PASSWORD, CLASS or none of Kafka's ([ReasonType])
//   - the key is custom and the application gave no type for it ([ReasonCustom])
//
// Our own rules:
//
//   - the key is empty, or not printable ASCII without spaces ([ReasonCharacters])
//   - the key or the value is longer than Kafka can write ([ReasonTooLong])
//   - the key has a word for a secret ([ReasonWord]): password, secret, credential,
//     sharedkey, user.info and the like anywhere in it; pass, pw, sas, token and key at the
//     end of a word, but not in ordinary words such as bypass and monkey; auth, cred, pin and
//     salt as a word of their own. Words end at everything but a letter, and in camel case.
//   - the key of a STRING or LIST has the plural of such a word, as in api.keys ([ReasonWord]);
//     quantities such as max.tokens pass
//
// # Values
//
// A value is held back if it looks like a credential ([ReasonValue]), also in
// percent-encoding, or is not valid UTF-8 ([ReasonEncoding]). Credentials are:
//
//   - a URL with a user, and user:password@host without a scheme, also with punctuation in the
//     password; a client id or group instance id
//     may have a number for the password, as in orders:1@pod-7 ([CheckName])
//   - a user and password for Oracle's driver: jdbc:oracle:thin:scott/tiger@host
//   - a PEM header, a JSON web token and other JSON in base64, a certificate or key in
//     base64
//   - an access key or token with a well-known form, such as AKIA... of AWS and ghp_... of
//     GitHub; token.go has the table. Readable names such as SG.payments-consumer-group pass
//   - what follows Bearer, Basic and the like in an Authorization header
//   - Token x, ApiKey x, password x and the like, unless x is an ordinary word of 4 to 15
//     letters, as in "Token bucket"
//   - a value assigned to a name for a secret: password="x", client_secret: x, &sig=x, and
//     ?key=x in a URL
//   - an option of a command for a secret: --password x, -u user:password, -u user -p x
//
// [Filter] also withholds a value that does not match its BOOLEAN or numeric type
// ([ReasonMismatch]). An [Entry] whose Type is left out is a BOOLEAN.
//
// # Limits
//
// A release may add rules, and may correct a false alarm so that an ordinary value is sent.
//
// A secret without such a form, under an innocent key, is not recognized: do not add such a
// key to a report.
package sensitive
