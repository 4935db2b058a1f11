package formula

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxBits bounds whole numbers, so that 9^9^9 takes no time. A float64 can hold them all.
const maxBits = 1000

// ErrUnsupported means that a formula needs more than truth values, real numbers and texts, or
// a number that is too large. Python would repeat a text, or find a complex root.
var ErrUnsupported = errors.New("not supported")

var (
	errTooLarge = fmt.Errorf("a number above 2^%d is %w", maxBits, ErrUnsupported)
	errByZero   = errors.New("division by zero")
)

// Value is the result of a formula.
type Value struct {
	v any // bool, *big.Int, float64, string or []any
}

// True reports whether a value passes a filter: it is neither false, zero nor empty.
func (v Value) True() bool { return truth(v.v) }

// Plain returns a bool, a float64 or a string, or nil for a list.
func (v Value) Plain() any {
	switch v := v.v.(type) {
	case *big.Int:
		f, _ := asFloat(v)
		return f
	case []any:
		return nil
	}
	return v.v
}

func truth(v any) bool {
	if f, ok := asFloat(v); ok {
		return f != 0
	}
	return v != ""
}

// numeric turns a truth value into 0 or 1.
func numeric(v any) any {
	if b, ok := v.(bool); ok {
		if b {
			return big.NewInt(1)
		}
		return big.NewInt(0)
	}
	return v
}

func asFloat(v any) (f float64, ok bool) {
	if n, whole := numeric(v).(*big.Int); whole {
		f, _ = n.Float64()
		return f, true
	}
	f, ok = v.(float64)
	return f, ok
}

func bounded(n *big.Int) (any, error) {
	if n.BitLen() > maxBits {
		return nil, errTooLarge
	}
	return n, nil
}

func truncate(f float64) (any, error) {
	switch {
	case math.IsNaN(f):
		return f, nil
	case math.IsInf(f, 0):
		return nil, errTooLarge
	}
	n, _ := big.NewFloat(f).Int(nil)
	return bounded(n)
}

// Numbers as Python reads them.
const digits = `[0-9]+(_[0-9]+)*`

var (
	wholeText = regexp.MustCompile(`^[+-]?` + digits + `$`)
	realText  = regexp.MustCompile(`(?i)^[+-]?(inf|infinity|nan|(` + digits + `\.?|(` + digits + `)?\.` + digits + `)(e[+-]?` + digits + `)?)$`)
)

// fromText returns the number that a text spells, or else the text without any quotes.
func fromText(text string) (any, error) {
	if trimmed := strings.TrimSpace(text); wholeText.MatchString(trimmed) {
		n, _ := new(big.Int).SetString(strings.ReplaceAll(trimmed, "_", ""), 10)
		return bounded(n)
	}
	if f, ok := parseFloat(text); ok {
		return f, nil
	}
	return strings.ReplaceAll(strings.ReplaceAll(text, `"`, ""), "'", ""), nil
}

func parseFloat(text string) (float64, bool) {
	text = strings.TrimSpace(text)
	if !realText.MatchString(text) {
		return 0, false
	}
	f, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	if errors.Is(err, strconv.ErrSyntax) { // NaN with a sign
		f = math.NaN()
	}
	return f, true
}

// mismatch returns the error for operands of the wrong type.
func mismatch(message string, operands ...any) error {
	if slices.ContainsFunc(operands, func(v any) bool { _, ok := asFloat(v); return !ok }) {
		return fmt.Errorf("%s: a text or a list is %w here", message, ErrUnsupported)
	}
	return errors.New(message)
}

func absolute(v any) (any, error) {
	switch v := numeric(v).(type) {
	case *big.Int:
		return new(big.Int).Abs(v), nil
	case float64:
		return math.Abs(v), nil
	}
	return nil, errors.New("abs needs one number")
}

// maxText bounds a joined text, in bytes.
const maxText = 4096

