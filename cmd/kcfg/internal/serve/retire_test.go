package serve

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestPagesOfferOnlyTheRemovalsThatCheckOffers(t *testing.T) {
	svc := dynconfig.User("svc")
	byHand := newOverride(svc.Client("fixed"), "acks", "all")
	inFile, restored := byHand, byHand
	inFile.FileSetting, byHand.FileSetting = &byHand.Setting, new(dynconfig.Setting)
	replacedRun := func(acks string) admin.Reports {
		r := newReport("0", "fixed", pushconfig.Producer, map[string]string{"acks": acks, "enable.idempotence": "false"})
		r.Closed, r.Since, r.At = true, time.Now().Add(-72*time.Hour), time.Now().Add(-24*time.Hour)
		return admin.Reports{Closed: []admin.ClientReport{r}, ClosedSince: time.Now().Add(-time.Hour)}
	}
	trial := dynconfig.Override{Entity: svc.Client("weak"), Key: "acks"}
	trial.Trial = &dynconfig.Trial{Value: new("all"), Until: time.Now().Add(time.Hour)}
	const command, entry = "--client-id fixed --delete acks", "delete its entry"
	const both = "(?s)" + command + ".*" + entry
	for name, tt := range map[string]struct {
		stored  []dynconfig.Override
		reports admin.Reports
		readErr error
		want    string
	}{
		"the code has the value":  {stored: []dynconfig.Override{byHand}, want: command},
		"a file's override":       {stored: []dynconfig.Override{inFile}, want: entry},
		"a restored override":     {stored: []dynconfig.Override{restored}, want: both},
		"an earlier run needs it": {stored: []dynconfig.Override{byHand}, reports: replacedRun("1")},
		"an earlier run has it":   {stored: []dynconfig.Override{byHand}, reports: replacedRun("all"), want: command},
		"missing reports":         {stored: []dynconfig.Override{byHand}, readErr: io.EOF},
		"an unread past":          {stored: []dynconfig.Override{byHand}, reports: admin.Reports{PastErr: io.EOF}},
		"a truncated past":        {stored: []dynconfig.Override{inFile}, reports: admin.Reports{Truncated: true}},
		"no known client":         {stored: []dynconfig.Override{newOverride(svc.Client("monthly"), "acks", "all")}},
		"beneath a trial":         {stored: []dynconfig.Override{newOverride(svc, "acks", "all"), trial}, want: "End the trial"},
	} {
		reader, reports := newSmallReader(t), tt.reports
		reports.Clients = []admin.ClientReport{
			newReport("1", "fixed", pushconfig.Producer, nil),
			newReport("2", "weak", pushconfig.Producer, map[string]string{"acks": "1", "enable.idempotence": "false"}),
		}
		reader.teams[0].update(reports, admin.Overrides{Header: dynconfig.Header{Version: 1}, All: tt.stored}, tt.readErr, reader.rules, time.Now())
		reader.rebuildModel(t.Context())
		page := get(t, newHandler(reader), "/overrides").Body.String()
		assert.Regexp(t, tt.want, page, name)
		assert.Equal(t, tt.want == command || tt.want == both, strings.Contains(page, "Remove the override"), name)
		assert.Equal(t, tt.want == entry || tt.want == both, strings.Contains(page, entry), name)
	}
}
