// Package preflight decides whether a cluster can fail over, and what a failover would lose. It is
// pure: the caller brings the replicated state and the [Evidence], and gets facts. Package explain
// has the sentences for those facts.
//
// Begin with readiness_conditions.go. Its table lists what can stand in the way of a failover, and
// each of these functions reads that table:
//
//   - [Survey] serves the status, the web UI, metrics and webhooks.
//   - [NewPlan] makes a dry run, and [Vetoes] refuses a request.
//   - [NewCover] tells which volumes are protected.
//   - [EvaluatePolicy] decides when an auto-failover policy fences a site.
//
// A preflight spares a cluster a drain that must fail. It guarantees nothing, because its
// evidence may be old: [fsm.State.Apply] enforces the rules that safety needs.
package preflight
