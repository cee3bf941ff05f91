package fleet

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestNamesOmitTheHostOnlyAsAWholeWord(t *testing.T) {
	for id, want := range map[string]string{
		"payments-app-1":          "payments",
		"payments-webapp-1":       "payments-webapp-1",
		"payments-app-12":         "payments-app-12",
		"payments-app-1-webapp-1": "payments-webapp",
	} {
		assert.Equal(t, want, NameOf(&pushconfig.Report{ClientID: id, Host: "app-1"}).key.Name, id)
	}
}
