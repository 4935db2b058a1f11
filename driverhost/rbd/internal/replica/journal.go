package replica

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// maxSamples bounds the memory for a replica that stays behind.
const maxSamples = 256

// JournalHistory finds the recovery point of a replica with journal mirroring.
//
// Ceph reports positions in the journal, but no times, and the replica of a busy volume is always
// some entries behind. So the history remembers where the volume was at earlier times. Once the
// replica has passed such a position, it has every write up to that time.
type JournalHistory struct {
	pending []sample // positions that the replica has not reached, the oldest first
	last    cls.Position
	idle    bool
}

type sample struct {
	position cls.Position
	at       time.Time
}

// Add records that all writes before at are within the position of the volume. It returns the
// recovery point that the replica has reached since the last call, or zero if there is no new one.
func (h *JournalHistory) Add(at time.Time, volume, replica cls.Position) (recoveryPoint time.Time) {
	if volume.Before(h.last) { // mirroring was restarted, with a new journal
		h.pending = nil
	}
	if len(h.pending) == maxSamples {
		h.dropEverySecond()
	}
	h.pending = append(h.pending, sample{position: volume, at: at})

	reached := 0
	for _, s := range h.pending {
		if replica.Before(s.position) { //mutant:rbd-unsent-writes-count
			break
		}
		recoveryPoint = s.at
		reached++
	}
	h.pending = slices.Delete(h.pending, 0, reached)
	h.idle = len(h.pending) == 0 && volume == h.last
	h.last = volume
	return recoveryPoint
}

// Idle reports whether the replica has caught up, and nothing was written between the last two samples.
func (h *JournalHistory) Idle() bool { return h.idle }

// dropEverySecond halves the resolution, which can only make a recovery point older.
func (h *JournalHistory) dropEverySecond() {
	kept := len(h.pending) / 2
	for i := range kept {
		h.pending[i] = h.pending[2*i]
	}
	h.pending = h.pending[:kept]
}
