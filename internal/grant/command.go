package grant

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// AddCommand returns the kafka-acls.sh command that creates an ACL. BROKERS is a placeholder in it.
func AddCommand(acl ACL) string { return command("--add", []ACL{acl}) }

// RemoveCommand returns the kafka-acls.sh command that removes ACLs of one resource. The tool combines each principal
// with each operation, so every principal in acls must have the same operations.
func RemoveCommand(acls ...ACL) string { return command("--remove --force", acls) }

func command(action string, acls []ACL) string {
	var principals, operations []string
	for _, acl := range acls {
		principals = appendOnce(principals, "--allow-principal "+shellQuote(acl.Principal))
		operations = appendOnce(operations, "--operation "+operationName(acl.Operation))
	}
	start := []string{"kafka-acls.sh --bootstrap-server BROKERS", action}
	return strings.Join(slices.Concat(start, principals, operations, []string{resourceFlag(acls[0].Resource())}), " ")
}

func appendOnce(flags []string, flag string) []string {
	if slices.Contains(flags, flag) {
		return flags
	}
	return append(flags, flag)
}

func operationName(operation kmsg.ACLOperation) string {
	return map[kmsg.ACLOperation]string{
		kmsg.ACLOperationRead:            "Read",
		kmsg.ACLOperationWrite:           "Write",
		kmsg.ACLOperationDescribe:        "Describe",
		kmsg.ACLOperationDescribeConfigs: "DescribeConfigs",
		kmsg.ACLOperationAlterConfigs:    "AlterConfigs",
		kmsg.ACLOperationAll:             "All",
	}[operation]
}

func resourceFlag(r Resource) string {
	if r.Type == kmsg.ACLResourceTypeCluster {
		return "--cluster"
	}
	return "--" + strings.ReplaceAll(strings.ToLower(r.Type.String()), "_", "-") + " " + shellQuote(r.Name)
}

// shellQuote quotes s as a single shell word.
func shellQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
