// Package preflight judges whether a failover may start, and what it would lose. It is pure:
// the caller brings the replicated state and the [Evidence], and gets facts. Package explain
// has the sentences for them.
//
// A preflight spares a cluster a drain that must fail. It guarantees nothing, because its
// evidence may be old: [fsm.State.Apply] enforces the rules that safety needs.
//
// The package is public only because several parts of Lockstep share it. Its API may change
// in any release.
package preflight
