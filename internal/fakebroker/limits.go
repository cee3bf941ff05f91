package fakebroker

import (
	"fmt"
	"reflect"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	maxName     = 249  // characters, as Java counts
	maxMetadata = 4096 // bytes, Kafka's default of offset.metadata.max.bytes
)

// limitNames refuses a request of Kafka's that has a name which is too long (KIP-1233). It
// returns nil if kfake has to answer, perhaps without some topics.
func limitNames(f *forwarded) kmsg.Response {
	list, code := "", kerr.InvalidTopicException.Code // of items that are refused one by one
	switch kmsg.Key(f.Key()) {
	case kmsg.Metadata, kmsg.CreateTopics: // clients ask for all of their topics at once
		list = "Topics"
	case kmsg.DeleteTopics:
		if list = "Topics"; f.GetVersion() < 6 {
			list = "TopicNames"
		}
	case kmsg.AlterClientQuotas:
		list, code = "Entries", kerr.InvalidRequest.Code
	case kmsg.Produce, kmsg.Fetch, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup,
		kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.FindCoordinator, kmsg.InitProducerID,
		kmsg.AddPartitionsToTxn, kmsg.TxnOffsetCommit, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat,
		kmsg.DescribeConfigs, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.DescribeACLs, kmsg.CreateACLs, kmsg.DeleteACLs:
	default:
		return nil
	}
	v := reflect.ValueOf(f.Request).Elem()
	r := checkName(f.Request, "ClientID", f.clientID)
	if r.code == 0 && list == "" {
		r = checkNames(f.Request, "", v)
	}
	if r.code != 0 {
		return refuse(f.Request, r.code, r.message)
	}
	if list != "" {
		refused := make(map[int]refusal)
		for i := range v.FieldByName(list).Len() {
			if r := checkNames(f.Request, list, v.FieldByName(list).Index(i)); r.code != 0 {
				refused[i] = refusal{code, r.message}
			}
		}
		f.refuseItems(list, refused)
	}
	return nil
}

// checkNames returns why a request is refused for the names in a part of it, and zero if it
// is not.
func checkNames(req kmsg.Request, name string, part reflect.Value) (r refusal) {
	eachText(name, part, func(field, text string) {
		if r.code == 0 {
			r = checkName(req, field, text)
		}
	})
	return r
}

// eachText calls fn with every text in v and the name of its field.
func eachText(field string, v reflect.Value, fn func(field, text string)) {
	switch v.Kind() {
	case reflect.String:
		fn(field, v.String())
	case reflect.Pointer:
		if !v.IsNil() {
			eachText(field, v.Elem(), fn)
		}
	case reflect.Slice:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			eachText(field, v.Index(i), fn)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			eachText(v.Type().Field(i).Name, v.Field(i), fn)
		}
	}
}

func checkName(req kmsg.Request, field, name string) refusal {
	what, limit := "", maxName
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
		// Brokers make the ids of other requests, and longer ones.
		if _, ok := req.(*kmsg.ShareGroupHeartbeatRequest); ok || req.Key() == kmsg.ConsumerGroupHeartbeat.Int16() && req.GetVersion() >= 1 {
			what, limit = "member", 36
		}
	case "Metadata":
		if len(name) > maxMetadata {
			return refusal{kerr.OffsetMetadataTooLarge.Code, fmt.Sprintf("the offset metadata has %d bytes: the limit is %d", len(name), maxMetadata)}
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
