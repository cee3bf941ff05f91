package rules

import (
	"errors"
	"fmt"
	"strings"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/parser/lexer"
)

// mistake is what is wrong at a place, and what would be right.
type mistake struct {
	line, column int // from 1. The column in an expression is counted over all of its lines.
	text         string
}

// compiler makes a condition of what expr has parsed.
type compiler struct{ mistakes []mistake }

func (c *compiler) fail(at file.Location, format string, args ...any) {
	c.mistakes = append(c.mistakes, mistake{1, at.From + 1, fmt.Sprintf(format, args...)})
}

const functions = `invalid function call; use told(key), config("key"), version(string) or int(string)`

// compile returns the condition of an expression, and the mistakes in it. An expression has no
// loops and a limited length, so that it takes little time.
func compile(text string) (*condition, []mistake) {
	c, config := new(compiler), conf.CreateNew()
	config.MaxNodes = 1000
	expr.DisableAllBuiltins()(config)
	expr.EnableBuiltin("int")(config)
	tree, err := parser.ParseWithConfig(text, config)
	if err == nil && brackets(text) > 8 {
		err = errors.New("brackets are nested more than 8 levels deep; simplify the expression")
	}
	if err != nil {
		c.explain(err, file.Location{}, nil)
		return new(condition), c.mistakes
	}
	if ast.Walk(&tree.Node, visitor(c.joinKeys)); len(c.mistakes) > 0 {
		return new(condition), c.mistakes
	}
	return c.condition(tree.Node), c.mistakes
}

// brackets returns how many brackets are inside of each other. expr reads a < b < c as a < b
// and b < c, so each of them can double the work.
func brackets(text string) (most int) {
	open := 0
	tokens, _ := lexer.Lex(file.NewSource(text))
	for _, t := range tokens {
		if t.Is(lexer.Bracket, "(", "[", "{") {
			open++
		} else if t.Is(lexer.Bracket) {
			open--
		}
		most = max(most, open)
	}
	return most
}

// visitor returns what to put in place of a node.
type visitor func(ast.Node) ast.Node

// Visit implements ast.Visitor.
func (v visitor) Visit(n *ast.Node) { *n = v(*n) } //nolint:gocritic // the interface has the pointer

// joinKeys makes one name of each key: expr takes linger.ms for the member ms of linger.
func (c *compiler) joinKeys(n ast.Node) ast.Node {
	name, at := "", n.Location()
	switch e := n.(type) {
	case *ast.MemberNode:
		left, isName := e.Node.(*ast.IdentifierNode)
		right, isText := e.Property.(*ast.StringNode)
		if isName && isText {
			name, at = left.Value+"."+right.Value, left.Location()
		}
	case *ast.CallNode:
		if key, ok := argument(e, "config").(*ast.StringNode); ok {
			name = nameOf(key.Value)
		} else if _, ok := argument(e, "told").(*ast.IdentifierNode); !ok && argument(e, "version") == nil {
			c.fail(at, functions)
		}
	}
	if name != "" {
		n = &ast.IdentifierNode{Value: name}
		n.SetLocation(at)
	}
	return n
}

// argument returns the argument of a function, nil if another one is called.
func argument(call *ast.CallNode, function string) ast.Node {
	if callee, ok := call.Callee.(*ast.IdentifierNode); ok && callee.Value == function && len(call.Arguments) == 1 {
		return call.Arguments[0]
	}
	return nil
}

func (c *compiler) condition(n ast.Node) *condition {
	switch e := n.(type) {
	case *ast.UnaryNode:
		if e.Operator == "not" || e.Operator == "!" {
			return join("not", c.condition(e.Node))
		}
	case *ast.BinaryNode:
		switch e.Operator {
		case "and", "&&":
			return join("and", c.condition(e.Left), c.condition(e.Right))
		case "or", "||":
			return join("or", c.condition(e.Left), c.condition(e.Right))
		}
	case *ast.CallNode:
		if key := argument(e, "told"); key != nil {
			return &condition{operator: "told", names: c.names(key)}
		}
	}
	return c.comparison(n)
}

