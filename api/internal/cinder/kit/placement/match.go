package placement

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
)

// capabilityOf returns the capability that the key of an extra spec demands. A key with another
// scope than "capabilities" demands none: it is for the driver.
func capabilityOf(key string) (name string, demands bool) {
	name, scoped := strings.CutPrefix(key, "capabilities:")
	return name, scoped || !strings.Contains(key, ":")
}

// satisfies reports whether any value of a capability matches that of an extra spec.
func satisfies(values []string, spec string) bool {
	return slices.ContainsFunc(values, func(value string) bool { return matches(value, spec) })
}

// matches applies the operator with which an extra spec begins. Without one, the texts must be equal.
func matches(value, spec string) bool {
	words := strings.Fields(spec)
	if len(words) < 2 {
		return value == spec
	}

	switch operator, operand := words[0], words[1]; operator {
	case "<is>":
		return kit.IsTrue(value) == kit.IsTrue(operand)
	case "<in>":
		return strings.Contains(value, operand)
	case "<or>":
		for pair := range slices.Chunk(words, 2) {
			if len(pair) == 2 && pair[1] == value {
				return true
			}
		}
		return false
	case "s==", "s!=", "s<", "s<=", "s>", "s>=":
		return holds(value, operator[1:], operand)
	case "=", "==", "!=", "<=", ">=":
		a, errValue := strconv.ParseFloat(value, 64)
		b, errOperand := strconv.ParseFloat(operand, 64)
		return errValue == nil && errOperand == nil && holds(a, operator, b)
	}
	return value == spec
}

func holds[T cmp.Ordered](a T, operator string, b T) bool {
	switch operator {
	case "==":
		return a == b
	case "!=":
		return a != b
	case "<":
		return a < b
	case "<=":
		return a <= b
	case ">":
		return a > b
	}
	return a >= b // in Cinder, "=" means "at least" too
}
