package rules

import (
	"maps"
	"slices"
)

// maxDifferences is enough for the names and override states in which the clients of one library differ.
const maxDifferences = 12

type namedValue struct {
	name  string
	value any
}

// ShareValues saves memory if an evaluated client resembles another, which may be nil. The client then keeps
// only the values that differ. Call it once, before the client is used concurrently.
func (c *Client) ShareValues(similar *Client) {
	if similar == nil || len(c.values) != len(similar.values) {
		return
	}
	differences := make([]namedValue, 0, maxDifferences)
	for name, value := range c.values {
		switch other, ok := similar.values[name]; {
		case ok && equalValues(value, other):
		case !ok || len(differences) == maxDifferences:
			return
		default:
			differences = append(differences, namedValue{name, value})
		}
	}
	c.values = similar.values
	c.differences = slices.Clone(differences)
}

func equalValues(x, y any) bool {
	if list, ok := x.([]string); ok {
		other, ok := y.([]string)
		return ok && slices.Equal(list, other)
	}
	return x == y
}

// value returns the value of a name, or nil if it is unknown.
func (c *Client) value(name string) any {
	for _, d := range c.differences {
		if d.name == name {
			return d.value
		}
	}
	return c.values[name]
}

// environment returns a map that has the client's values for at least the given names. It must not be modified.
func (c *Client) environment(names []string) map[string]any {
	if !slices.ContainsFunc(c.differences, func(d namedValue) bool { return slices.Contains(names, d.name) }) {
		return c.values
	}
	env := make(map[string]any, len(names))
	for _, name := range names {
		env[name] = c.value(name)
	}
	return env
}

func (c *Client) cloneValues() map[string]any {
	values := maps.Clone(c.values)
	for _, d := range c.differences {
		values[d.name] = d.value
	}
	return values
}
