package rbd

// imageState is the state of a mirrored image at one site.
type imageState struct {
	listed   bool // in the site's roster
	expected bool // listed, and the log has it at this site
	primary  bool
}

// wasSwitchedByHand reports whether an image was switched by hand. The other site has the zero standing if it
// does not answer. An image that is open and listed there is one that a failover has yet to close.
func wasSwitchedByHand(home, other imageState) bool {
	if !home.expected || other.expected { //mutant:rbd-left-behind-is-a-stray
		return false
	}
	return !home.primary || other.primary && !other.listed //mutant:rbd-open-twice-unseen
}