// calculate applies one of the operators +, -, *, / and ^, with Python's rules for the types.
func calculate(a any, operator string, b any) (any, error) {
	left, aIsText := a.(string)
	right, bIsText := b.(string)
	if operator == "+" && aIsText && bIsText && len(left)+len(right) <= maxText {
		return left + right, nil
	}

	// A divisor may be a text that spells a number.
	if operator == "/" {
		if f, isNumber := parseFloat(right); isNumber {
			b = f
		}
	}

	// Whole numbers give a whole result, except in a division or with a negative exponent.
	m, aIsWhole := numeric(a).(*big.Int)
	n, bIsWhole := numeric(b).(*big.Int)
	if aIsWhole && bIsWhole {
		givesFraction := operator == "/" || (operator == "^" && n.Sign() < 0)
		if !givesFraction {
			return calculateWhole(m, operator, n)
		}
	}

	x, okX := asFloat(a)
	y, okY := asFloat(b)
	if !okX || !okY {
		return nil, mismatch(operator+" needs numbers", a, b)
	}
	return calculateReal(x, operator, y)
}

func calculateWhole(m *big.Int, operator string, n *big.Int) (any, error) {
	switch operator {
	case "+":
		return bounded(new(big.Int).Add(m, n))
	case "-":
		return bounded(new(big.Int).Sub(m, n))
	case "*":
		return bounded(new(big.Int).Mul(m, n))
	}

	// The remaining operator is "^". Estimate the size of the result first, because computing it could take long.
	if exponent, _ := n.Float64(); float64(m.BitLen()-1)*exponent > maxBits {
		return nil, errTooLarge
	}
	return bounded(new(big.Int).Exp(m, n, nil))
}

func calculateReal(x float64, operator string, y float64) (any, error) {
	switch operator {
	case "+":
		return x + y, nil
	case "-":
		return x - y, nil
	case "*":
		return x * y, nil
	case "/":
		if y == 0 {
			return nil, errByZero
		}
		return x / y, nil
	}

	// The remaining operator is "^". Fail in the cases in which Python has no real result.
	result := math.Pow(x, y)
	finite := !math.IsInf(x, 0) && !math.IsInf(y, 0) && !math.IsNaN(x) && !math.IsNaN(y)
	switch {
	case finite && x == 0 && y < 0:
		return nil, errByZero
	case finite && math.IsNaN(result):
		return nil, fmt.Errorf("a root of a negative number is %w", ErrUnsupported)
	case finite && math.IsInf(result, 0):
		return nil, errTooLarge
	}
	return result, nil
}

// holds applies a comparison operator to two numbers or two texts. A number and a text are only unequal.
func holds(a any, operator string, b any) (bool, error) {
	left, aIsText := a.(string)
	right, bIsText := b.(string)
	x, aIsNumber := asFloat(a)
	y, bIsNumber := asFloat(b)
	if (!aIsText && !aIsNumber) || (!bIsText && !bIsNumber) {
		return false, mismatch(operator+" needs numbers or texts", a, b)
	}

	testsUnequal := operator == "!=" || operator == "<>"
	isMixed := aIsText != bIsText
	var order int
	switch {
	case aIsText && bIsText:
		order = cmp.Compare(left, right)
	case isMixed && !testsUnequal && operator != "==":
		return false, errors.New(operator + " cannot compare a text with a number")
	case isMixed || math.IsNaN(x) || math.IsNaN(y):
		return testsUnequal, nil
	default:
		order = exact(a).Cmp(exact(b))
	}

	switch {
	case testsUnequal:
		return order != 0, nil
	case order < 0:
		return operator == "<" || operator == "<=", nil
	case order > 0:
		return operator == ">" || operator == ">=", nil
	}
	return operator == "==" || operator == "<=" || operator == ">=", nil
}

// exact returns a number other than NaN without rounding.
func exact(v any) *big.Float {
	if n, whole := numeric(v).(*big.Int); whole {
		return new(big.Float).SetInt(n)
	}
	f, _ := asFloat(v)
	return big.NewFloat(f)
}
