// Package formula reads and evaluates the language of Cinder's filter_function and goodness_function.
// A formula has the value that Cinder gives it, also where that surprises: [Formula.Doubts] says where.
package formula

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// The bounds of a formula.
const (
	MaxLength = 2048 // in bytes
	MaxDepth  = 32   // of parentheses, calls, signs and powers within each other
)

// Error is a mistake at a place in a formula.
type Error struct {
	At      int // counts characters from 1
	Message string
}

// Error implements error.
func (e *Error) Error() string { return fmt.Sprintf("character %d: %s", e.At, e.Message) }

// Formula is a parsed function. It is safe for concurrent use.
type Formula struct {
	// Mistakes are the parts that fail whenever they are evaluated, such as an unknown function.
	Mistakes []error

	// Doubts are the parts that Cinder evaluates otherwise than they read.
	Doubts []error

	text string
	root *node
}

type kind uint8

const (
	constant kind = iota
	variable
	call
	power
	sign
	arithmetic
	negation
	comparison
	choice
	both
	either
	list
)

// node is an operand, or a row of operands with an operator between each two.
type node struct {
	kind      kind
	at        int    // offset in the text
	text      string // of an operand, a function or a sign
	operands  []*node
	operators []string
}

var (
	word   = regexp.MustCompile(`^[a-zA-Z_.]+`)
	number = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?`)
	dotted = regexp.MustCompile(`^[a-zA-Z_]+\.[a-zA-Z_]+$`)

	// An open text lacks the closing quote. Within it, a quote is doubled or follows a backslash.
	openText = regexp.MustCompile(`^("(\\x[[:xdigit:]]|\\[^x]|""|[^"\\\r\n])*|'(\\x[[:xdigit:]]|\\[^x]|''|[^'\\\r\n])*)`)

	// beginsValue tells a call from a name, and beginsTerm the operator "not" from the word.
	beginsValue = regexp.MustCompile(`^[ \t\r\n]*[a-zA-Z0-9_.("']`)
	beginsTerm  = regexp.MustCompile(`^[ \t\r\n]*([a-zA-Z0-9_.("'+-]|![^=])`)
)

// parser never backtracks, so its time is linear. After the first error it reads nothing more.
type parser struct {
	*Formula

	at, depth int
	err       error
}

// Parse reads a formula. The error is an [*Error].
func Parse(text string) (*Formula, error) {
	if len(text) > MaxLength {
		return nil, &Error{MaxLength + 1, fmt.Sprintf("a function may have up to %d bytes", MaxLength)}
	}
	p := &parser{Formula: &Formula{text: text}}
	p.root = p.list()
	if p.rest() != "" {
		p.fail("an operator is needed")
	}
	if p.err != nil {
		return nil, p.err
	}
	return p.Formula, nil
}

func (f *Formula) errorAt(offset int, format string, args ...any) error {
	return &Error{utf8.RuneCountInString(f.text[:offset]) + 1, fmt.Sprintf(format, args...)}
}

func (p *parser) fail(message string) {
	switch rest := p.rest(); {
	case p.err != nil:
	case rest == "":
		p.err = p.errorAt(p.at, "%s at the end", message)
	default:
		p.err = p.errorAt(p.at, "%s before %.12q", message, rest)
	}
}

// rest skips white space, and returns what is unread.
func (p *parser) rest() string {
	if p.err != nil {
		return ""
	}
	rest := strings.TrimLeft(p.text[p.at:], " \t\r\n")
	p.at = len(p.text) - len(rest)
	return rest
}

// take reads the first of the operators that comes next, or returns "".
func (p *parser) take(operators ...string) string {
	for _, operator := range operators {
		if strings.HasPrefix(p.rest(), operator) {
			p.at += len(operator)
			return operator
		}
	}
	return ""
}

func (p *parser) nested(read func() *node) *node {
	if p.depth == MaxDepth {
		p.fail(fmt.Sprintf("more than %d levels are open", MaxDepth))
		return &node{}
	}
	p.depth++
	defer func() { p.depth-- }()
	return read()
}

// row reads operands with operators between them. It returns a single operand as it is.
func (p *parser) row(k kind, operand func() *node, operators ...string) *node {
	first := operand()
	n := &node{kind: k, at: first.at, operands: []*node{first}}
	for operator := p.take(operators...); operator != ""; operator = p.take(operators...) {
		n.operators, n.operands = append(n.operators, operator), append(n.operands, operand())
	}
	if len(n.operands) == 1 {
		return first
	}
	if (k == both || k == either) && len(n.operands) > 2 {
		p.Doubts = append(p.Doubts, p.errorAt(n.operands[2].at, "as in Cinder, only two operands of %q count: write (a %[1]s b) %[1]s c", n.operators[0]))
	}
	return n
}

// The following methods go from the weakest operator to the strongest.

func (p *parser) list() *node   { return p.row(list, p.either, ",") }
func (p *parser) either() *node { return p.row(either, p.both, "or", "OR", "||") }
func (p *parser) both() *node   { return p.row(both, p.choice, "and", "AND", "&&") }

func (p *parser) choice() *node {
	first := p.comparison()
	n := &node{kind: choice, at: first.at, operands: []*node{first}}
	for p.take("?") != "" {
		if len(n.operands) == 3 {
			p.Doubts = append(p.Doubts, p.errorAt(p.at-1, "as in Cinder, a second '?' does not count: write a ? b : (c ? d : e)"))
		}
		then := p.comparison()
		if p.take(":") == "" {
			p.fail("':' is needed")
		}
		n.operands = append(n.operands, then, p.comparison())
	}
	if len(n.operands) == 1 {
		return first
	}
	return n
}

func (p *parser) comparison() *node {
	return p.row(comparison, p.negation, "<=", ">=", "<>", "!=", "==", "<", ">")
}

func (p *parser) negation() *node {
	p.rest()
	at := p.at
	if operator := p.take("not", "NOT", "!"); operator == "!" || operator != "" && beginsTerm.MatchString(p.text[p.at:]) {
		return &node{kind: negation, at: at, operands: []*node{p.nested(p.negation)}}
	}
	p.at = at
	return p.row(arithmetic, p.product, "+", "-")
}

func (p *parser) product() *node { return p.row(arithmetic, p.signed, "*", "/") }

func (p *parser) signed() *node {
	if operator := p.take("+", "-"); operator != "" {
		return &node{kind: sign, at: p.at - 1, text: operator, operands: []*node{p.nested(p.signed)}}
	}
	return p.power()
}

func (p *parser) power() *node {
	base := p.value()
	if p.take("^") == "" {
		return base
	}
	return &node{kind: power, at: base.at, operands: []*node{base, p.nested(p.power)}, operators: []string{"^"}}
}

func (p *parser) value() *node {
	if p.take("(") != "" {
		inner := p.nested(p.list)
		if p.take(")") == "" {
			p.fail("')' is needed")
		}
		return inner
	}

	rest := p.rest()
	n := &node{at: p.at}
	n.text = word.FindString(rest)
	if n.text != "" {
		p.at += len(n.text)
		return p.named(n)
	}

	if open := openText.FindString(rest); open != "" {
		if !strings.HasPrefix(rest[len(open):], open[:1]) {
			p.fail("a closing quote is needed for the text")
			return n
		}
		n.text = rest[:len(open)+1]
	} else if n.text = number.FindString(rest); n.text == "" {
		p.fail("a number, a name, a text or '(' is needed")
	}

	p.at += len(n.text)
	return n
}

// named completes a word. Cinder takes any word before a value for a function.
func (p *parser) named(n *node) *node {
	switch {
	case beginsValue.MatchString(p.text[p.at:]):
		if !slices.Contains([]string{"abs", "max", "min"}, n.text) {
			p.Mistakes = append(p.Mistakes, p.errorAt(n.at, "%s", noFunction(n.text)))
		}
		n.kind, n.operands = call, []*node{p.nested(p.value)}
	case dotted.MatchString(n.text):
		n.kind = variable
		if scope, _, _ := strings.Cut(n.text, "."); !slices.Contains([]string{"stats", "capabilities", "volume", "extra", "qos"}, scope) {
			p.Mistakes = append(p.Mistakes, p.errorAt(n.at, "%s is unknown: a name begins with stats, capabilities, volume, extra or qos", n.text))
		}
	}
	return n
}

func noFunction(name string) string {
	return name + " reads as a function, but only abs, max and min exist: a name has no digits, and needs parentheses before 'and' or 'or'"
}
