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
// docs/rules.md describes rules files, conditions and searches, and rules.yaml contains the built-in rules.
//
// # Conditions
//
// Besides Kafka's keys, such as client.id and group.id, a condition can use these attributes:
//
//	producer, consumer, share, admin    the kind of client; several can be true
//	inGroup                             the client has a group ID, even if the ID is withheld
//	silent                              the client's report is overdue
//	software, softwareVersion           kgo, java or librdkafka, and a version such as v1.22.4
//	user, host, application             as reported
//	owner                               the client's owner according to the rules file, or ""
//	violations, severity                names of the violated rules, and the worst severity or ""
//	overrides                           states of its overrides: applied, failing, idle, pending, refused, not applicable
//
// Values are compared by meaning: -1 equals all for acks, and largest equals latest for auto.offset.reset.
// Where the library reads 0 as no limit, 0 is greater than any number. Lists are compared with in and ==.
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
// A comparison that fails for one client, such as int of a string that is not a number, is unknown for that
// client. A search selects a client only if the search is true.
//
// Errors quote the rules or the search, but never a client's value.
//
// # Fixes
//
// A fix may need other properties to change with it. [Fixer] adds those that the built-in fixes need, but it does not know
// every such dependency. The author of a custom rule should therefore try its fix on a client. For example, the fix acks=1
// must also say enable.idempotence=false.
//
// Two of the built-in fixes for kgo have effects that their text does not show:
//
//   - The fix of no-skipped-records sets kgo.ConsumeResetOffset. If a broker loses data and the client cannot locate the
//     loss, the consumer then reads the partition again from its start.
//   - The fix of batches sets a linger, but ProduceSync and Flush usually do not linger. Only Produce fills the batches.
package rules
