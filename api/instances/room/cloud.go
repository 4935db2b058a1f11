// Package room simulates the allocation of compute host capacity to servers.
//
// Nova's scheduler answers only by moving a server, and refuses to take a pinned one out of its zone.
// So a [Ledger] repeats those of its rules that Nova and Placement show, and [Unjudged] names the rest.
package room

import "strings"

// Class is a kind of resource in Placement.
type Class int

// The classes that every hypervisor reports.
const (
	VCPU Class = iota
	PCPU
	MemoryMB
	DiskGB
)

// String returns Placement's name.
func (c Class) String() string { return [...]string{"VCPU", "PCPU", "MEMORY_MB", "DISK_GB"}[c] }

// Amounts has a number for each [Class].
type Amounts [DiskGB + 1]int64

// Plus returns the sum.
func (a Amounts) Plus(b Amounts) Amounts {
	for c := range a {
		a[c] += b[c]
	}
	return a
}

// Minus returns the difference.
func (a Amounts) Minus(b Amounts) Amounts {
	for c := range a {
		a[c] -= b[c]
	}
	return a
}

// Covers reports whether a has enough of each class that is needed.
func (a Amounts) Covers(need Amounts) bool {
	for c := range a {
		if need[c] > max(a[c], 0) {
			return false
		}
	}
	return true
}

// Capacity is what Placement says about the compute hosts.
type Capacity struct {
	Hosts map[string]Stock // by name; one that is missing is full
	// Nested holds the servers that also use a device of their host, such as a GPU or the bandwidth of a port.
	Nested map[string]bool
	// Evacuated holds those that still have an allocation on a host from which they were evacuated.
	Evacuated map[string]bool

	// Providers has the id of each host's resource provider. It omits a host with several, whose aggregates
	// Nova does not copy.
	Providers map[string]string
	// Members has Placement's hosts of each aggregate that [Aggregate.GuidesScheduler], by its UUID.
	Members map[string]map[string]bool
	// MembersErr says why Members is incomplete.
	MembersErr error
}

// Stock is the free capacity of one host.
type Stock struct {
	Free       Amounts // with overcommitment
	Largest    Amounts // for one server
	SharedDisk bool    // another provider has its DISK_GB
	Traits     []string
}

// Aggregate is a set of compute hosts in Nova.
type Aggregate struct {
	Name     string
	Hosts    []string
	Metadata map[string]string
	ID       int64
	UUID     string // its name in Placement
}

// GuidesScheduler reports whether Nova's scheduler asks Placement for the hosts of the aggregate, or will
// after a failover.
func (a Aggregate) GuidesScheduler() bool {
	return a.SelectsHosts() || a.RequiresTraits() || a.hasKey("lockstep:")
}

// SelectsHosts reports whether some servers may use only hosts of such aggregates: those of a zone, or of a project.
func (a Aggregate) SelectsHosts() bool { return a.hasKey("availability_zone") || a.hasKey(tenantKey) }

// RequiresTraits reports whether the aggregate is isolated.
func (a Aggregate) RequiresTraits() bool { return a.hasKey("trait:") }

func (a Aggregate) hasKey(prefix string) bool {
	for key := range a.Metadata {
		if strings.HasPrefix(key, prefix) {
			return true
		}
	}
	return false
}

// Group is a server group of Nova.
type Group struct {
	ID, Name, Policy string
	PerHost          int // with AntiAffinity; 0 means 1
	Members          []string
}

// The policies of a group.
const (
	Affinity         = "affinity"
	AntiAffinity     = "anti-affinity"
	SoftAffinity     = "soft-affinity"
	SoftAntiAffinity = "soft-anti-affinity"
)

// Cloud is what a [Ledger] begins with.
type Cloud struct {
	Hosts      []string
	Capacity   *Capacity // nil if it is unknown: then every host has enough
	Aggregates []Aggregate
	Groups     []Group
	HostOf     func(server string) string
}
