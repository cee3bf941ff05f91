//go:build synctests

package cli

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const untestedCodec = "no broker has accepted a zstd batch from the live clients since they started"

// sensor is a producer with snappy in its code that accepts overrides of its codec.
type sensor struct {
	*client.Client
	fx *fixture
}

func (fx *fixture) newSensor() sensor {
	cl, err := client.New(slices.Concat(fx.clientOpts, []kgo.Opt{kgo.ClientID("sensor")}), client.AcceptOverrides(dynconfig.CompressionType))
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	require.NoError(fx, cl.Refresh(fx.Context()))
	return sensor{cl, fx}
}

// send polls, produces one record, and waits for an early report. No codec shrinks a batch with a value of one byte.
func (s sensor) send(size int) error {
	require.NoError(s.fx, s.Refresh(s.fx.Context()))
	time.Sleep(5 * time.Second)
	defer time.Sleep(5 * time.Second)
	return s.ProduceSync(s.fx.Context(), &kgo.Record{Topic: "orders", Value: bytes.Repeat([]byte("x"), size)}).FirstErr()
}

func carriesZstd(r kmsg.Request) bool {
	const codecOffset, codecMask = 22, 7
	return kgo.CompressionCodecType(r.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records[codecOffset]&codecMask) == kgo.CodecZstd
}

func TestConfirmRefusesACodecUntilABrokerHasReadIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		assertUntested := func() {
			fx.Helper()
			for _, line := range []string{"confirm --client-id sensor", "alter --client-id sensor --set compression.type=zstd"} {
				r := fx.runLine(line + " --yes")
				assert.Equal(fx, exitFailed, r.code, line)
				assert.Contains(fx, r.out, untestedCodec, line)
			}
		}
		fx.mustRun("setup")
		s := fx.newSensor()
		fx.mustRun(splitArgs("alter --client-id sensor --set compression.type=zstd --for 3h --yes")...)
		require.NoError(fx, s.send(1))
		fx.outliveTrials()
		assertUntested()
		fx.mustRun(splitArgs("confirm --client-id sensor --yes --dry-run --force untested-trial")...)
		fx.mustRun(splitArgs("alter --client-id sensor --set compression.type=zstd --for 4h --yes")...)

		// Only the report has the reason.
		assert.Contains(fx, fx.mustRun("show", "sensor"), control.UntestedReason)
		for _, line := range []string{"status --watch", "status -o json"} {
			assert.NotContains(fx, fx.mustRun(splitArgs(line)...), control.UntestedReason)
		}
		state, _ := s.Status().Override(dynconfig.CompressionType)
		assert.Equal(fx, pushconfig.Applied, state.State)
		assert.Empty(fx, state.Reason)

		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.MessageTooLarge, Count: 1, When: carriesZstd})
		require.ErrorIs(fx, s.send(5000), kerr.MessageTooLarge)
		time.Sleep(15 * time.Minute) // the failure expires, and the frequent polls end
		fx.mustRun("status")
		assertUntested()

		require.NoError(fx, s.send(5000))
		fx.mustRun(splitArgs("confirm --client-id sensor --yes --dry-run")...)

		s.Close()
		require.NoError(fx, fx.newSensor().send(1))
		assertUntested() // the new process does not know what the previous one sent
	})
}

