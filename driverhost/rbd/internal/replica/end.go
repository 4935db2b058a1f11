package replica

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// sameMoment is how far apart the copies of one round of the mirror snapshot schedule may begin.
const sameMoment = 5 * time.Second

// End is the moment up to which an image has the writes of its volume.
type End struct {
	// At is when its last complete copy began. A replica does not know when the source took that snapshot.
	At time.Time `json:"at"`
	// Snapshot is the id of its last mirror snapshot as a replica. It is 0 if the image lacks no copy.
	Snapshot uint64 `json:"snapshot"`
	// Interrupted says that a later copy was rolled back.
	Interrupted bool `json:"interrupted,omitempty"`
}

// EndOfCopies returns the end of a replica that is ready for a forced promotion. It gets its snapshots, the oldest first.
func EndOfCopies(snapshots []cls.Snapshot) End {
	var end, previous End
	for _, s := range snapshots {
		switch {
		case s.Namespace != cls.NamespaceMirror:
		case s.DriversOrphan(): // the rollback has marked the interrupted copy as complete
			end = End{At: previous.At, Snapshot: s.ID, Interrupted: true}
		case s.Orphan():
		case s.Demoted:
			end = End{At: s.Created}
		default:
			previous = end
			end = End{At: s.Created, Snapshot: s.ID}
		}
	}
	return end
}

// Precedes reports whether a replica may lack writes that its source got before the end of one of the others.
func (e End) Precedes(others []End) bool {
	isLater := func(other End) bool { return other.At.Sub(e.At) > sameMoment }
	return e.Interrupted || (e.Snapshot != 0 && slices.ContainsFunc(others, isLater))
}
