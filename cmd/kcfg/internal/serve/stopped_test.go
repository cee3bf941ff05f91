package serve

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const jobViolation = `kcfg_error_violations{application="job",owner="svc",rule="durable-writes"} 1`

// jobReader feeds reads to a reader, at times after the last report of a job with acks=1.
type jobReader struct {
	*clusterReader
	t      *testing.T
	job    admin.ClientReport
	stored []dynconfig.Override
	err    error
}

func newJobReader(t *testing.T) *jobReader {
	t.Helper()
	job := newReport("1", "job", pushconfig.Producer, map[string]string{"acks": "1", "enable.idempotence": "false"})
	job.Closed = true
	return &jobReader{clusterReader: &clusterReader{rules: builtInRules(t), teams: []*team{{}}, logProblem: func(string) {}}, t: t, job: job}
}

func (j *jobReader) read(after time.Duration, reports admin.Reports) {
	now := j.job.At.Add(after)
	j.teams[0].readStart, reports.ClosedSince = now, now.Add(-20*time.Minute)
	j.teams[0].update(reports, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: j.stored}, j.err, j.rules, now)
	j.rebuildModel(j.t.Context())
}

func (j *jobReader) body(path string) string {
	return get(j.t, newHandler(j.clusterReader), path).Body.String()
}

func TestAJobIsShownForEightDaysWithTheCommandThatOverridesIt(t *testing.T) {
	j := newJobReader(t)
	const command = "kcfg alter --user svc --client-id job --set acks=all"
	j.read(time.Minute, admin.Reports{Closed: []admin.ClientReport{j.job}})
	assert.Contains(t, j.body("/application?id=job"), command+"<")

	j.read(8*24*time.Hour-time.Minute, admin.Reports{})
	assert.Contains(t, j.body("/application?id=job"), command+" --force unknown-target<")
	for _, path := range []string{"/", "/applications", "/applications?q=job"} {
		assert.Contains(t, j.body(path), "stopped, last run", path)
	}
	for _, want := range []string{jobViolation, "kcfg_applications 0", "kcfg_stopped_applications 1", `kcfg_clients{state="reporting"} 0`} {
		assert.Contains(t, j.body("/metrics"), want)
	}
	assert.Contains(t, j.body("/api/applications"), `"lastRun"`)
	assert.NotContains(t, j.body("/api/clients"), "job")
	assert.Empty(t, j.latest.Load().snapshotFile().Clients)

	j.stored = []dynconfig.Override{newOverride(dynconfig.User("svc"), "acks", "all")}
	j.read(8*24*time.Hour-time.Second, admin.Reports{})
	assert.NotContains(t, j.body("/metrics"), jobViolation)
	assert.Contains(t, j.body("/held-up"), "stopped, last run")
	assert.NotContains(t, j.body("/overrides"), "no matching clients")

	j.read(8*24*time.Hour, admin.Reports{})
	assert.Empty(t, j.latest.Load().Applications)
}

