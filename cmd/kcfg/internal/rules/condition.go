package rules

import "github.com/expr-lang/expr/vm"

// truth is the value of a condition. It is unknown if a key decides that the client does not
// tell: "and" is the smaller of its sides, "or" the larger, and "not" the negative.
type truth int8

const (
	no truth = iota - 1
	unknown
	yes
)

// memory bounds what a comparison allocates, in letters and items of lists.
const memory = 10_000

// condition is an expression, taken apart at its and, or and not.
type condition struct {
	operator string // and, or, not, told; none for a comparison
	sides    []*condition
	names    []string    // all keys and attributes in it
	program  *vm.Program // of a comparison
}

func join(operator string, sides ...*condition) *condition {
	c := &condition{operator: operator, sides: sides}
	for _, side := range sides {
		c.names = append(c.names, side.names...)
	}
	return c
}

// of returns the value for a client. machine saves memory between calls.
func (c *condition) of(client *Client, machine *vm.VM) truth {
	switch c.operator {
	case "not":
		return -c.sides[0].of(client, machine)
	case "and":
		if left := c.sides[0].of(client, machine); left != no {
			return min(left, c.sides[1].of(client, machine))
		}
		return no
	case "or":
		if left := c.sides[0].of(client, machine); left != yes {
			return max(left, c.sides[1].of(client, machine))
		}
		return yes
	}
	for _, name := range c.names {
		if _, told := client.values[name]; !told && c.operator == "told" && !client.partial {
			return no
		} else if !told {
			return unknown
		}
	}
	if c.operator == "told" {
		return yes
	}
	switch result, err := machine.Run(c.program, client.values); {
	case err != nil: // such as int("many")
		return unknown
	case result == true:
		return yes
	}
	return no
}
