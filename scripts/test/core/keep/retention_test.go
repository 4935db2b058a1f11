package keep_test

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// retainAll makes a history retain every deleted volume. The oracle then demands a deleted volume's
// data until an operator purges the volume.
func (h *history) retainAll() {
	h.settle()
	_, err := h.do(fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}})
	h.must(err)
	h.retains = true
}

// retentionMoves returns the further steps of such a history, each as often as its weight says.
func (h *history) retentionMoves() []func() {
	if !h.retains {
		return nil
	}
	return slices.Repeat([]func(){h.remove, h.remove, h.removeGroup, h.undelete, h.undelete, h.purge}, 4)
}

func (h *history) removeGroup() {
	if v, ok := h.usable(); ok && v.GroupID != "" {
		_, err := h.do(fsm.DeleteGroup{ID: v.GroupID, Volumes: true})
		h.tell("delete group %s: %v", v.GroupID, err)
	}
}

func (h *history) undelete() {
	if v, ok := pick(h, slices.Collect(h.state().RetainedVolumes())); ok {
		_, err := h.do(fsm.UndeleteVolume{ID: v.ID})
		h.tell("undelete %s: %v", v.ID, err)
		h.must(err)
	}
}

func (h *history) purge() {
	s := h.state()
	v, ok := pick(h, slices.Collect(s.RetainedVolumes()))
	if !ok || !h.serves(s) || h.lost[v.Site] {
		return
	}
	_, err := h.do(fsm.PurgeVolume{ID: v.ID})
	h.tell("purge %s: %v", v.ID, err)
	if err != nil {
		return
	}
	*h.volumes[v.ID] = volume{deleted: true}
	h.settle()
	if _, exists := h.state().Volume(v.ID); exists {
		h.fail("unpurged: volume %s still has a record", v.ID)
	}
}
