package explain

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Redact returns a copy of a refusal in which replace has been applied to each fact except the counts. The sentence
// of the copy has no other text than that of its reason, and what replace returns. Redact returns nil for nil.
func Redact(r *fsm.Refusal, replace func(fact string) string) *fsm.Refusal {
	if r == nil {
		return nil
	}
	if r.Reason == fsm.StepError { // its whole sentence is the output of the step
		return &fsm.Refusal{Code: r.Code, Message: "an operator can see the cause"}
	}

	redacted := &fsm.Refusal{
		Code:    r.Code,
		Reason:  r.Reason,
		Field:   r.Field,
		Allowed: slices.Clone(r.Allowed),
		Args:    slices.Clone(r.Args),
		Cause:   Redact(r.Cause, replace),
	}

	if r.Value != "" {
		redacted.Value = replace(r.Value)
	}
	if r.Message != "" {
		redacted.Message = replace(r.Message)
	}
	for i, value := range r.Allowed {
		redacted.Allowed[i] = replace(value)
	}
	for i, arg := range r.Args {
		if !isCount(r, i) {
			redacted.Args[i] = replace(arg)
		}
	}
	return redacted
}

// isCount reports whether the argument at an index is a number that the sentence uses with a noun or a unit, as in
// {1 replica} and {1} s. Any other number may be a name.
func isCount(r *fsm.Refusal, index int) bool {
	_, err := strconv.ParseUint(r.Args[index], 10, 64)
	placeholder := "{" + strconv.Itoa(index+1)
	isSeconds := r.Reason == fsm.RequestExpired
	return err == nil && (isSeconds || strings.Contains(sentences[r.Reason], placeholder+" "))
}
