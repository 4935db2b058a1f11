package advice

import "strings"

// Continues reports whether the step is an alternative to the one before, or follows from it. For a
// step that the caller has built without [Step.Continuation], the first word of the action decides.
//
// Deprecated: use [Step.Continuation].
func (s Step) Continues() bool {
	word, _, _ := strings.Cut(s.Action, " ")
	word = strings.TrimSuffix(word, ",")
	hasConjunction := word == "or" || word == "then"
	return s.Continuation || (s.Problem == "" && hasConjunction)
}
