package client

import (
	"errors"
	"net/http"
)

// HeaderSituation carries the Situation of the [Cluster] or [Plan] that the user of a request has seen. The node
// refuses the request if its user would now have to consent to something else, see [Outdated].
//
// It is a header, so that it does not count for an idempotency key, and a node of an earlier release ignores it.
const HeaderSituation = "X-Lockstep-Situation"

// CodeStale means that a request was made for a state that has passed.
const CodeStale = "stale"

// FieldSituation is the [Error].Field of a request whose situation no longer holds.
const FieldSituation = "situation"

// Outdated reports whether a request was refused because what its user saw no longer holds. Nothing was done.
// Show the new plan, and ask again.
func Outdated(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Code == CodeStale && (refused.Field == FieldSituation || refused.Field == "set_aside")
}

// situationHeader returns nil for an empty situation.
func situationHeader(situation string) http.Header {
	if situation == "" {
		return nil
	}
	return http.Header{HeaderSituation: {situation}}
}
