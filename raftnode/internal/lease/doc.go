// Package lease has the three sides of a service's lease: the [Holder] on the service's node,
// the leader's [Grants], and the [Confirmations] of each voter, from which the next leader
// learns how long to wait. docs/design/leases.md has the argument.
//
// The package knows neither Raft nor the network. All times are on one node's clock, which
// keeps running while the machine sleeps.
package lease
