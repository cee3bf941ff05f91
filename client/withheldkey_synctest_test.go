//go:build synctests

package client_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/sensitive"
)

// unreportedKeys is a logger that keeps the keys of the configurations that are not reported.
type unreportedKeys struct {
	mu   sync.Mutex
	keys []any
}

func (*unreportedKeys) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (l *unreportedKeys) Log(_ kgo.LogLevel, msg string, keyvals ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.HasSuffix(msg, "is not reported") {
		l.keys = append(l.keys, keyvals[1])
	}
}

func TestTheLogCutsEachWithheldKeyAndNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := []client.Option{client.PushOnlyKeys()}
		for _, key := range []string{"mq:amqp://ann:hunter2@mq", "api.token\thunter2", "Mail:Password", "Mail:Token", "Mail:Port"} {
			opts = append(opts, client.ExtraConfig(key, "25", sensitive.String))
		}
		var log unreportedKeys
		cl, err := client.New(testcluster.New(t).Setup(admin.Setup{}).Opts(kgo.WithLogger(&log)), opts...)
		require.NoError(t, err)
		for range 2 {
			require.NoError(t, cl.Refresh(t.Context()))
		}
		assert.NotContains(t, fmt.Sprintf("%+v", cl.Status()), "hunter2")
		cl.Close()
		assert.ElementsMatch(t, []string{"mq...", `"api.token"...`, "Mail...", "Mail...", "Mail:Port"}, log.keys)
	})
}

func TestErrorsCutOnlyWithheldKeys(t *testing.T) {
	for key, want := range map[string]string{
		"ssl.key.password=hunter2": `"ssl.key.password"...`,
		"mq:amqp://ann:hunter2@mq": `"mq"...`,
		"api.keys:hunter2":         `"api.keys"...`,
		"Mail:Port":                `"Mail:Port"`,
	} {
		for _, opt := range []client.Option{
			client.PushKeys(key), client.PushOnlyKeys(key), client.AcceptOverrides(key),
		} {
			_, err := client.NewPlugin(nil, opt)
			require.ErrorContains(t, err, want)
			assert.NotContains(t, err.Error(), "hunter2")
		}
		_, err := dynconfig.Parse(key, "1")
		assert.ErrorContains(t, err, want)
	}
}
