package admin_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestRestoreValidationNoticesAMissingPermission(t *testing.T) {
	allow := func(resource kmsg.ACLResourceType, op kmsg.ACLOperation) kfake.ACL {
		return kfake.ACL{Resource: resource, Name: "_kcfg_dynamic_configs", Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: op, Allow: true}
	}
	checked := []kfake.ACL{
		allow(kmsg.ACLResourceTypeTopic, kmsg.ACLOperationCreate),
		allow(kmsg.ACLResourceTypeTopic, kmsg.ACLOperationDescribeConfigs),
		allow(kmsg.ACLResourceTypeTopic, kmsg.ACLOperationWrite),
		allow(kmsg.ACLResourceTypeTransactionalId, kmsg.ACLOperationWrite),
	}
	for missing := range len(checked) + 1 {
		acls := []kfake.ACL{allow(kmsg.ACLResourceTypeTopic, kmsg.ACLOperationRead), allow(kmsg.ACLResourceTypeTransactionalId, kmsg.ACLOperationDescribe)}
		acls = slices.Concat(acls, checked[:missing], checked[min(missing+1, len(checked)):])
		c := testcluster.New(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.User("PLAIN", "ops", "pw", acls...))
		a := adminOf(t, c.PlainClient(kgo.SASL(plain.Auth{User: "ops", Pass: "pw"}.AsMechanism())))
		_, err := a.Restore(t.Context(), admin.Change{ValidateOnly: true}, admin.Backup{Cluster: "kfake"})
		if missing < len(checked) {
			require.ErrorAs(t, err, new(*cfgerrors.AuthorizationError), "%v", checked[missing])
			continue
		}
		require.NoError(t, err)
		_, err = a.Overrides(t.Context())
		assert.ErrorContains(t, err, "not found", "validation creates no topic")
		_, err = a.Restore(t.Context(), admin.Change{}, admin.Backup{Cluster: "kfake"})
		require.NoError(t, err)
	}
}
