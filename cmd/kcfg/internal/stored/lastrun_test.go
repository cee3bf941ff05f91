package stored

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestStoredReportsKeepTheirProcessStart(t *testing.T) {
	start := time.Date(2027, time.January, 4, 9, 0, 59, 250e6, time.UTC)
	assert.Equal(t, start, readReports(t, "reports-lastrun")[0].ProcessStart)
	assert.Equal(t, start, readSnapshot(t, "clients-lastrun.json").Clients[0].ProcessStart)
}