// comparison compiles an expression that is unknown if one of its keys is.
func (c *compiler) comparison(n ast.Node) *condition {
	before, names := len(c.mistakes), c.names(n)
	if len(c.mistakes) > before {
		return new(condition)
	}
	types := make(map[string]any)
	for _, name := range names {
		types[name] = sample(name)
	}
	ast.Walk(&n, visitor(func(n ast.Node) ast.Node {
		switch e := n.(type) {
		case *ast.StringNode:
			for _, name := range names {
				e.Value = CanonicalValue(name, e.Value)
			}
		case *ast.BinaryNode:
			c.refuseOrder(e)
			name, _ := e.Left.(*ast.IdentifierNode)
			if list, ok := e.Right.(*ast.ArrayNode); ok && name != nil && e.Operator == "in" {
				return equalsOne(name, list.Nodes)
			}
		}
		return n
	}))
	// expr compiles only texts: this one is replaced.
	program, err := expr.Compile("true", expr.Patch(visitor(func(ast.Node) ast.Node { return n })), expr.Env(types), expr.AsBool(),
		expr.Function("version", version, new(func(string) float64)), expr.ConstExpr("version"))
	if err != nil {
		c.explain(err, n.Location(), names)
	}
	return &condition{names: names, program: program}
}

// noOrder are attributes whose order as texts is wrong, with what to write instead.
var noOrder = map[string]string{
	"severity":        `severity cannot be compared with < or >; use severity in ["error", "warning"]`,
	"softwareVersion": `softwareVersion is a string; compare versions as in version(softwareVersion) < version("1.22.4")`,
}

func (c *compiler) refuseOrder(e *ast.BinaryNode) {
	for _, side := range []ast.Node{e.Left, e.Right} {
		name, ok := side.(*ast.IdentifierNode)
		if ok && strings.ContainsAny(e.Operator, "<>") && noOrder[name.Value] != "" {
			c.fail(name.Location(), "%s", noOrder[name.Value])
		}
	}
}

// equalsOne returns x == a or x == b for x in [a, b]. expr checks the types only of the former.
func equalsOne(x ast.Node, list []ast.Node) ast.Node {
	var one ast.Node = &ast.BoolNode{}
	for _, item := range list {
		equal := &ast.BinaryNode{Operator: "==", Left: x, Right: item}
		equal.SetLocation(item.Location())
		one = &ast.BinaryNode{Operator: "or", Left: one, Right: equal}
	}
	return one
}

// names returns the keys and attributes in an expression.
func (c *compiler) names(n ast.Node) (names []string) {
	ast.Walk(&n, visitor(func(n ast.Node) ast.Node {
		if name, ok := n.(*ast.IdentifierNode); ok && name.Value != "version" {
			names = append(names, name.Value)
			if sample(name.Value) == nil {
				other := `put a string in quotes, or read a custom key with config("` + name.Value + `")`
				c.fail(name.Location(), "unknown key %s: %s", name.Value, suggest(name.Value, knownNames(), other))
			}
		}
		return n
	}))
	return names
}

// explain adds an error of expr in the words of this package. at is for errors without a place.
func (c *compiler) explain(err error, at file.Location, names []string) {
	text := err.Error()
	if e, ok := errors.AsType[*file.Error](err); ok {
		at, text = e.Location, e.Message
	}
	switch has := func(part string) bool { return strings.Contains(text, part) }; {
	case has("mismatched type") && len(names) > 0, has("expected bool") && len(names) > 0:
		text = ""
		for _, name := range names {
			text += ", " + name + " is " + form(sample(name))
		}
		text = text[2:]
	case has("expected bool"):
		text = `expected a boolean condition, such as client.id contains "orders"`
	case has(`Operator("=")`):
		text = "use == to compare values"
	case has("EOF"), has("unexpected end"), has("not terminated"):
		text = "unexpected end of expression; check for a missing value, quote or bracket"
	case has("unexpected token Identifier"):
		text = `expected an operator, such as "and", before this name`
	case has("unknown name"):
		text = functions
	case has("maximum allowed"):
		text = "the expression is too long; simplify it"
	}
	c.fail(at, "%s", text)
}
