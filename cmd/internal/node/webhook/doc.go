// Package webhook tells other systems what happens in a deployment. Every node has the
// loops of this package, and only those on the leader send.
//
// The events and the position of each webhook are in the replicated state. A position
// moves only after the receiver has accepted every event up to it. So a new leader sends
// the rest, and after a crash some events again. Before an event arrives for the first
// time, the receiver has accepted all earlier ones, or they have expired. That holds even
// if two nodes believe for a moment that they lead.
package webhook
