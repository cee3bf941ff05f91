package plan

import (
	"cmp"
	"strconv"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// usableValues returns the values that a client can use instead of a refused one, the nearest first.
func usableValues(c *pushconfig.Report, o pushconfig.Override, now time.Time) (values []string) {
	for _, value := range nearestValues(c, o) {
		try := dynconfig.Override{Entity: dynconfig.User(c.User), Key: o.Key, Setting: dynconfig.Setting{Standing: &value}}
		got := dynconfig.Decide(c, []dynconfig.Override{try}, now).States
		if value != o.Own && got[0].State == pushconfig.Applied {
			values = append(values, value)
		}
	}
	return values
}

// nearestValues returns values to try instead of a refused one, the nearest first.
func nearestValues(c *pushconfig.Report, o pushconfig.Override) []string {
	text := func(n int64) string { return strconv.FormatInt(n, 10) }
	wanted, _ := strconv.ParseInt(o.Value, 10, 64)
	limits := c.Limits
	switch o.Key {
	case dynconfig.Acks:
		return []string{"1", "all"}
	case dynconfig.SessionTimeout:
		heartbeat, _ := c.Config(dynconfig.HeartbeatInterval)
		least, _ := strconv.ParseInt(heartbeat, 10, 64)
		longest := cmp.Or(limits.MaxSessionTimeoutMillis, wanted)
		return []string{text(min(max(wanted, 3*least, limits.MinSessionTimeoutMillis), longest))}
	case dynconfig.HeartbeatInterval:
		session, _ := c.Config(dynconfig.SessionTimeout)
		longest, _ := strconv.ParseInt(session, 10, 64)
		return []string{text(max(100, min(wanted, longest/3)))}
	case dynconfig.FetchMaxWait:
		return []string{text(max(10, min(wanted, limits.MaxFetchWaitMillis)))}
	}
	return nil
}
