// Package utc converts the times that records and files contain, so that all JSON and YAML shows UTC.
package utc

import "time"

// Of returns t in UTC. An offset can move a time out of the years 0 to 9999, which JSON cannot encode. Of
// then returns the nearest second within those years.
func Of(t time.Time) time.Time {
	switch t = t.UTC(); {
	case t.Year() < 0:
		return time.Date(0, time.January, 1, 0, 0, 0, 0, time.UTC)
	case t.Year() > 9999:
		return time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
	}
	return t
}
