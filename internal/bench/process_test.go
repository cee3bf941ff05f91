package bench

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

var baseline = flag.String("baseline", "", "an earlier build of testdata/kcfg, which BenchmarkNewProcess also measures")

// BenchmarkNewProcess measures a whole process up to its first acknowledged record. Unlike BenchmarkClient, it includes
// what a process does only once, such as the initialization of packages and the self-test. Its output has the same form,
// for the elapsed time and for the CPU time.
func BenchmarkNewProcess(b *testing.B) {
	bin := b.TempDir()
	out, err := exec.CommandContext(b.Context(), "go", "build", "-o", bin, "./testdata/bare", "./testdata/kcfg").CombinedOutput()
	require.NoError(b, err, "%s", out)
	kafka, adm := newCluster(b, admin.Setup{}, new(net.Dialer).DialContext)
	_, err = adm.AlterOverrides(b.Context(), admin.Change{}, admin.Alteration{
		Entity: dynconfig.User("ANONYMOUS").Client("overridden"), Set: map[string]string{dynconfig.Acks: "all"},
	})
	require.NoError(b, err)

	type variant struct{ name, program, disabled string }
	variants := []variant{
		{"bare kgo", filepath.Join(bin, "bare"), ""},
		{"bare kgo again", filepath.Join(bin, "bare"), ""},
		{"KCFG_DISABLED", filepath.Join(bin, "kcfg"), "true"},
		{"client.New", filepath.Join(bin, "kcfg"), ""},
	}
	if *baseline != "" {
		variants = append(variants, variant{"baseline, disabled", *baseline, "true"}, variant{"baseline", *baseline, ""})
	}
	for _, job := range []struct{ name, clientID, acks string }{
		{"idempotent", "app", "all"},
		{"acks=1", "app", "1"},
		{"acks=1 raised to all", "overridden", "1"},
	} {
		b.Run(job.name, func(b *testing.B) {
			elapsed, cpu := make([][]float64, len(variants)), make([][]float64, len(variants))
			for round := 0; b.Loop(); round++ {
				for i := range variants {
					i = (i + round) % len(variants) // each variant is first in turn
					cmd := exec.CommandContext(b.Context(), variants[i].program, kafka.ListenAddrs()[0], job.clientID, job.acks)
					cmd.Env = append(os.Environ(), "KCFG_DISABLED="+variants[i].disabled)
					start := time.Now()
					out, err := cmd.CombinedOutput()
					elapsed[i] = append(elapsed[i], 1000*time.Since(start).Seconds())
					require.NoError(b, err, "%s", out)
					cpu[i] = append(cpu[i], 1000*(cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()).Seconds())
				}
			}
			b.ReportMetric(0, "ns/op") // hide the default metric, which is meaningless here
			fmt.Fprintf(b.Output(), "%-20s %s ms, CPU %s ms\n", variants[0].name, quartiles(elapsed[0]), quartiles(cpu[0]))
			for i := 1; i < len(variants); i++ {
				fmt.Fprintf(b.Output(), "%-20s %s, CPU %s\n", variants[i].name, quartiles(divide(elapsed[i], elapsed[0])), quartiles(divide(cpu[i], cpu[0])))
			}
		})
	}
}

// divide returns the ratio of x to y in each round.
func divide(x, y []float64) (ratios []float64) {
	for i := range x {
		ratios = append(ratios, x[i]/y[i])
	}
	return ratios
}
