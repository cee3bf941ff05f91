package snapshot

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// fileWith returns a file with one client for each word "acks@release!override". The release and the override
// are optional, and an acks value of "none" omits the key.
func fileWith(clients string) *File {
	f := &File{Clients: []Client{}}
	for i, word := range strings.Fields(clients) {
		word, override, _ := strings.Cut(word, "!")
		acks, release, _ := strings.Cut(word, "@")
		r := pushconfig.Report{Version: 1, ClientID: "orders", Kind: pushconfig.Producer, Application: "orders@" + release, Since: time.Unix(int64(i), 0).UTC()}
		entries := []sensitive.Entry{{Key: "transactional.id", Value: word, Type: sensitive.String}}
		if acks != "none" {
			entries = append(entries, sensitive.Entry{Key: "acks", Value: acks, Type: sensitive.String, IsDefault: acks == "all"})
		}
		r.Configs, _ = sensitive.Filter(entries...)
		if override != "" {
			r.Overrides = []pushconfig.Override{{Key: "acks", Own: acks, InForce: override}}
		}
		f.Clients = append(f.Clients, Client{Report: r})
	}
	return f
}

func TestSinceReportsValuesThatReplacedOthers(t *testing.T) {
	for clients, want := range map[string][]Change{
		"all@v1 > 1@v2 1@v3":   {{"acks", "all", "1", 2, "v2", ""}},
		"all@v1 > 1@v1":        {{"acks", "all", "1", 1, "", ""}},
		"all@v1 > all@v1 1@v2": {{"acks", "all", "1", 1, "v2", ""}},
		"all 1 all > all 1 1":  {{"acks", "all", "1", 2, "", ""}},
		"all 0 > all 1":        {{"acks", "0", "1", 1, "", ""}},
		"all -1 > 0 1":         {{"acks", "all", "0", 1, "", ""}, {"acks", "all", "1", 1, "", ""}},
		"1@v1 > 1@v2!all":      {{"acks", "1", "all", 1, "", "began"}},
		"1!all > 1":            {{"acks", "all", "1", 1, "", "ended"}},
		"none > 1":             {{"acks", "", "1", 1, "", ""}},
		"1 > none":             {{"acks", "1", "", 1, "", ""}},
		"none > all":           nil, "all > none": nil, "all@v1 > -1@v2": nil, "all 1 > 1 1 all": nil, "all -1 > all": nil,
	} {
		old, current, _ := strings.Cut(clients, ">")
		got := fileWith(current).Snapshot().Since(fileWith(old).Snapshot())
		if assert.Len(t, got, min(1, len(want)), clients) && want != nil {
			assert.Equal(t, want, got[0].Changes, clients)
		}
	}
}

func TestAConsumerThatStartsProducingIsNotAChange(t *testing.T) {
	snapshotOf := func(kind pushconfig.Kind) *Snapshot {
		entries := pushconfig.Defaults(kind)
		for i := range entries {
			entries[i].IsDefault = false
		}
		r := pushconfig.Report{Kind: kind}
		r.Configs, _ = sensitive.Filter(entries...)
		return (&File{Clients: []Client{{Report: r}}}).Snapshot()
	}
	before, after := snapshotOf(pushconfig.Consumer), snapshotOf(pushconfig.Consumer|pushconfig.Producer)
	assert.Empty(t, after.Since(before))
	assert.Empty(t, before.Since(after), "a restart is not a change either")
}

func TestParseAcceptsWindowsEncodingsAndExplainsErrors(t *testing.T) {
	want := fileWith("1@v1!all all")
	b, err := json.MarshalIndent(want, "", "  ")
	require.NoError(t, err)
	text := strings.ReplaceAll(string(b), "\n", "\r\n")
	for _, content := range []string{text, "\ufeff" + text, "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"} {
		got, err := parse([]byte(content))
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}
	for content, why := range map[string]string{"": "line 1", text[:8]: "line 2", "{}": "list of clients is missing", "[]": "list of clients is missing", `{"taken":"Friday","clients":[]}`: "taken must be a time", `{"taken":1,"clients":[]}`: "taken must be a time", `{"clients":[{}]}`: "number 1"} {
		_, err := parse([]byte(content))
		assert.ErrorContains(t, err, why)
	}
}

func TestDailySnapshotsSurviveARestart(t *testing.T) {
	d := &DailyStore{Dir: filepath.Join(t.TempDir(), "new")}
	cluster := "ours"
	save := func(day, hour int) error {
		f := fileWith("all")
		f.Clients[0].Cluster = cluster
		f.Taken = time.Date(2025, 12, day, hour, 0, 0, 0, time.UTC)
		return d.Save(f.Snapshot(), func() *File { return f })
	}
	require.Error(t, save(1, 0))
	require.NoError(t, Prepare(d.Dir))
	require.NoError(t, save(1, 1))
	require.FileExists(t, filepath.Join(d.Dir, "clients-2025-12-01.json"), "a failed write is retried")
	require.NoError(t, os.WriteFile(filepath.Join(d.Dir, "2020-01-01.json"), nil, 0o600))
	for day := 2; day <= 20; day++ {
		require.NoError(t, save(day, 0))
		require.NoError(t, save(day, 9))
	}
	files, _ := os.ReadDir(d.Dir)
	assert.Len(t, files, MaxDays+1, "an unrelated file is kept")

	require.NoError(t, os.Truncate(filepath.Join(d.Dir, "clients-2025-12-07.json"), 10))
	want := d.All[1:]
	for range 2 {
		d = &DailyStore{Dir: d.Dir}
		require.ErrorContains(t, d.Load(), "clients-2025-12-07.json")
		require.NoError(t, save(20, 10))
		assert.Equal(t, want, d.All)
	}

	cluster = "other"
	for range 2 {
		require.ErrorContains(t, save(21, 0), "another cluster")
	}
	assert.Len(t, d.All, 1)
	assert.NoFileExists(t, filepath.Join(d.Dir, "clients-2025-12-21.json"))
}

func TestTheTimesOfAFileAreReadAsUTC(t *testing.T) {
	const at = `"2030-01-02T04:04:05+01:00"`
	want := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, taken := range []string{"", `"taken":` + at + ","} {
		f, err := parse([]byte("{" + taken + `"clients":[{"version":1,"since":` + at + `,"reported":` + at + "}]}"))
		require.NoError(t, err)
		assert.Equal(t, []time.Time{want, want, want}, []time.Time{f.Taken, f.Clients[0].Since, f.Clients[0].At})
	}
}

func TestTheAcksOfAConsumerAreComparedOnlyWithThoseOfConsumers(t *testing.T) {
	snapshotOf := func(client string, kind pushconfig.Kind) *Snapshot {
		f := fileWith(client)
		f.Clients[0].Kind = kind
		return f.Snapshot()
	}
	waiting, producing := snapshotOf("1", pushconfig.Consumer), snapshotOf("1!all", pushconfig.Consumer|pushconfig.Producer)
	assert.Empty(t, producing.Since(waiting))
	assert.Empty(t, waiting.Since(producing), "a restart ends no override")
	weakened := waiting.Since(snapshotOf("none", pushconfig.Consumer))
	if assert.Len(t, weakened, 1) {
		assert.Equal(t, []Change{{Key: "acks", To: "1", Clients: 1}}, weakened[0].Changes)
	}
}
