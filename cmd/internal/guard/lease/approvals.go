package lease

import (
	"slices"
	"time"
)

const (
	// MaxUses keeps a [Request] within the 4 KiB that nodes of every release accept.
	MaxUses = 12
	// ApprovalAge is how long after its request an approval counts.
	ApprovalAge = Duration / 2
)

// NovaDisks stands among a guest's volumes for its disks in Nova's own RBD pool, which have no serial number.
// Guards store it. It is no valid ID, so no volume can have it.
const NovaDisks = "nova:disks"

// Use is a guest's use of a volume.
type Use struct {
	Guest  string `json:"guest"`
	Volume string `json:"volume"`
}

// Approval collects what the voters say about one [Use]. Like a lease, it needs a majority, because a
// single voter may not know of an evacuation. The zero value has no answers.
type Approval struct {
	grants  Grants
	end     time.Duration
	refused bool
}

// Add records the answer to a request that has named the use, and was sent after askedAt.
func (p *Approval) Add(use Use, a Answer, askedAt time.Duration) {
	if p.grants == nil {
		p.grants = Grants{}
	}
	if slices.Contains(a.Refused, use) { //mutant:guard-ignores-a-refused-volume
		delete(p.grants, a.Node)
		p.end = 0
		p.refused = true
		return
	}
	if leaseEnd := p.grants.Add(a, askedAt); leaseEnd != 0 {
		p.end = max(p.end, leaseEnd-Duration+ApprovalAge)
		p.refused = false
	}
}

// Holds reports whether a majority has recently approved the use.
func (p *Approval) Holds(now time.Duration) bool { return now < p.end } //mutant:old-approval-counts

// Refused reports whether a voter has refused the use since a majority last approved it.
func (p *Approval) Refused() bool { return p.refused }
