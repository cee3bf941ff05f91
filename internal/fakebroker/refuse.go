package fakebroker

import (
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// refusal is the error of a request, or of a topic, a resource or another item in one.
type refusal struct {
	code    int16
	message string
}

// refuse returns the answer to a request that is refused: with the error for the whole
// where its answer has one, and for every item.
func refuse(req kmsg.Request, code int16, message string) kmsg.Response {
	resp := req.ResponseKind()
	refusal{code, message}.fill(reflect.ValueOf(resp).Elem(), reflect.ValueOf(req).Elem())
	return resp
}

// fill makes resp the answer to req. Kafka names what an answer repeats of the request as
// it is named there, so one function serves all of them.
func (r refusal) fill(resp, req reflect.Value) {
	for i := range resp.NumField() {
		name, to := resp.Type().Field(i).Name, resp.Field(i)
		from := source(req, name)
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
				r.add(to, from.Index(j))
			}
		}
	}
}

// source returns what a field of an answer repeats, an invalid value for nothing.
func source(req reflect.Value, name string) reflect.Value {
	switch name {
	case "Coordinators":
		name = "CoordinatorKeys"
	case "Topics": // of DeleteTopics before version 6
		if v := req.FieldByName("TopicNames"); v.IsValid() && v.Len() > 0 {
			return v
		}
	case "Results": // of ACLs
		if v := req.FieldByName("Creations"); v.IsValid() {
			return v
		}
		name = "Filters"
	}
	return req.FieldByName(name)
}

// add appends the refusal of an item to a list of an answer.
func (r refusal) add(list, item reflect.Value) {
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
	r.fill(v.Elem(), item)
	list.Set(reflect.Append(list, v.Elem()))
}

// refuseItems refuses items of a list, by their place in it, and lets kfake answer the rest.
func (f *forwarded) refuseItems(list string, refused map[int]refusal) {
	if len(refused) == 0 {
		return
	}
	field := reflect.ValueOf(f.Request).Elem().FieldByName(list)
	items, kept := reflect.ValueOf(field.Interface()), reflect.MakeSlice(field.Type(), 0, field.Len())
	for i := range items.Len() {
		if _, ok := refused[i]; !ok {
			kept = reflect.Append(kept, items.Index(i))
		}
	}
	field.Set(kept)
	f.encode()
	f.change = func(resp kmsg.Response) {
		to := reflect.ValueOf(resp).Elem().FieldByName(strings.Replace(list, "TopicNames", "Topics", 1))
		for i := range items.Len() {
			if r, ok := refused[i]; ok {
				r.add(to, items.Index(i))
			}
		}
	}
}
