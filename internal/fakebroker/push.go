package fakebroker

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// pushConfig handles a PushConfig request. A push that is too large or invalid does not reach the policy.
func (c *Cluster) pushConfig(from Context, req *wire.PushConfigRequest) kmsg.Response {
	p := c.cfg.protocol
	if r := c.checkNameLengths(&from.ClientID); r.code != 0 {
		return errorResponse(req, r.code, r.message)
	}
	if size := req.ConfigsSize(); size > c.cfg.maxBytes {
		return errorResponse(req, p.ConfigTooLargeCode, fmt.Sprintf("the configs take %d bytes, client.configs.max.bytes is %d", size, c.cfg.maxBytes))
	}
	push := Push{Context: from, ClientInstanceID: wire.FormatInstanceID(req.ClientInstanceID), At: time.Now()}
	for _, e := range req.Configs() {
		if err := checkEntry(e, push.Configs); err != nil {
			return errorResponse(req, kerr.InvalidConfig.Code, err.Error())
		}
		push.Configs = append(push.Configs, Config{e, parseValue(e)})
	}
	if c.cfg.policy != nil {
		if err := c.cfg.policy.Process(c.ctx, push); err != nil {
			r := policyRefusal(err, kerr.InvalidConfig.Code)
			return errorResponse(req, r.code, r.message)
		}
	}
	c.recorder.addPush(push)
	return req.ResponseKind()
}

// checkEntry validates an entry, given the entries that precede it. The error names the key but never the
// value.
func checkEntry(e sensitive.Entry, earlier []Config) error {
	if e.Key == "" {
		return errors.New("a config has no key")
	}
	key := quoteKey(e.Key, e.Type)
	if slices.ContainsFunc(earlier, func(o Config) bool { return o.Key == e.Key }) {
		return fmt.Errorf("config %s comes twice", key)
	}
	if t := pushconfig.TypeOf(e.Key); t != sensitive.Unknown && t != e.Type {
		return fmt.Errorf("config %s has the type %s, and not %s", key, t, e.Type)
	}
	if e.Type > sensitive.List {
		return fmt.Errorf("config %s: values of type %s must not be pushed", key, e.Type)
	}
	if err := pushconfig.CheckValue(e.Type, e.Value); err != nil {
		return fmt.Errorf("config %s: %s", key, errtext.Message(err))
	}
	return nil
}

func quoteKey(key string, t sensitive.Type) string {
	return errtext.QuoteKey(key, sensitive.Check(key, t) != sensitive.NotSensitive)
}

// parseValue converts a valid value to its Go type.
func parseValue(e sensitive.Entry) any {
	value := strings.TrimSpace(e.Value)
	switch e.Type {
	case sensitive.Boolean:
		return strings.EqualFold(value, "true")
	case sensitive.Int, sensitive.Short, sensitive.Long:
		n, _ := strconv.ParseInt(value, 10, 64)
		return n
	case sensitive.Double:
		f, _ := strconv.ParseFloat(value, 64)
		return f
	case sensitive.List:
		if value == "" {
			return []string{}
		}
		list := strings.Split(value, ",")
		for i := range list {
			list[i] = strings.TrimSpace(list[i])
		}
		return list
	}
	return e.Value
}
