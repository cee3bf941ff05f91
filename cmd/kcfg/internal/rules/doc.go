// Package rules checks the configuration of Kafka clients against rules, and selects clients with searches.
//
//	set, err := rules.Parse("rules.yaml", text)
//	client := set.Evaluate(rules.FromReport(report, false), time.Now())
//	fixer := rules.NewFixer(client)
//	for i, verdict := range client.Verdicts {
//		if verdict == rules.Violated {
//			fmt.Println(set.Rules[i].Name, fixer.Fix(&set.Rules[i]))
//		}
//	}
//
// rules.yaml contains the built-in rules and shows the file format.
//
// # Conditions
//
// A condition is a github.com/expr-lang/expr expression in which Kafka's keys are written without quotes:
//
//	acks == "all"
//	heartbeat.interval.ms <= session.timeout.ms / 3
//	producer and not (compression.type in ["lz4", "zstd"])
//	consumer and client.id matches "^orders-" and 1 <= fetch.min.bytes < 1000
//	"org.apache.kafka.clients.consumer.RangeAssignor" in partition.assignment.strategy
//	version(softwareVersion) < version("1.22.4")
//	int(config("orders.workers")) > 8
//
// config reads a custom key that the application defines. Its value is always a string.
//
// Conditions can also use these attributes:
//
//	producer, consumer, share, admin    the kind of client; several can be true
//	inGroup                             the client has a group ID, even if the ID is withheld
//	silent                              the client's report is overdue, and it has not closed
//	software, softwareVersion           kgo, java or librdkafka, and a version such as v1.22.4
//	user, host, application             as reported
//	owner                               the client's owner according to the rules file, or ""
//	violations, severity                names of the violated rules, and the worst severity or ""
//	overrides                           states of its overrides: applied, failing, pending, refused, not applicable
//
// The client ID and the group ID are the keys client.id and group.id.
//
// Values are compared by meaning: -1 equals all for acks, and largest equals latest for auto.offset.reset.
// Where the library reads 0 as no limit, 0 is greater than any number. Numbers and booleans are written
// without quotes. Lists are compared with in and ==.
//
// # Unknown values
//
// A report or a file contains only some of the keys. A comparison that uses a missing key is unknown, and so
// is its negation. "and" is false if either side is false, and "or" is true if either side is true, even if
// the other side is unknown. For a client that does not report retries:
//
//	retries < 5                       unknown
//	not (retries < 5)                 unknown
//	retries < 5 and acks == "1"       unknown, or false if acks is not 1
//	retries < 5 or acks == "1"        true if acks is 1, or unknown
//	told(retries)                     false
//
// told reports whether the value of a key is known. If the client reports only the keys on an allow-list,
// told is unknown for a missing key.
//
// A client violates a rule only if the rule's when condition is true and its require condition is false. A
// search selects a client only if the search is true.
//
// # Searches
//
// A search is an expression if it contains a quote, one of the characters = < > ! & | ( ) [ ], or one of the
// words and, or, not, in, contains, matches, startsWith and endsWith. A single boolean name, such as
// producer, is also an expression. Any other search is a list of words. For example,
//
//	orders billing
//
// finds the clients that have each word in their client ID, group, user, host, application or owner, ignoring
// case. To search for text with an operator character, write an expression such as user contains "CN=orders".
//
// # Errors
//
// An error lists every problem on a separate line, with its position and how to correct it:
//
//	rules.yaml:12:14: unknown key sesion.timeout.ms: did you mean session.timeout.ms?
//	rules.yaml:17:19: acks is a string, in quotes
//
// Errors quote the rules or the search, but never a client's value. A comparison that fails for one client,
// such as int of a string that is not a number, is unknown for that client.
package rules
