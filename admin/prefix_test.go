package admin_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
)

func TestRequiredACLsLetATeamModifyOnlyItsOwnTopics(t *testing.T) {
	var got []string
	for _, acl := range admin.RequiredACLs(admin.ACLPlan{Applications: []string{"app"}, Operators: []string{"ops"}, TopicsPrefix: "shop."}) {
		got = append(got, acl.Principal+" "+acl.Operation.String()+" "+acl.Type.String()+" "+acl.Name)
	}
	assert.ElementsMatch(t, []string{
		"User:app WRITE TOPIC shop._kcfg_clients",
		"User:app READ TOPIC shop._kcfg_dynamic_configs",
		"User:ops READ TOPIC shop._kcfg_clients",
		"User:ops READ TOPIC shop._kcfg_dynamic_configs",
		"User:ops WRITE TOPIC shop._kcfg_dynamic_configs",
		"User:ops WRITE TRANSACTIONAL_ID shop._kcfg_dynamic_configs",
		"User:ops DESCRIBE TOPIC *",
		"User:ops DESCRIBE_CONFIGS TOPIC *",
		"User:ops DESCRIBE_CONFIGS TOPIC shop._kcfg_clients",
		"User:ops DESCRIBE_CONFIGS TOPIC shop._kcfg_dynamic_configs",
		"User:ops DESCRIBE GROUP *",
		"User:ops DESCRIBE CLUSTER kafka-cluster",
		"User:ops DESCRIBE_CONFIGS CLUSTER kafka-cluster",
	}, got)
}

func TestRequiredACLsLetNobodyAlterTheClusterUnasked(t *testing.T) {
	var writers []string
	for _, acl := range admin.RequiredACLs(admin.ACLPlan{Operators: []string{"ops"}, Viewers: []string{"web"}}) {
		if op := acl.Operation.String(); op != "READ" && op != "DESCRIBE" && op != "DESCRIBE_CONFIGS" {
			writers = append(writers, acl.Principal+" "+op+" "+acl.Name)
		}
	}
	assert.Equal(t, []string{"User:ops WRITE _kcfg_dynamic_configs", "User:ops WRITE _kcfg_dynamic_configs"}, writers)
}
