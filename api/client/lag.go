package client

import (
	"context"
	"net/http"
	"time"
)

// LagHistory says how far the sites of a cluster were behind in each minute of the last day, or in each hour of
// the last 30 days.
type LagHistory struct {
	Naming

	Until   time.Time `json:"until" see:"all"`              // start of the newest minute or hour, which has not ended
	MaxLoss string    `json:"max_loss,omitempty" see:"all"` // as promised now
	Sites   []SiteLag `json:"sites" see:"all"`              // the targets, and the site in use if it was one

	Step   string     `json:"step,omitempty" see:"all" schema:"required" enum:"1m,1h"`
	Events []LagEvent `json:"events,omitempty" see:"all"` // the newest failovers and drills of the period
}

// LagEvent is a failover that has switched the cluster, or a drill that has passed or failed.
type LagEvent struct {
	Kind string    `json:"kind" see:"all" schema:"lag_event_kind"`
	ID   string    `json:"id" see:"all"`
	At   time.Time `json:"at" see:"all"`
}

// Kinds of a [LagEvent].
//
//openapi:enum lag_event_kind
const (
	LagFailover    = "failover"
	LagSwitchover  = "switchover"
	LagDrillPassed = "drill_passed"
	LagDrillFailed = "drill_failed"
)

// SiteLag is the history of one site.
type SiteLag struct {
	BackendID string `json:"backend_id" see:"all"`

	// Seconds is the longest lag in each step since the first measured one, the newest last. It is
	// nil for a step without a measurement. A known lag may cover only a part of its step: see States.
	Seconds []*float64 `json:"seconds" see:"all" schema:"maxItems=1440"`

	// These have an entry for each of Seconds. Nodes before 0.7.0 omit them.
	States         []string  `json:"states,omitempty" see:"all" schema:"lag_state"`               // the worst state in each step
	MaxLossSeconds []float64 `json:"max_loss_seconds,omitempty" see:"all" schema:"maxItems=1440"` // the RPO target of that time; 0 if none is known
}

// States of a step in a [SiteLag]. A step has the last of them that was true at any moment. All after LagStateOK
// count against an RPO target.
//
//openapi:enum lag_state
const (
	LagStateUnknown     = "unknown"     // a history from before 0.7.0 does not tell whether it was in use or unmeasured
	LagStateInUse       = "in_use"      // it was the active site
	LagStateOK          = "ok"          // the lag was known, and within the RPO target if there was one
	LagStateUnmeasured  = "unmeasured"  // the lag was unknown
	LagStateOver        = "over"        // the lag exceeded the RPO target
	LagStateInterrupted = "interrupted" // the site was unreachable, or did not replicate and had no known lag
	LagStateSourceDown  = "source_down" // the active site did not work
)

// LagHistory returns what the answering node remembers of a cluster's lag in the last day.
func (c *Client) LagHistory(ctx context.Context, cluster string) (LagHistory, error) {
	return ask[LagHistory](ctx, c, request{method: http.MethodGet, path: "/v1/clusters/" + segment(cluster) + "/lag"})
}

// HourlyLagHistory is like [Client.LagHistory] for the last 30 days.
func (c *Client) HourlyLagHistory(ctx context.Context, cluster string) (LagHistory, error) {
	return ask[LagHistory](ctx, c, request{method: http.MethodGet, path: "/v1/clusters/" + segment(cluster) + "/lag", query: given("step", "1h")})
}
