package serve

import (
	"fmt"
	"html/template"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// What clients claim can be of any length. Names of more than 249 characters are none (KIP-1233).
const (
	maxName  = 249
	maxValue = 120 // of what a table shows
	maxQuery = 2000
)

var functions = template.FuncMap{
	"show":  func(s string) string { return output.Quote(cut(s, maxValue)) },
	"text":  func(s string) string { return strings.ReplaceAll(output.Text(cut(s, maxQuery)), "\n", " ") },
	"n":     number,
	"many":  many,
	"ago":   func(t time.Time) string { return ago(time.Since(t)) },
	"utc":   func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") },
	"day":   func(t time.Time) string { return t.UTC().Format("Mon 2 Jan") },
	"shell": output.Shell,
	"first": first,
	"human": human,
	"share": share,
	"is":    is,
	"rule":  func(name string) string { return strconv.Quote(name) + " in violations" },
	"rest":  func(all, shown int) int { return max(0, all-shown) },
}

// first returns the beginning of any slice.
func first(most int, slice any) []any {
	v := reflect.ValueOf(slice)
	out := make([]any, min(most, v.Len()))
	for i := range out {
		out[i] = v.Index(i).Interface()
	}
	return out
}

// cut returns the beginning of a text, with dots where something is missing.
func cut(s string, most int) string {
	if len(s) <= most {
		return s
	}
	for most > 0 && !utf8.RuneStart(s[most]) {
		most--
	}
	return s[:most] + "..."
}

// number writes an integer with commas.
func number(n any) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// many returns a number of things, such as 1 client or 2,000 clients.
func many(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return number(n) + " " + thing
}

func ago(d time.Duration) string {
	switch {
	case d < 0:
		return "in the future"
	case d < time.Minute:
		return "just now"
	case d < time.Hour:
		return fmt.Sprintf("%d min ago", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h ago", int(d.Hours()))
	case d > 100*365*24*time.Hour:
		return "unknown"
	}
	return fmt.Sprintf("%d days ago", int(d.Hours()/24))
}

// human returns what a number means, "" if that is plain.
func human(key, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err != nil || n < 1000:
		return ""
	case n == 1<<31-1 || n == 1<<63-1:
		return "no limit"
	case strings.HasSuffix(key, ".ms"):
		s := (time.Duration(n) * time.Millisecond).String()
		for _, zero := range []string{"m0s", "h0m"} {
			if strings.HasSuffix(s, zero) {
				s = s[:len(s)-2]
			}
		}
		return s
	case strings.Contains(key, "bytes") || strings.HasSuffix(key, ".size") || key == "buffer.memory":
		unit, size := "KiB", float64(n)/(1<<10)
		if n >= 1<<20 {
			unit, size = "MiB", size/(1<<10)
		}
		return strings.TrimSuffix(strconv.FormatFloat(size, 'f', 1, 64), ".0") + " " + unit
	}
	return ""
}

// share returns a percentage for the width of a bar.
func share(n, of int) string {
	return strconv.FormatFloat(100*float64(n)/float64(max(1, of)), 'f', 1, 64)
}

// is returns the search for the clients that have a value, in the expressions of package rules.
func is(key, value string) string {
	switch pushconfig.TypeOf(key) {
	case sensitive.Boolean:
		if value == "true" {
			return key
		}
		return "not " + key
	case sensitive.Int, sensitive.Short, sensitive.Long, sensitive.Double:
		return key + " == " + value
	case sensitive.List:
		items := strings.Split(value, ",")
		for i, item := range items {
			items[i] = strconv.Quote(item) + " in " + key
		}
		return strings.Join(items, " and ")
	case sensitive.Unknown:
		if key != "owner" && key != "user" && key != "group.id" {
			return "config(" + strconv.Quote(key) + ") == " + strconv.Quote(value)
		}
	}
	return key + " == " + strconv.Quote(value)
}
