package rbd

import (
	"bytes"
)

const sectorSize = 512

// standing is the state of a mirrored image at one site.
type standing struct {
	listed  bool // in the site's roster
	due     bool // listed, and the log has it at this site
	primary bool
}

// strayed reports whether an image was switched by hand. The other site has the zero standing if it
// does not answer. An image that is open and listed there is one that a failover has yet to close.
func strayed(home, other standing) bool {
	if !home.due || other.due { //mutant:rbd-left-behind-is-a-stray
		return false
	}
	return !home.primary || other.primary && !other.listed //mutant:rbd-open-twice-unseen
}

// damageIn returns the offset of a sector that a replica has wrong, or -1. The volume was read
// before and after the replica, which had caught up in between. A sector that has changed
// meanwhile proves nothing, and replication overwrites it.
func damageIn(before, replica, after []byte) int {
	for at := 0; at < len(before); at += sectorSize {
		end := min(at+sectorSize, len(before))
		if bytes.Equal(before[at:end], after[at:end]) && !bytes.Equal(before[at:end], replica[at:end]) { //mutant:rbd-write-hides-damage
			return at
		}
	}
	return -1
}
