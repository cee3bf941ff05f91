//go:build go1.27 && goexperiment.jsonv2

package pushconfig

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
)

// unmarshal accepts the same input as json.Unmarshal, but does not validate it in a separate pass, which is a third of
// the cost. After an error, v may therefore be partly filled.
func unmarshal(b []byte, v any) error {
	return jsonv2.Unmarshal(b, v, json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))
}
