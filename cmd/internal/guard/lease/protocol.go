// Package lease is the protocol between the guard of a compute host and the voters.
// docs/design/guards.md has the argument for its safety.
package lease

import "time"

// Hosts and nodes of different releases rely on each other's timing, so these values must not change.
const (
	// Duration is how long a lease lasts after the guard has asked for it.
	Duration = 40 * time.Second
	// RenewInterval is how often a guard asks each voter.
	RenewInterval = 5 * time.Second
	// MaxStateAge bounds the age of the state from which a voter answers.
	MaxStateAge = time.Second
	// WatchdogTimeout is how long after the last feed a watchdog resets its host.
	WatchdogTimeout = 20 * time.Second
	// FenceWait is how long after a committed revocation the host's guests have stopped.
	FenceWait = 105 * time.Second //mutant:guard-fence-waits-too-briefly
)

// Path is where a guard posts a [Request] on a node's API port.
const Path = "/internal/v1/guard"

// Mode says what a guard does.
type Mode string

// Values of Mode.
const (
	Observe Mode = "observe" // only log a lost lease
	Enforce Mode = "enforce" // pause guests without a lease
	Fenced  Mode = "fenced"  // destroy guests
)

// Version identifies an [Order].
type Version struct {
	Lineage uint64 `json:"lineage"` // grows with each quorum recovery, which may reuse log indexes
	Index   uint64 `json:"index"`
}

// After reports whether v is newer than other.
func (v Version) After(other Version) bool {
	if v.Lineage != other.Lineage {
		return v.Lineage > other.Lineage
	}
	return v.Index > other.Index
}

// Order is what the committed log asks of one guard.
type Order struct {
	Version Version  `json:"version"`
	Mode    Mode     `json:"mode"`
	Hold    bool     `json:"hold,omitempty"`   // resume no guest, because the log may have forgotten a fence
	Exempt  []string `json:"exempt,omitempty"` // IDs of the volumes, and [ExemptDisks], for which no guest is stopped
	Disks   bool     `json:"disks,omitempty"`  // also stop the guests that have [NovaDisks]

	// StartsCompute lets nova-compute run again on a host that stays fenced. Guards of 0.6.0 ignore it.
	StartsCompute bool `json:"starts_compute,omitempty"`
}

// ExemptDisks returns what stands for the [NovaDisks] of one guest in [Order.Exempt]. It is no valid ID, so
// guards of 0.6.0 stop that guest all the same.
func ExemptDisks(guest string) string { return "disks:" + guest }

// Report is what a guard says about itself.
type Report struct {
	Obeyed    Version `json:"obeyed"` // the last order that the guard has stored and carried out
	Enforcing bool    `json:"enforcing,omitempty"`
	Problem   string  `json:"problem,omitempty"`
	Disks     bool    `json:"disks,omitempty"` // its stored order has Disks, and libvirt's hook knows that field
}

// Request asks one node for a grant.
type Request struct {
	Report

	Host  string `json:"host"`
	Token string `json:"token"`
	Uses  []Use  `json:"uses,omitempty"`  // of guests that wait to be resumed; at most [MaxUses]
	Check bool   `json:"check,omitempty"` // it only tests a configuration, so the node ignores the report
}

// Answer is a node's answer to a [Request].
type Answer struct {
	Node      string   `json:"node"`
	Granted   bool     `json:"granted"`
	State     Version  `json:"state"`           // of the node's committed state
	Voters    []string `json:"voters"`          // of its latest Raft configuration, sorted
	Addresses []string `json:"addresses"`       // host:port of their APIs, as far as they are known
	Order     *Order   `json:"order,omitempty"` // only if the guard has not obeyed all of it

	// Refused has the uses of the request that this host may no longer make.
	Refused []Use `json:"refused,omitempty"`

	// Revoked has at most [MaxRevoked] keys whose revocation is committed. Guards of 0.6.0 ignore it.
	Revoked []NodeKey `json:"revoked,omitempty"`
}

// MaxRevoked bounds [Answer].Revoked, so that an answer stays within what a guard reads.
const MaxRevoked = 1024

// NodeKey identifies the key of a node's certificate.
type NodeKey struct {
	Node string `json:"node"`
	Key  string `json:"key"` // SHA-256 of the certificate's SubjectPublicKeyInfo, in hex
}
