package fakebroker

import (
	"fmt"
	"reflect"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	maxNameLength    = 249  // UTF-16 code units, as in Java
	maxMetadataBytes = 4096 // bytes, Kafka's default of offset.metadata.max.bytes
)

// enforceNameLimits refuses a Kafka request that contains a name that is too long (KIP-1233). It returns nil
// if kfake must handle the request, from which refused topics or quota entries may have been removed.
func enforceNameLimits(pending *pendingRequest) kmsg.Response {
	// If list is set, it names the field whose items are refused individually, with this code.
	list := ""
	code := kerr.InvalidTopicException.Code
	switch kmsg.Key(pending.Key()) {
	case kmsg.Metadata, kmsg.CreateTopics: // clients ask for all of their topics at once
		list = "Topics"
	case kmsg.DeleteTopics:
		list = "Topics"
		if pending.GetVersion() < 6 {
			list = "TopicNames"
		}
	case kmsg.AlterClientQuotas:
		list = "Entries"
		code = kerr.InvalidRequest.Code
	case kmsg.Produce, kmsg.Fetch, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup,
		kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.FindCoordinator, kmsg.InitProducerID,
		kmsg.AddPartitionsToTxn, kmsg.TxnOffsetCommit, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat,
		kmsg.DescribeConfigs, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.DescribeACLs, kmsg.CreateACLs, kmsg.DeleteACLs:
	default:
		return nil
	}
	v := reflect.ValueOf(pending.Request).Elem()
	r := checkName(pending.Request, "ClientID", pending.clientID)
	if r.code == 0 && list == "" {
		r = checkNames(pending.Request, "", v)
	}
	if r.code != 0 {
		return errorResponse(pending.Request, r.code, r.message)
	}
	if list != "" {
		refused := make(map[int]refusal)
		for i := range v.FieldByName(list).Len() {
			if r := checkNames(pending.Request, list, v.FieldByName(list).Index(i)); r.code != 0 {
				refused[i] = refusal{code, r.message}
			}
		}
		pending.refuseItems(list, refused)
	}
	return nil
}

// checkNames returns the refusal for the first name that is too long in v, which is the named field of a request or a
// part of that field. Otherwise, it returns the zero refusal.
func checkNames(req kmsg.Request, field string, v reflect.Value) (r refusal) {
	switch v.Kind() {
	case reflect.String:
		return checkName(req, field, v.String())
	case reflect.Pointer:
		return checkNames(req, field, v.Elem()) // no case matches the element of nil
	case reflect.Slice:
		for i := 0; i < v.Len() && r.code == 0 && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			r = checkNames(req, field, v.Index(i))
		}
	case reflect.Struct:
		for i := 0; i < v.NumField() && r.code == 0; i++ {
			r = checkNames(req, v.Type().Field(i).Name, v.Field(i))
		}
	}
	return r
}

// checkName checks the length of a name. The name of its kmsg field determines which limit applies, if any.
func checkName(req kmsg.Request, field, name string) refusal {
	what := ""
	limit := maxNameLength
	switch field {
	case "ClientID":
		what = "client id"
	case "Topic", "TopicNames", "SubscribedTopicNames":
		what = "topic"
	case "Group", "GroupID":
		what = "group"
	case "InstanceID":
		what = "group instance"
	case "TransactionID", "TransactionalID":
		what = "transactional id"
	case "Rack", "RackID":
		what = "rack"
	case "ResourceName":
		what = "resource"
	case "Name":
		if req.Key() == kmsg.AlterClientQuotas.Int16() {
			what = "quota entity"
		}
	case "Principal", "Host":
		what = "ACL " + field
	case "CoordinatorKey", "CoordinatorKeys":
		if req.(*kmsg.FindCoordinatorRequest).CoordinatorType <= 1 { // group or transaction
			what = "coordinator key"
		}
	case "MemberID":
		// Only client-generated member IDs are limited. In other requests, the broker generated the ID, which
		// is longer.
		if _, ok := req.(*kmsg.ShareGroupHeartbeatRequest); ok || req.Key() == kmsg.ConsumerGroupHeartbeat.Int16() && req.GetVersion() >= 1 {
			what = "member"
			limit = 36 // the length of a UUID
		}
	case "Metadata":
		if len(name) > maxMetadataBytes {
			return refusal{kerr.OffsetMetadataTooLarge.Code, fmt.Sprintf("the offset metadata has %d bytes: the limit is %d", len(name), maxMetadataBytes)}
		}
	}
	if what == "" || len(name) <= limit {
		return refusal{}
	}
	if n := len(utf16.Encode([]rune(name))); n > limit {
		return refusal{kerr.InvalidRequest.Code, fmt.Sprintf("the %s has %d characters: the limit is %d", what, n, limit)}
	}
	return refusal{}
}
