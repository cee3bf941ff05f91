//go:build !go1.27 || !goexperiment.jsonv2

package pushconfig

import "encoding/json"

func unmarshal(b []byte, v any) error { return json.Unmarshal(b, v) }
