package replica

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// sameMoment is how far apart the copies of one round of the mirror snapshot schedule may begin.
const sameMoment = 5 * time.Second

// End is the moment up to which a promoted replica has the writes of its source. The zero value precedes no other.
type End struct {
	// At is when its last complete copy began. The replica does not know when the source took that snapshot.
	At time.Time
	// Copied says that it has snapshot mirroring, and lacks the copy of a demotion.
	Copied bool
	// Interrupted says that a later copy was rolled back.
	Interrupted bool
}

// EndOfCopies returns the end of the copies that have followed a snapshot. It gets all snapshots of the image, the oldest first.
func EndOfCopies(snapshots []cls.Snapshot, after uint64) End {
	var end, previous End
	for _, s := range snapshots {
		switch {
		case s.ID <= after, !s.NonPrimary:
		case s.DriversOrphan(): // the rollback has marked the interrupted copy as complete
			end = End{At: previous.At, Copied: true, Interrupted: true}
		case !s.Orphan():
			previous = end
			end = End{At: s.Created, Copied: !s.Demoted}
		}
	}
	return end
}

// Precedes reports whether a replica may lack writes that its source got before the end of one of the others.
func (e End) Precedes(others []End) bool {
	isLater := func(other End) bool { return other.At.Sub(e.At) > sameMoment }
	return e.Interrupted || (e.Copied && slices.ContainsFunc(others, isLater))
}
