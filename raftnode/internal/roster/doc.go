// Package roster tracks who the other nodes are, and whether they are reachable. It saves
// their addresses across a restart.
//
// A probe is a request for a node's [Identity], sent to that node's API. It is unrelated to
// memberlist's probes. An identity is verified if it names the data directory that the
// deployment has registered for the node, which [Directories] tells.
//
// The package sends no requests. It says when a probe is due, and evaluates and records the
// responses.
package roster
