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

func (q Query) check(depth int) error {
	operators := []any{"=", "<", ">", "<=", ">=", "in", "not", "or", "and"}
	for i, part := range q {
		inner, nested := part.([]any)
		switch _, object := part.(map[string]any); {
		case object || i == 0 && (nested || !slices.Contains(operators, part)):
			return fmt.Errorf("each list must have one of %v, and then lists or plain values", operators)
		case nested && depth == 1:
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
	service := map[string]any{"availability_zone": p.Zone, "host": strings.Split(p.Host, "#")[0], "disabled": false}
	switch v := q.value(map[string]map[string]any{"": p.stats(), "capabilities": p.capabilities(), "service": service}).(type) {
	case []bool:
		return slices.Contains(v, true)
	default:
		return isTrue(v)
	}
}

// value returns a bool, or for "not" one for each argument. As in Cinder, such a list counts as true
// within another query.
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

	switch operator, _ := q[0].(string); operator {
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
	case "in":
		return len(args) > 1 && slices.ContainsFunc(args[1:], func(arg any) bool { return related(args[0], "=", arg) })
	default:
		return len(args) > 1 && !slices.ContainsFunc(args[1:], func(arg any) bool { return !related(args[0], operator, arg) })
	}
}

// argument returns nil for an empty text and an unknown variable, which do not count.
func argument(part any, scopes map[string]map[string]any) any {
	switch part := part.(type) {
	case []any:
		return Query(part).value(scopes)
	case string:
		if path, variable := strings.CutPrefix(part, "$"); variable {
			if scope, name, nested := strings.Cut(path, "."); nested {
				return scopes[scope][strings.ReplaceAll(name, ".", ":")]
			}
			return scopes[""][path]
		} else if part == "" {
			return nil
		}
	}
	return part
}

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

func isTrue(v any) bool {
	if each, ok := v.([]bool); ok {
		return len(each) > 0
	}
	n, number := numberOf(v)
	return n != 0 || !number && v != ""
}

// related is false for values of different kinds, where Cinder would fail the whole request.
func related(a any, operator string, b any) bool {
	x, numberA := numberOf(a)
	y, numberB := numberOf(b)
	left, textA := a.(string)
	right, textB := b.(string)
	order := cmp.Or(cmp.Compare(x, y), cmp.Compare(left, right))
	return (numberA && numberB || textA && textB) && strings.Contains(operator, [...]string{"<", "=", ">"}[order+1])
}
