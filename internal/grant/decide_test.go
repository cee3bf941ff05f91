package grant

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/control"
)

var resources = map[string]Resource{
	"reports":   {kmsg.ACLResourceTypeTopic, "_kcfg_clients"},
	"overrides": {kmsg.ACLResourceTypeTopic, "_kcfg_dynamic_configs"},
	"txn":       {kmsg.ACLResourceTypeTransactionalId, "_kcfg_dynamic_configs"},
	"topics":    {kmsg.ACLResourceTypeTopic, "*"},
}

// parseACLs parses a list of user:operation:resource.
func parseACLs(t *testing.T, list string) (acls []ACL) {
	t.Helper()
	for text := range strings.FieldsSeq(list) {
		parts := strings.Split(text, ":")
		operation, err := kmsg.ParseACLOperation(parts[1])
		require.NoError(t, err)
		acls = append(acls, ACL{"User:" + parts[0], operation, resources[parts[2]].Type, resources[parts[2]].Name})
	}
	return Sort(acls)
}

func parseResources(list string) (all []Resource) {
	for name := range strings.FieldsSeq(list) {
		all = append(all, resources[name])
	}
	return all
}

func TestDecideOpensAndClosesOnlyWhatItSays(t *testing.T) {
	const (
		app       = "app:write:reports app:read:overrides "
		ops       = "ops:read:reports ops:write:overrides ops:write:txn "
		allTopics = "ops:describe:topics "
		everyone  = "*:write:reports *:read:overrides "
		opening   = everyone + "*:describeconfigs:reports *:describeconfigs:overrides "
		callerAll = "me:all:reports me:all:overrides "
		topics    = "reports overrides"
	)
	type known = map[string]ResourceFacts // by a list of resources
	opened := known{topics: {HasACL: true, Allows: parseACLs(t, everyone)}}
	for name, tt := range map[string]struct {
		setting                         Setting
		known                           known
		acls                            string
		namedOnly, force, unknownCaller bool

		create, extra, first, stillOpen string // create omits the extra ACLs
		closes, unlisted                string
		lacksOwner                      bool
	}{
		"absent":             {acls: app + allTopics, create: app + allTopics},
		"absent, named only": {acls: app, namedOnly: true, create: app},
		"absent, but opened": {known: opened, acls: app, namedOnly: true, create: app, stillOpen: everyone},
		"cannot tell": {
			setting: SettingHidden, acls: app + ops + allTopics,
			create: app + ops, extra: opening + callerAll + "me:all:txn", first: allTopics,
		},
		"forced":            {setting: SettingHidden, acls: allTopics, force: true, create: allTopics, first: allTopics},
		"everyone is named": {setting: SettingHidden, acls: everyone, create: everyone, extra: callerAll},
		"everyone is named for one topic": {
			setting: SettingHidden, acls: app + "*:read:overrides",
			create: app + "*:read:overrides ", extra: "*:write:reports *:describeconfigs:reports " + callerAll,
		},
		"ACLs exist": {
			setting: SettingHidden, known: known{topics + " topics": {HasACL: true}}, acls: app + allTopics,
			create: app + allTopics,
		},
		"a refusal says nothing about other resources": {
			setting: SettingHidden, known: known{"reports": {RefusesCaller: true}}, acls: app + allTopics,
			create: app, extra: "*:read:overrides *:describeconfigs:overrides " + callerAll, first: allTopics,
		},
		"refused, but everyone is named": {
			setting: SettingHidden, known: known{topics: {RefusesCaller: true}}, acls: everyone,
			create: everyone, extra: callerAll,
		},
		"refused, and may not list": {
			setting: SettingHidden, known: known{topics: {RefusesCaller: true, Listing: ListingDenied}}, acls: app,
			create: app,
		},
		"refused, and the cluster cannot list": {
			setting: SettingHidden, known: known{topics: {RefusesCaller: true, Listing: ListingUnsupported}}, acls: app,
			create: app, extra: callerAll,
		},
		"may not list": {
			setting: SettingHidden, known: known{topics: {Listing: ListingDenied}}, acls: app,
			create: app, extra: opening + callerAll, unlisted: topics,
		},
		"no DescribeConfigs":          {setting: SettingDenied, unknownCaller: true, acls: app + allTopics, create: app, first: allTopics, closes: topics},
		"no DescribeConfigs, refused": {setting: SettingDenied, known: known{topics: {RefusesCaller: true}}, acls: app, create: app},
		"named only": {
			setting: SettingHidden, acls: ops + allTopics, namedOnly: true,
			create: ops, first: allTopics, closes: topics + " txn",
		},
		"opened":                        {setting: SettingHidden, known: opened, acls: app, create: app},
		"opened, named only":            {setting: SettingHidden, known: opened, acls: app, namedOnly: true, create: app, stillOpen: everyone},
		"opened, and everyone is named": {setting: SettingHidden, known: opened, acls: everyone, namedOnly: true, create: everyone},
		"half opened": {
			known: known{topics: {HasACL: true, Allows: parseACLs(t, "*:read:overrides *:read:reports *:write:topics")}}, acls: app, namedOnly: true,
			create: app, stillOpen: "*:read:overrides",
		},
		"unknown caller": {setting: SettingHidden, unknownCaller: true, acls: app, first: app + opening, lacksOwner: true},
		"unknown caller, named only": {
			setting: SettingHidden, unknownCaller: true, acls: app, namedOnly: true,
			first: app, lacksOwner: true,
		},
		"unknown caller, forced": {
			setting: SettingHidden, unknownCaller: true, acls: app, force: true,
			create: app, extra: opening, first: app + opening, lacksOwner: true,
		},
		"unknown caller, with an operator": {
			setting: SettingHidden, unknownCaller: true, acls: app + ops,
			create: app + ops, extra: opening + "ops:all:reports ops:all:overrides ops:all:txn",
		},
	} {
		t.Run(name, func(t *testing.T) {
			facts := Facts{Setting: tt.setting, Caller: "me", Resources: make(map[Resource]ResourceFacts)}
			if tt.unknownCaller {
				facts.Caller = ""
			}
			for list, known := range tt.known {
				for _, resource := range parseResources(list) {
					facts.Resources[resource] = known
				}
			}
			assert.Equal(t, Decision{
				Create:     parseACLs(t, tt.create+tt.extra),
				First:      parseACLs(t, tt.first),
				LacksOwner: tt.lacksOwner,
				Extra:      parseACLs(t, tt.extra),
				Closes:     parseResources(tt.closes),
				StillOpen:  parseACLs(t, tt.stillOpen),
				Unlisted:   parseResources(tt.unlisted),
			}, Decide(Request{parseACLs(t, tt.acls), control.DefaultNames(""), tt.namedOnly, tt.force}, facts))
		})
	}
}
