package keep_test

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// backUp backs up a volume or a snapshot. While the job is stalled, users disturb its source, and the nodes may crash.
func (h *history) backUp() {
	v, ok := h.usable()
	if !ok || h.backedUp == nil {
		return
	}
	sn, snapped := h.usableSnapshot()
	b, number := fsm.VolumeBackup{ID: h.newID(), VolumeID: v.ID, ProjectID: v.ProjectID}, h.volumes[v.ID].current
	if snapped && sn.VolumeID == v.ID {
		b.SnapshotID, number = sn.ID, h.snapshots[sn.ID]
	}
	resume := h.stall(&v)
	if _, accepted := h.ask(fsm.CreateVolumeBackup{Backup: b, Incremental: len(h.usableBackups(&v)) > 0}); !accepted {
		resume()
		return
	}
	h.backedUp[b.ID] = number
	h.disturb(&v, &sn)
	h.resumeOrCrash(resume)
	h.settle()
	if b, _ = h.state().VolumeBackup(b.ID); !b.Usable() {
		h.fail("backup: %s is %s: %v", b.ID, b.Status, b.Problem)
	}
}

func (h *history) usableBackups(v *fsm.Volume) []fsm.VolumeBackup {
	return slices.DeleteFunc(h.state().BackupsOf(v.ID), func(b fsm.VolumeBackup) bool { return !b.Usable() || b.ProjectID != v.ProjectID })
}

// restoreVolume writes to a volume, and then gives it the number in one of its backups.
func (h *history) restoreVolume() {
	v, ok := h.usable()
	b, backedUp := pick(h, h.usableBackups(&v))
	if !ok || !backedUp {
		return
	}
	h.writeTo(&v)
	known := h.volumes[v.ID]
	known.spare = append(known.spare, h.backedUp[b.ID]) // as for a revert
	resume := h.stall(&v)
	h.overwrite(v.ID, fsm.RestoreVolume{ID: v.ID, BackupID: b.ID}, h.backedUp[b.ID])
	h.resumeOrCrash(resume)
}