func TestOnlyClientsWhoseCodecATrialChangesCanTestIt(t *testing.T) {
	type edit func(*pushconfig.Report, *pushconfig.Override)
	var (
		untested edit = func(_ *pushconfig.Report, o *pushconfig.Override) { o.Reason = control.UntestedReason }
		// Clients with acks=0 send the same report.
		tested     edit = func(*pushconfig.Report, *pushconfig.Override) {}
		configured edit = func(r *pushconfig.Report, o *pushconfig.Override) {
			r.Configs, o.Own = configs("compression.type=zstd"), "zstd"
		}
		idle       edit = func(_ *pushconfig.Report, o *pushconfig.Override) { o.State, o.InForce = pushconfig.Pending, o.Own }
		oldBrokers edit = func(_ *pushconfig.Report, o *pushconfig.Override) {
			o.State, o.InForce = pushconfig.NotApplicable, o.Own
		}
		notPolled edit = func(r *pushconfig.Report, _ *pushconfig.Override) { r.Overrides = nil }
		silent    edit = func(r *pushconfig.Report, _ *pushconfig.Override) { r.IntervalMillis = 1000 }
		withoutID edit = func(r *pushconfig.Report, _ *pushconfig.Override) { r.ClientID, r.Withheld.ClientID = "", "secret" }
		noUser    edit = func(r *pushconfig.Report, _ *pushconfig.Override) { r.User, r.Withheld.User = "", "secret" }
		fromUser  edit = func(_ *pushconfig.Report, o *pushconfig.Override) { o.Entity = "user" }
		hasGzip   edit = func(_ *pushconfig.Report, o *pushconfig.Override) { o.Value, o.InForce = "gzip", "gzip" }
	)
	const (
		zstd        = " --set compression.type=zstd"
		user        = "--user alice"
		clientTrial = user + " --client-id orders --for 1h" + zstd
		userTrial   = user + " --for 1h" + zstd
	)
	for name, tt := range map[string]struct {
		changes []string
		clients [][]edit
		warns   bool
	}{
		"one of two has tested":              {[]string{clientTrial}, [][]edit{{untested}, {tested}, {untested}}, false},
		"it is the configured codec":         {[]string{clientTrial}, [][]edit{{configured}}, false},
		"another has it in its code":         {[]string{clientTrial}, [][]edit{{configured}, {untested}}, true},
		"another returns to its code":        {[]string{user + " --set compression.type=gzip", clientTrial}, [][]edit{{configured}, {untested}}, true},
		"the only switch is idle":            {[]string{clientTrial}, [][]edit{{configured}, {idle}}, true},
		"the only switch has not polled":     {[]string{clientTrial}, [][]edit{{configured}, {notPolled}}, true},
		"the only switch is impossible":      {[]string{clientTrial}, [][]edit{{configured}, {oldBrokers}}, false},
		"the only switch is silent":          {[]string{clientTrial}, [][]edit{{configured}, {untested, silent}}, false},
		"the only test is silent":            {[]string{clientTrial}, [][]edit{{untested}, {tested, silent}}, true},
		"the user has the codec":             {[]string{user + zstd, clientTrial}, [][]edit{{untested}}, false},
		"the user only tries the codec":      {[]string{userTrial, clientTrial}, [][]edit{{untested}}, true},
		"a client withholds its ID":          {[]string{clientTrial}, [][]edit{{untested, withoutID}}, true},
		"a client withholds its user":        {[]string{clientTrial}, [][]edit{{untested, noUser}}, true},
		"a client without an ID has tested":  {[]string{clientTrial}, [][]edit{{untested}, {tested, withoutID}}, false},
		"the trial is for the user":          {[]string{userTrial}, [][]edit{{untested, fromUser}}, true},
		"a withheld ID has its own override": {[]string{userTrial}, [][]edit{{configured, fromUser}, {hasGzip, withoutID}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup")
				for _, change := range tt.changes {
					require.Equal(fx, exitOK, fx.runLine("alter -y --force unknown-target "+change).code)
				}
				for i, edits := range tt.clients {
					fx.produceReports(newReport(strings.Repeat("a", i+1), func(r *pushconfig.Report) {
						r.Kind, r.Group = pushconfig.Producer, ""
						r.Accepts, r.Configs = []string{dynconfig.CompressionType}, configs("compression.type=snappy")
						r.Overrides = []pushconfig.Override{
							{Key: dynconfig.CompressionType, Entity: "client-id", Value: "zstd", State: pushconfig.Applied, InForce: "zstd", Own: "snappy"},
						}
						for _, edit := range edits {
							edit(r, &r.Overrides[0])
						}
					}))
				}
				time.Sleep(3 * time.Second) // long enough to be silent with an interval of one second, but not to expire

				r := fx.runLine("confirm --dry-run")
				require.Contains(fx, r.out, "The trial of compression.type", r.err)
				assert.Equal(fx, tt.warns, strings.Contains(r.out, untestedCodec), r.out)
			})
		})
	}
}
