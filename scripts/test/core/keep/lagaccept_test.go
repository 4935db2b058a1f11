package keep_test

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// handleClosed lets users and the operator make requests about each volume that a failover has blocked.
// Whatever opens one, the oracle judges its bytes.
func (h *lagHistory) handleClosed() {
	attempts := []func(*fsm.Volume){
		h.writeAttached, h.cloneWatched, h.cloneSnapshot, h.saveSnapshot, h.saveBackup, h.restoreOver, h.reimageOver, h.revertOver,
		h.resetStatus, h.eraseAndTransfer, h.toggleReplication, func(*fsm.Volume) { h.rest() },
	}
	for _, v := range slices.Collect(h.state().Volumes(0)) {
		if v.Blocked == 0 {
			continue
		}
		for range 2 {
			attempt, _ := pick(h.history, attempts)
			attempt(&v)
			h.observe()
		}
		if h.rng.IntN(4) > 0 {
			h.acceptBlocked(v.ID)
			h.observe()
		}
	}
}

func (h *lagHistory) resetStatus(v *fsm.Volume) {
	h.ask(fsm.ResetVolume{ID: v.ID, Status: fsm.StatusAvailable})
}

// acceptBlocked first asks for the volume to stay with its present owner, and then for what the operator is shown.
func (h *lagHistory) acceptBlocked(id string) {
	s := h.state()
	v, _ := s.Volume(id)
	d, _ := s.Divergence(id, v.Site)
	for _, project := range slices.Compact([]string{v.ProjectID, d.Recipient(v.ProjectID)}) {
		if _, accepted := h.ask(fsm.AcceptVolume{ID: id, Causes: d.Causes.Names(), ProjectID: project}); !accepted {
			continue
		}
		now, _ := h.state().Volume(id)
		h.noteAccepted(&now)
		if now.ProjectID == v.ProjectID {
			h.reached(acceptedByOwner)
		} else {
			h.reached(acceptedBack)
		}
		return
	}
}
