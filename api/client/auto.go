package client

import (
	"context"
	"net/http"
	"time"
)

// AutoTerms is what an operator asks of a policy for automatic failovers.
//
//openapi:request auto_set
type AutoTerms struct {
	Clusters []string `json:"clusters" see:"all" request:"required,minItems=1,maxItems=256"` // in the order in which they fail over
	Target   string   `json:"target" see:"all" request:"required"`
	Mode     string   `json:"mode,omitempty" see:"all" schema:"required" enum:"off,advise,on"` // default: off
	After    string   `json:"after,omitempty" see:"all" schema:"required"`                     // how long the site must be silent; default: 1m
	Servers  bool     `json:"servers" see:"all"`
	Enable   bool     `json:"enable" see:"all"`

	// A request that leaves these two empty keeps their values.
	Site     string `json:"site,omitempty" see:"all"`                       // the physical site to fence; default: inferred from the nodes, and empty if that is ambiguous
	Tolerate string `json:"tolerate,omitempty" see:"all" schema:"required"` // late or faulty replicas per cluster, as in 3 or 5%; default: 5%

	// AcceptDowntime consents to a fence that stops clusters and instances which the policy does not
	// recover. Only requests have it.
	AcceptDowntime bool `json:"accept_downtime,omitempty" schema:"-"`

	// AcceptNoDrill gives or withdraws the consent to fail over clusters whose driver cannot run
	// drills. Nil keeps the earlier answer. Only requests have it.
	AcceptNoDrill *bool `json:"accept_no_drill,omitempty" schema:"-"`
}

// AutoPolicy is such a policy, with the leader's last verdict.
type AutoPolicy struct {
	Naming
	AutoTerms
	AutoVerdict

	Name        string        `json:"name" see:"all"`
	ChangedBy   string        `json:"changed_by" see:"all"`
	PausedUntil time.Time     `json:"paused_until,omitzero" see:"all"`
	Run         string        `json:"run,omitempty" see:"all"`                       // the last one that it has opened
	Command     string        `json:"command" see:"censored"`                        // does its failover by hand
	Fence       string        `json:"fence,omitempty" see:"all" schema:"auto_fence"` // while that run waits for an operator: [FenceFailed] or [FenceInDoubt]
	History     []AutoVerdict `json:"history,omitempty" see:"all"`                   // about a silent site, the newest first

	AcceptedClusters  []string `json:"accepted_clusters,omitempty" see:"all"`  // its fence may stop their instances
	UndrilledClusters []string `json:"undrilled_clusters,omitempty" see:"all"` // they fail over without a drill, by consent

	// Disarmed says that it starts no further failover until it is armed, whatever its State.
	Disarmed bool `json:"disarmed,omitempty" see:"all"`

	WaitsFor string `json:"waits_for,omitempty" see:"operator"` // the step that its run retries, and the fault

	// TimeoutIn is the rest of the detection timeout in the state waiting. The policy does not act earlier.
	TimeoutIn string `json:"timeout_in,omitempty" see:"all" schema:"duration"`

	// Failover is set from the policy's failover until it is armed again. Of several, it is the one with the greatest loss.
	Failover *FailoverSummary `json:"failover,omitempty" see:"all"`
}

// AutoVerdict is what the leader has found. It is recorded when the result of a check changes.
type AutoVerdict struct {
	State    string      `json:"state" see:"all" enum:"off,unknown,ready,unready,paused,disarmed,waiting,refused,due,acting"`
	Why      string      `json:"why,omitempty" see:"censored"` // for unready, disarmed and refused
	JudgedAt time.Time   `json:"judged_at,omitzero" see:"all"`
	Checks   []AutoCheck `json:"checks,omitempty" see:"all"`
}

// AutoCheck is one condition of an automatic failover.
type AutoCheck struct {
	Name    string `json:"name" see:"all"`
	Passed  bool   `json:"passed" see:"all"`
	Message string `json:"message" see:"censored"`

	// Unchecked means that the check cannot be made, and an operator has waived it. Passed is false then.
	Unchecked bool `json:"unchecked,omitempty" see:"all"`
}

// AutoUnknown is the state of a policy that no leader has judged since it was changed.
const AutoUnknown = "unknown"

// Why the fence of a policy needs an operator.
//
//openapi:enum auto_fence
const (
	FenceFailed  = "failed"   // and the site is still silent
	FenceInDoubt = "in_doubt" // the site does not count as silent any more
)

// AutoPolicyList has all policies for automatic failovers.
type AutoPolicyList struct {
	Policies []AutoPolicy `json:"policies" see:"all"`
}

// AutoPolicies returns all policies.
func (c *Client) AutoPolicies(ctx context.Context) ([]AutoPolicy, error) {
	list, err := ask[AutoPolicyList](ctx, c, request{method: http.MethodGet, path: "/v1/auto"})
	return list.Policies, err
}

// SetAuto creates a policy, or replaces its terms.
func (c *Client) SetAuto(ctx context.Context, name string, t AutoTerms) error {
	return c.do(ctx, request{method: http.MethodPut, path: "/v1/auto/" + segment(name), body: t}, nil)
}

// RemoveAuto removes a policy.
func (c *Client) RemoveAuto(ctx context.Context, name string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/auto/" + segment(name)}, nil)
}

// AutoPause keeps a policy from acting for a while.
//
//openapi:request auto_pause
type AutoPause struct {
	Duration string `json:"duration" request:"required"` // such as 2h
}

// PauseAuto keeps a policy from acting for a duration, such as 2h. It is refused if the policy has acted already.
func (c *Client) PauseAuto(ctx context.Context, name, duration string) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/auto/" + segment(name) + "/pause", body: AutoPause{Duration: duration}}, nil)
}

// ArmAuto ends a pause, and lets a policy act again that has acted.
func (c *Client) ArmAuto(ctx context.Context, name string) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/auto/" + segment(name) + "/arm"}, nil)
}
