package rbd

// imageState is the state of a mirrored image at one site.
type imageState struct {
	listed   bool // the site's roster has it: Lockstep has made it primary here, and not demoted it since
	expected bool // it is listed, and the Raft log says that its volume is active at this site
	primary  bool // Ceph says that it is primary
}

// wasSwitchedByHand reports whether someone other than Lockstep has demoted or promoted an image that
// should be primary at home. The other site has the zero state if it does not answer.
func wasSwitchedByHand(home, other imageState) bool {
	if !home.expected || other.expected { //mutant:rbd-left-behind-is-a-stray
		return false
	}
	// An image that is primary and listed at the other site is one that a failover has yet to demote.
	return !home.primary || (other.primary && !other.listed) //mutant:rbd-open-twice-unseen
}
