// Package rules judges how Kafka clients are configured, and selects clients.
//
//	set, err := rules.Parse("rules.yaml", text)
//	client := set.Evaluate(rules.FromReport(report, false), time.Now())
//	for i, verdict := range client.Verdicts {
//		if verdict == rules.Violated {
//			fmt.Println(set.Rules[i].Name, set.Rules[i].FixFor(client))
//		}
//	}
//
// rules.yaml has the built-in rules, and shows the form of the file.
//
// # Conditions
//
// A condition is an expression of github.com/expr-lang/expr in which Kafka's keys stand as they
// are:
//
//	acks == "all"
//	heartbeat.interval.ms <= session.timeout.ms / 3
//	producer and not (compression.type in ["lz4", "zstd"])
//	consumer and client.id matches "^orders-" and 1 <= fetch.min.bytes < 1000
//	"org.apache.kafka.clients.consumer.RangeAssignor" in partition.assignment.strategy
//	version(softwareVersion) < version("1.22.4")
//	int(config("orders.workers")) > 8
//
// config is for keys that the application names itself. Their values are texts.
//
// These names are not keys:
//
//	producer, consumer, share, admin    what the client is; it can be several
//	inGroup                             it has a group ID, even if the ID is withheld
//	silent                              its report is late
//	software, softwareVersion           kgo, java or librdkafka, and v1.22.4
//	user, host, application             as reported
//	owner                               as the rules say, or ""
//	violations, severity                names of the violated rules, and the worst severity or ""
//	overrides                           states of its overrides: applied, pending, refused, not applicable
//
// The client id and the group are client.id and group.id.
//
// Values are compared by what they mean. -1 is all for acks, and largest is latest for
// auto.offset.reset. 0 is more than any number where the library reads it as no limit.
// Numbers, true and false have no quotes. A list is compared with in and ==.
//
// # Keys that a client does not tell
//
// A report and a file have only some of the keys. A comparison with another key is neither true
// nor false, and neither is its not. "and" is false if one side is false, and "or" is true if
// one side is true, whatever the other side is. A client that does not tell retries:
//
//	retries < 5                       unknown
//	not (retries < 5)                 unknown
//	retries < 5 and acks == "1"       unknown, or false if acks is not 1
//	retries < 5 or acks == "1"        true if acks is 1, or unknown
//	told(retries)                     false
//
// If the client reports through an allow-list, told of a missing key is unknown too.
//
// A client violates a rule only if when is true and require is false. A search selects a client
// only if it is true.
//
// # Searches
//
// A search is an expression if it has one of the characters = < > ! & | ( ) [ ] or a quote, or
// one of the words and, or, not, in, contains, matches, startsWith, endsWith. A name that is true
// or false, such as producer, is one too. Everything else is words:
//
//	orders billing
//
// finds the clients that have each word in the client id, group, user, host, application or
// owner, in capitals or not. To find other characters, write user contains "CN=orders".
//
// # Errors
//
// Errors list all mistakes, a line for each, with the place and what would be right:
//
//	rules.yaml:12:14: unknown key sesion.timeout.ms: did you mean session.timeout.ms?
//	rules.yaml:17:19: acks is a string, in quotes
//
// They quote the rules or the search, and no value of a client. A comparison that fails for one
// client, such as int of a text that is not a number, is unknown.
package rules
