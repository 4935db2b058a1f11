package keep_test

import (
	"github.com/lockstep-storage/lockstep/fsm"
)

// clone copies a volume or a snapshot on storage that stalls. Meanwhile the owner disturbs the
// source, and the nodes may crash. The copy must have the data from the time of its request.
func (h *history) clone() {
	source, ok := h.usable()
	if !ok || !h.full {
		return
	}
	sn, snapped := h.usableSnapshot()
	if snapped {
		source, _ = h.state().Volume(sn.VolumeID)
	}
	v := fsm.Volume{
		ID: h.newID(), ProjectID: source.ProjectID, Size: source.Size, VolumeType: source.VolumeType, Replicated: source.Replicated,
		GroupID: source.GroupID, SourceVolumeID: source.ID,
	}
	number := h.volumes[source.ID].current
	if snapped && h.rng.IntN(2) == 0 {
		v.SourceVolumeID, v.SnapshotID, number = "", sn.ID, h.snapshots[sn.ID]
	}
	resume := h.stall(&source)
	id, err := h.do(fsm.CreateVolume{Volume: v})
	h.tell("clone %s of %s, snapshot %q: %v", id, source.ID, v.SnapshotID, err)
	if err != nil {
		resume()
		return
	}
	h.volumes[id] = &volume{}
	h.volumes[id].wrote(number)
	h.disturb(&source, &sn)
	h.resumeOrCrash(resume)
}

func (h *history) resumeOrCrash(resume func()) {
	if h.rng.IntN(2) == 0 {
		resume()
		return
	}
	h.reboot(resume)
	h.tell("all nodes crash")
}

// stall makes the driver's calls at the site of a volume wait, until the caller resumes them.
func (h *history) stall(v *fsm.Volume) (resume func()) {
	unlock, err := lockSite(v.ProviderLocation)
	h.must(err)
	h.stalled = true
	return func() {
		h.stalled = false
		h.must(unlock())
	}
}

// disturb asks to delete, overwrite or transfer a volume, or to delete its snapshot.
func (h *history) disturb(v *fsm.Volume, sn *fsm.Snapshot) {
	ways := []func(){func() { h.removeVolume(v.ID) }, func() { h.giveAway(v) }}
	if h.images != nil {
		ways = append(ways, func() { h.reimageVolume(v.ID) })
	}
	if sn.VolumeID == v.ID {
		ways = append(ways, func() { h.revertTo(sn) }, func() { h.ask(fsm.DeleteSnapshot{ID: sn.ID}) })
	}
	way, _ := pick(h, ways)
	way()
}
