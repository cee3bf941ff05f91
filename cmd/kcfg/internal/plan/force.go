package plan

import (
	"slices"
	"strings"
)

// safeToForce gives the condition under which an operator may bypass a guard. It omits quotas, broker-side configs and the
// interval, because each of their findings names its own condition.
var safeToForce = map[string]string{
	unknownTarget: "the name is right; to remove acks=all, also make sure that no job still needs it",
	RefusedByAll:  "the value is for clients that start later",
	acksZero:      "you can afford to lose records",
	lateHeartbeat: "you accept that one late heartbeat can evict a member",
	newViolation:  "you accept that clients violate the rule",
	weakerCodec:   "the larger batches fit the topic's max.message.bytes",
	stalledFetch:  "each fetch covers enough partitions to reach fetch.min.bytes",
	busyFetch:     "the brokers can take the load of the extra fetches",
	failingValue:  "you have removed the cause of the failure",
	endlessTrial:  "you do not want an automatic rollback",
	shortTrial:    "you accept that some clients miss the trial",
	untestedTrial: "you have tested the value in another way",
	silentClient:  "you know that the value does not stop clients",
	foreignTrial:  "the person who started the trial agrees",
	unlistedUser:  "these files manage every user",
	suspendedFile: "the cause of the suspension is gone",
	LostOverrides: "the clients can safely return to their configured values",
}

// ForceAdvice returns the lines that end the error for blocking guards. They say when it is safe to force each guard.
func ForceAdvice(guards []string) string {
	var advice strings.Builder
	for _, guard := range guards {
		if condition, ok := safeToForce[guard]; ok {
			advice.WriteString("\nForce " + guard + " only if " + condition + ".")
		}
	}
	if slices.Contains(guards, unknownTarget) {
		advice.WriteString(missingACLs)
	}
	return advice.String()
}
