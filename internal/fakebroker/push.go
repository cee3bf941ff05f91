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

// push answers a PushConfig. The policy does not see what is too large or invalid.
func (c *Cluster) push(from Context, req *wire.PushConfigRequest) kmsg.Response {
	p := c.cfg.protocol
	if r := c.tooLong(&from.ClientID); r.code != 0 {
		return refuse(req, r.code, r.message)
	}
	if size := req.ConfigsSize(); size > c.cfg.maxBytes {
		return refuse(req, p.ConfigTooLargeCode, fmt.Sprintf("the configs take %d bytes, client.configs.max.bytes is %d", size, c.cfg.maxBytes))
	}
	push := Push{Context: from, ClientInstanceID: wire.InstanceText(req.ClientInstanceID), At: time.Now()}
	for _, e := range req.Configs() {
		if err := check(e, push.Configs); err != nil {
			return refuse(req, kerr.InvalidConfig.Code, err.Error())
		}
		push.Configs = append(push.Configs, Config{e, parse(e)})
	}
	if c.cfg.policy != nil {
		if err := c.cfg.policy.Process(c.ctx, push); err != nil {
			r := refusalOf(err, kerr.InvalidConfig.Code)
			return refuse(req, r.code, r.message)
		}
	}
	c.record.update(func() { c.record.pushes = append(c.record.pushes, push) })
	return req.ResponseKind()
}

// check returns what is wrong with an entry behind others. It names the key and no value.
func check(e sensitive.Entry, others []Config) error {
	if e.Key == "" {
		return errors.New("a config has no key")
	}
	key := strconv.QuoteToASCII(e.Key)
	if slices.ContainsFunc(others, func(o Config) bool { return o.Key == e.Key }) {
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

// parse returns a valid value as Go has it.
func parse(e sensitive.Entry) any {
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
