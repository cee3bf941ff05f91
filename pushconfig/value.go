package pushconfig

import (
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/sensitive"
)

// CheckValue returns an error if Kafka's ConfigDef would not accept value as type t. The error does
// not contain the value.
func CheckValue(t sensitive.Type, value string) error {
	value = strings.TrimSpace(value)
	var ok bool
	switch t {
	case sensitive.Boolean:
		ok = strings.EqualFold(value, "true") || strings.EqualFold(value, "false")
	case sensitive.Short, sensitive.Int, sensitive.Long:
		bits := [...]int{sensitive.Short: 16, sensitive.Int: 32, sensitive.Long: 64}
		_, err := strconv.ParseInt(value, 10, bits[t])
		ok = err == nil
	case sensitive.Double:
		_, err := strconv.ParseFloat(value, 64)
		ok = err == nil && strings.Trim(value, "0123456789+-.eE") == "" // not inf or 0x1p2
	case sensitive.String, sensitive.List, sensitive.Class, sensitive.Password: // package sensitive withholds the last two
		ok = true
	default:
		return fmt.Errorf("kcfg: %s is not a valid configuration type", t)
	}
	if !ok {
		return fmt.Errorf("kcfg: the value is not a valid %s", t)
	}
	return nil
}

// formatValue formats a value as Kafka does. Durations are in milliseconds, and a number that does not fit
// an INT is clamped to that range. formatValue panics if the value does not have type t.
func formatValue(t sensitive.Type, value any) string {
	switch t {
	case sensitive.Boolean:
		return strconv.FormatBool(value.(bool))
	case sensitive.Int, sensitive.Long:
		n := reflect.ValueOf(value).Int()
		if d, ok := value.(time.Duration); ok {
			n = d.Milliseconds()
		}
		if t == sensitive.Int {
			n = min(max(n, math.MinInt32), math.MaxInt32)
		}
		return strconv.FormatInt(n, 10)
	default:
		return value.(string)
	}
}
