package scheduler

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/scheduler/formula"
)

// Query is the hint of that name: an operator and its arguments, as in [">=", "$free_capacity_gb", 1024].
// The empty query passes every pool.
type Query []any

// ParseQuery reads a query in JSON. It has the bounds of a formula.
func ParseQuery(text string) (q Query, err error) {
	if len(text) > formula.MaxLength {
		return nil, fmt.Errorf("it may have up to %d bytes", formula.MaxLength)
	}
	if json.Unmarshal([]byte(text), &q) != nil {
		return nil, errors.New(`it must be a list in JSON, as in [">=", "$free_capacity_gb", 1024]`)
	}
	return q, q.check(formula.MaxDepth)
}

// check validates the structure of a query, which may have up to depth levels of lists.
func (q Query) check(depth int) error {
	operators := []any{"=", "<", ">", "<=", ">=", "in", "not", "or", "and"}
	for i, part := range q {
		inner, isList := part.([]any)
		_, isObject := part.(map[string]any)
		lacksOperator := i == 0 && (isList || !slices.Contains(operators, part))
		if isObject || lacksOperator {
			return fmt.Errorf("each list must have one of %v, and then lists or plain values", operators)
		}
		if isList && depth == 1 {
			return fmt.Errorf("it may have up to %d levels", formula.MaxDepth)
		}
		if err := Query(inner).check(depth - 1); err != nil {
			return err
		}
	}
	return nil
}

// Matches reports whether a pool satisfies a query.
func (q Query) Matches(p *Pool) bool {
	if len(q) == 0 {
		return true
	}

	// A variable such as $service.host names its scope. One without a scope is a statistic of the pool.
	host, _, _ := strings.Cut(p.Host, "#")
	scopes := map[string]map[string]any{
		"":             p.stats(),
		"capabilities": p.capabilities(),
		"service":      {"availability_zone": p.Zone, "host": host, "disabled": false},
	}

	result := q.value(scopes)
	if each, isList := result.([]bool); isList {
		return slices.Contains(each, true)
	}
	return isTrue(result)
}

// value evaluates a query. The result is a bool, except for "not", which returns a []bool with one result for each
// argument. As in Cinder, such a list counts as true within another query unless it is empty.
func (q Query) value(scopes map[string]map[string]any) any {
	if len(q) == 0 {
		return true
	}

	var args []any
	for _, part := range q[1:] {
		if arg := argument(part, scopes); arg != nil {
			args = append(args, arg)
		}
	}

	operator, _ := q[0].(string)
	switch operator {
	case "not":
		each := []bool{}
		for _, arg := range args {
			each = append(each, !isTrue(arg))
		}
		return each
	case "or":
		return slices.ContainsFunc(args, isTrue)
	case "and":
		return !slices.ContainsFunc(args, func(arg any) bool { return !isTrue(arg) })
	}

	// The remaining operators compare the first argument with each of the others.
	if len(args) < 2 {
		return false
	}
	first := args[0]
	if operator == "in" {
		return slices.ContainsFunc(args[1:], func(arg any) bool { return compares(first, "=", arg) })
	}
	for _, arg := range args[1:] {
		if !compares(first, operator, arg) {
			return false
		}
	}
	return true
}

// argument evaluates one argument: a nested query, a variable or a literal. It returns nil for an empty
// string and for an unknown variable, and the operator then ignores that argument.
func argument(part any, scopes map[string]map[string]any) any {
	if nested, isList := part.([]any); isList {
		return Query(nested).value(scopes)
	}
	text, isText := part.(string)
	if !isText {
		return part
	}
	if text == "" {
		return nil
	}
	path, isVariable := strings.CutPrefix(text, "$")
	if !isVariable {
		return text
	}

	scope, name, hasScope := strings.Cut(path, ".")
	if !hasScope {
		return scopes[""][path]
	}
	return scopes[scope][strings.ReplaceAll(name, ".", ":")]
}

// numberOf converts a number or a bool to a float. As in Python, true is 1.
func numberOf(v any) (n float64, ok bool) {
	switch v := v.(type) {
	case bool:
		if v {
			return 1, true
		}
		return 0, true
	case int64:
		return float64(v), true
	}
	n, ok = v.(float64)
	return n, ok
}

// isTrue follows Python: zero, an empty string and an empty list are false.
func isTrue(v any) bool {
	if each, isList := v.([]bool); isList {
		return len(each) > 0
	}
	if n, isNumber := numberOf(v); isNumber {
		return n != 0
	}
	return v != ""
}

// compares applies one of the operators =, <, >, <= and >= to two numbers or two strings. It is false for
// values of different kinds, where Cinder would fail the whole request.
func compares(a any, operator string, b any) bool {
	order, ok := orderOf(a, b)
	switch {
	case !ok:
		return false
	case order < 0:
		return operator == "<" || operator == "<="
	case order > 0:
		return operator == ">" || operator == ">="
	}
	return operator == "=" || operator == "<=" || operator == ">="
}

// orderOf is [cmp.Compare] for two numbers or two strings. It reports false for any other pair.
func orderOf(a, b any) (order int, ok bool) {
	numberA, aIsNumber := numberOf(a)
	numberB, bIsNumber := numberOf(b)
	if aIsNumber && bIsNumber {
		return cmp.Compare(numberA, numberB), true
	}

	textA, aIsText := a.(string)
	textB, bIsText := b.(string)
	return cmp.Compare(textA, textB), aIsText && bIsText
}
