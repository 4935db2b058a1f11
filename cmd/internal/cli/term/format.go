package term

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// YesNo formats a truth value.
func YesNo(yes bool) string { //nolint:revive // it formats a value
	if yes {
		return "yes"
	}
	return "no"
}

// Known formats a value that the node may not know.
func Known(yes *bool) string {
	if yes == nil {
		return "?"
	}
	return YesNo(*yes)
}

// Clock formats a time in UTC, and the zero time as "".
func Clock(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return explain.Clock(t)
}

// WithReason appends a reason in parentheses, if there is one.
func WithReason(status, reason string) string {
	if reason == "" {
		return status
	}
	return status + " (" + reason + ")"
}

// EpochAt formats a site with the epoch in which it is used.
func EpochAt(epoch uint64, backendID string) string { return fmt.Sprintf("%d:%s", epoch, backendID) }

// Holds counts the contents of a deployment.
func Holds(clusters, services, volumes int) string {
	return strings.Join([]string{explain.Count(clusters, "cluster"), explain.Count(services, "member"), explain.Count(volumes, "volume")}, ", ")
}
