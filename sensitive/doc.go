// Package sensitive decides which configuration entries may leave the process.
//
// Applications need [CheckString] to test their own keys, a [Type] such as [String] for client.ExtraConfig, and
// perhaps [Secret] for values that must never be printed:
//
//	if sensitive.CheckString("db.password", "hunter2") == sensitive.NotSensitive {
//		t.Error("the password would be sent")
//	}
//
// Package client filters every report by itself. Reports contain only [Clean] entries, which [Filter] creates.
// Decoding a report applies the same rules, and no rule can be disabled.
//
// # Keys
//
// The rules from all drafts of KIP-1324 apply, ignoring case. An entry is withheld if:
//
//   - the key starts with sasl., security. or ssl. ([ReasonPrefix])
//   - the key contains .sasl., .security. or .ssl. ([ReasonInfix])
//   - the key ends in .class or .classes ([ReasonSuffix])
//   - the type is PASSWORD, CLASS or not a Kafka type ([ReasonType])
//   - the key is custom and the application gave no type for it ([ReasonCustom])
//
// The first two rules apply to a key's words, whatever separates them: KAFKA_SASL_JAAS_CONFIG and
// saslJaasConfig are withheld, but sslfoo.mode and my.ssl are not.
//
// kcfg also withholds an entry if:
//
//   - the key is empty, or contains spaces or anything but printable ASCII ([ReasonCharacters])
//   - the key or value is longer than 32,767 bytes ([ReasonTooLong])
//   - the key contains a word that suggests a secret ([ReasonWord])
//
// Keys are split into words at non-letters and camel case boundaries. These words suggest a secret:
//
//   - password, secret, credential, sharedkey, user.info and similar, anywhere in the key
//   - pass, pw, sas, token, key, cookie, authorization, signature and sig at the end of a word,
//     except in ordinary words such as bypass and monkey
//   - auth, cred, pin, salt, bearer, psk, hmac, otp, totp, keytab, pepper and mnemonic as whole
//     words
//   - plurals such as api.keys, if the type is STRING or LIST; quantities such as max.tokens=5 are
//     allowed
//
// # Values
//
// A value is withheld if it is not valid UTF-8 ([ReasonEncoding]) or looks like a credential
// ([ReasonValue]). These forms are recognized, even when percent-encoded:
//
//   - a URL with a user name, or user:password@host without a scheme, even with punctuation in the
//     password; [CheckName] allows client IDs and group instance IDs such as orders:1@pod-7
//   - an Oracle connection string with credentials, such as jdbc:oracle:thin:scott/tiger@host
//   - a PEM header, a JSON Web Token, or base64-encoded JSON, certificates and keys
//   - an access key or token in a well-known format, such as AKIA... (AWS) or ghp_... (GitHub);
//     token.go lists the formats, and readable names such as SG.payments-consumer-group are allowed
//   - an Authorization header value with a scheme such as Bearer or Basic
//   - "Token x", "ApiKey x", "password x" and similar, unless x is an ordinary word of 4 to 15
//     letters, as in "Token bucket"
//   - an assignment to a name that is withheld as a key, such as password="x", vendor-key: x or
//     ssl.mode=x, and ?code=x in a URL; token:9092 and password="" are allowed, but password=;a=b is not
//   - a secret command-line option, also in a list: --password x, -u user:password, -u user -p x
//
// [Filter] also withholds a value that does not match its BOOLEAN or numeric type
// ([ReasonMismatch]). An [Entry] whose Type is left out is a BOOLEAN.
//
// # Names
//
// Client IDs, groups, users, hosts and application names often contain words such as key or auth.
// In these names, an assignment counts only if it is to a name that ends in an unambiguous word,
// such as password, token or apikey: key-service:pod-7 is allowed, and password=x is not. See
// [CheckIdentity] and [CheckName].
//
// The same applies to the values of Kafka's keys for such names. A custom key gets this exception if
// it ends in a word such as id, name, group, user, host or server, and its value contains no equals
// sign, space or quote.
//
// # Limits
//
// The check of values is a safety net. Report single settings, not dumps of arguments, maps or structs.
// Under a harmless-looking key, these secrets are sent:
//
//   - any other form, such as -plantern7, or a struct without field names, as %v prints franz-go's plain.Auth
//   - after a bare colon, as in map[password:80/x], every number of up to five digits, and about 1 generated
//     password in 600, which starts like a port or version; in a name, any number and punctuation, unless
//     the whole word before the colon is password, passwd, pass or pwd
//   - up to 4% of generated passwords, unquoted or in a list, after "Token", "Bearer", "Basic", "password", -p, -u or
//     --password, in jdbc:oracle strings and user:x@host, and after a plural such as tokens=; they resemble
//     an option, path, port or quantity, or contain one of that form's delimiters
//   - most passwords with a space, quote, comma or semicolon in user:x@example.org, or with @ in user/x@db:1521/a
package sensitive
