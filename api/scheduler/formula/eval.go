package formula

import (
	"errors"
	"fmt"
	"math/big"
	"strings"
)

// Variables returns the value of a name such as stats.free_capacity_gb: a bool, an int64, a
// float64 or a string. Anything else makes the formula fail.
type Variables func(scope, name string) any

// Eval returns the value of a formula. The error names the place. It wraps [ErrUnsupported] if
// Cinder may have a value.
func (f *Formula) Eval(vars Variables) (Value, error) {
	e := evaluation{Formula: f, vars: vars}
	v := e.eval(f.root)
	return Value{v}, e.err
}

// evaluation keeps its first error, after which values mean nothing.
type evaluation struct {
	*Formula

	vars Variables
	err  error
}

// checked returns a function that takes the result of an operation, records its error with the position of n, and
// returns its value. It is called as e.checked(n)(operation()), because Go cannot pass n beside two results.
func (e *evaluation) checked(n *node) func(any, error) any {
	return func(v any, err error) any {
		if err != nil && e.err == nil {
			e.err = fmt.Errorf("%w%w", e.errorAt(n.at, ""), err)
		}
		return v
	}
}

func (e *evaluation) eval(n *node) any {
	if e.err != nil {
		return nil
	}

	switch n.kind {
	case constant:
		return e.checked(n)(fromText(n.text))
	case variable:
		return e.checked(n)(e.lookUp(n.text))
	case call:
		return e.checked(n)(apply(n.text, e.eval(n.operands[0])))
	case sign:
		factor := big.NewInt(1)
		if n.text == "-" {
			factor = big.NewInt(-1)
		}
		return e.checked(n)(calculate(factor, "*", e.eval(n.operands[0])))
	case negation:
		return !truth(e.eval(n.operands[0]))
	case comparison:
		return e.compare(n)
	case choice:
		if truth(e.eval(n.operands[0])) {
			return e.eval(n.operands[1])
		}
		return e.eval(n.operands[2])
	case both, either: // Cinder evaluates both operands, so a mistake in either one counts
		left := e.eval(n.operands[0])
		right := e.eval(n.operands[1])

		// As in Python, the result is the operand that decides.
		leftDecides := (n.kind == both && !truth(left)) || (n.kind == either && truth(left))
		if leftDecides {
			return left
		}
		return right
	case list:
		return e.list(n)
	case power, arithmetic:
	}

	// Powers and arithmetic remain. Apply their operators from left to right.
	v := e.eval(n.operands[0])
	for i, operator := range n.operators {
		v = e.checked(n.operands[i+1])(calculate(v, operator, e.eval(n.operands[i+1])))
	}
	return v
}

// lookUp drops the fraction of a variable, as Cinder does, unless the variable is a text.
func (e *evaluation) lookUp(variable string) (any, error) {
	scope, name, _ := strings.Cut(variable, ".")
	switch v := e.vars(scope, name).(type) {
	case bool:
		return numeric(v), nil
	case int64:
		return big.NewInt(v), nil
	case float64:
		return truncate(v)
	case string:
		return fromText(v)
	}
	return nil, fmt.Errorf("%s has no value", variable)
}

func (e *evaluation) compare(n *node) bool {
	left := e.eval(n.operands[0])
	for i, operator := range n.operators {
		right := e.eval(n.operands[i+1])
		if !truth(e.checked(n)(holds(left, operator, right))) {
			return false
		}
		left = right
	}
	return true
}

// list joins a list at its end, so that max(1, (2, 3)) has three arguments.
func (e *evaluation) list(n *node) (all []any) {
	for i, operand := range n.operands {
		v := e.eval(operand)
		if more, ok := v.([]any); ok && i == len(n.operands)-1 {
			return append(all, more...)
		}
		all = append(all, v)
	}
	return all
}

// apply calls one of the functions abs, max and min.
func apply(function string, argument any) (any, error) {
	if function == "abs" {
		return absolute(argument)
	}

	better, known := map[string]string{"max": ">", "min": "<"}[function]
	if !known {
		return nil, errors.New(noFunction(function))
	}
	all, several := argument.([]any)
	if !several {
		return nil, mismatch(function+" needs several arguments", argument)
	}

	best := all[0]
	for _, v := range all[1:] {
		wins, err := holds(v, better, best)
		if err != nil {
			return nil, err
		}
		if wins {
			best = v
		}
	}
	return best, nil
}