func TestWhichStoppedApplicationsAreRemembered(t *testing.T) {
	type reports = []admin.ClientReport
	for name, tc := range map[string]struct {
		reads        func(*jobReader)
		isRemembered bool
	}{
		"killed": {func(j *jobReader) {
			j.job.Closed = false
			j.read(0, admin.Reports{Clients: reports{j.job}})
		}, true},
		"killed during an outage": {func(j *jobReader) {
			j.job.Closed = false
			j.read(0, admin.Reports{Clients: reports{j.job}})
			j.err = assert.AnError
			j.read(time.Hour, admin.Reports{})
			j.err = nil
		}, true},
		"failing": {func(j *jobReader) {
			j.stored = []dynconfig.Override{newOverride(dynconfig.User("svc"), "acks", "all")}
			j.job.Overrides = []pushconfig.Override{{Key: "acks", Entity: "user", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1", Problem: "NOT_ENOUGH_REPLICAS"}}
			j.read(0, admin.Reports{Clients: reports{j.job}})
			assert.Len(t, j.latest.Load().Failing, 1)
		}, true},
		"deregistered": {func(j *jobReader) {
			j.job.Closed = false
			j.read(0, admin.Reports{Clients: reports{j.job}})
			j.read(time.Minute, admin.Reports{})
		}, false},
		"a retired service": {func(j *jobReader) {
			j.job.Since = j.job.At.Add(-24 * time.Hour)
			young := j.job
			young.Instance, young.Kind, young.At, young.Since = "2", pushconfig.Admin, j.job.At.Add(-time.Second), j.job.At.Add(-time.Minute)
			j.read(0, admin.Reports{Closed: reports{j.job, young}})
			assert.Equal(t, 1, j.latest.Load().Stopped, "as long as commands know it")
		}, false},
		"replaced by a deployment": {func(j *jobReader) {
			j.read(0, admin.Reports{Closed: reports{j.job}})
			j.read(time.Minute, admin.Reports{Clients: reports{newReport("2", "job", pushconfig.Producer, nil)}})
			j.read(2*time.Minute, admin.Reports{})
		}, false},
	} {
		j := newJobReader(t)
		tc.reads(j)
		j.read(24*time.Hour, admin.Reports{})
		m := j.latest.Load()
		assert.Equal(t, tc.isRemembered, m.Stopped == 1, name)
		assert.Zero(t, m.Silent+m.ClientCount+len(m.Failing), name)
		assert.NotContains(t, j.body("/api/applications"), "failing", name)
	}
}

func TestAProgramWithRandomClientIDsDoesNotPushOutOtherJobs(t *testing.T) {
	j := newJobReader(t)
	all := []admin.ClientReport{j.job}
	for i := range 5 {
		r := j.job
		r.Instance, r.Application, r.At = fmt.Sprint("random-", i), "other", r.At.Add(time.Duration(i+1)*time.Hour)
		all = append(all, r)
	}
	var kept []string
	for _, r := range withinLimit(all, 3) {
		kept = append(kept, r.Instance)
	}
	assert.Equal(t, []string{"1", "random-3", "random-4"}, kept)
}

func TestTheCommandForAJobNamesOnlyWhatItsNextRunHas(t *testing.T) {
	for want, edit := range map[string]func(*admin.ClientReport){
		`"command":"kcfg alter --user svc --set acks=all","forUser":true`:      func(r *admin.ClientReport) { r.ClientID = "job-" + r.Host },
		`"command":"kcfg alter --user svc --client-id 'a b' --set KEY=VALUE"}`: func(r *admin.ClientReport) { r.ClientID, r.Configs = "a b", nil },
		"": func(r *admin.ClientReport) { r.Accepts = nil },
	} {
		j := newJobReader(t)
		edit(&j.job)
		j.read(0, admin.Reports{Closed: []admin.ClientReport{j.job}})
		got := j.body("/api/application?instance=1")
		if want == "" {
			assert.NotContains(t, got, "kcfg alter")
		} else {
			assert.Contains(t, got, want)
		}
	}
}

func TestPagesOfferToRemoveAnOverrideOnlyOnceTheJobIsFixed(t *testing.T) {
	j := newJobReader(t)
	j.stored = []dynconfig.Override{newOverride(dynconfig.User("svc").Client("job"), "acks", "all")}
	j.read(time.Minute, admin.Reports{Closed: []admin.ClientReport{j.job}})
	assert.Contains(t, j.body("/"), "still needs a fix")
	assert.NotContains(t, j.body("/")+j.body("/overrides"), "--delete acks")

	fixed := newReport("2", "job", pushconfig.Producer, map[string]string{"acks": "all", "enable.idempotence": "false"})
	fixed.Closed, fixed.At = true, j.job.At.Add(time.Hour)
	j.read(time.Hour, admin.Reports{Closed: []admin.ClientReport{fixed}})
	assert.Contains(t, j.body("/"), "--delete acks")
}
