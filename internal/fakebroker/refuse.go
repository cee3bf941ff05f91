package fakebroker

import (
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// refusal is the error for a request, or for one item in it, such as a topic or resource. The zero value
// means success.
type refusal struct {
	code    int16
	message string
}

// errorResponse returns an error response to a request. It sets the error at the top level, if the response has a
// field for it, and on every item.
func errorResponse(req kmsg.Request, code int16, message string) kmsg.Response {
	resp := req.ResponseKind()
	refusal{code, message}.fillResponse(reflect.ValueOf(resp).Elem(), reflect.ValueOf(req).Elem())
	return resp
}

// fillResponse turns resp into the error response to req. It works for all request types, because a response
// field that echoes the request usually has the same name as the request's field.
func (r refusal) fillResponse(resp, req reflect.Value) {
	for i := range resp.NumField() {
		name := resp.Type().Field(i).Name
		to := resp.Field(i)
		from := echoedField(req, name)
		switch {
		case !to.CanSet():
		case name == "ErrorCode":
			to.SetInt(int64(r.code))
		case name == "ErrorMessage":
			if r.message != "" {
				to.Set(reflect.ValueOf(&r.message))
			}
		case !from.IsValid():
		case from.Type() == to.Type():
			to.Set(from)
		case from.Kind() == reflect.Slice && to.Kind() == reflect.Slice:
			for j := range from.Len() {
				r.appendItem(to, from.Index(j))
			}
		}
	}
}

// echoedField returns the request field that the named response field echoes, or the zero Value if there is
// none.
func echoedField(req reflect.Value, name string) reflect.Value {
	switch name {
	case "Coordinators":
		name = "CoordinatorKeys"
	case "Topics": // DeleteTopics uses TopicNames before version 6
		if v := req.FieldByName("TopicNames"); v.IsValid() && v.Len() > 0 {
			return v
		}
	case "Results": // CreateACLs and DeleteACLs
		if v := req.FieldByName("Creations"); v.IsValid() {
			return v
		}
		name = "Filters"
	}
	return req.FieldByName(name)
}

// appendItem appends the error for one request item to a list in the response.
func (r refusal) appendItem(list, item reflect.Value) {
	v := reflect.New(list.Type().Elem())
	if d, ok := reflect.TypeAssert[interface{ Default() }](v); ok {
		d.Default()
	}
	if item.Kind() != reflect.Struct { // a partition or a name
		if v.Elem().Field(0).Kind() == reflect.Pointer {
			item = item.Addr()
		}
		v.Elem().Field(0).Set(item)
		item = reflect.ValueOf(struct{}{})
	}
	r.fillResponse(v.Elem(), item)
	list.Set(reflect.Append(list, v.Elem()))
}

// refuseItems removes the refused items, given by index, from the named list in the request. kfake handles
// the remaining items, and the errors are appended to its response.
func (pending *pendingRequest) refuseItems(list string, refused map[int]refusal) {
	if len(refused) == 0 {
		return
	}
	field := reflect.ValueOf(pending.Request).Elem().FieldByName(list)
	items := reflect.ValueOf(field.Interface())
	kept := reflect.MakeSlice(field.Type(), 0, field.Len())
	for i := range items.Len() {
		if _, ok := refused[i]; !ok {
			kept = reflect.Append(kept, items.Index(i))
		}
	}
	field.Set(kept)
	pending.encode()
	pending.editResponse = func(resp kmsg.Response) {
		to := reflect.ValueOf(resp).Elem().FieldByName(strings.Replace(list, "TopicNames", "Topics", 1))
		for i := range items.Len() {
			if r, ok := refused[i]; ok {
				r.appendItem(to, items.Index(i))
			}
		}
	}
}
