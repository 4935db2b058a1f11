package keep_test

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ask makes a request and waits for its end, unless the storage stalls.
// It reports whether the request was accepted.
func (h *history) ask(cmd fsm.Command) (id string, accepted bool) {
	id, err := h.do(cmd)
	h.tell("%T%v %s: %v", cmd, cmd, id, err)
	if !h.stalled {
		h.settle()
	}
	return id, err == nil
}

// image returns an image with a number that nothing else has.
func (h *history) image() fsm.Image {
	h.writes++
	id := h.newID()
	h.images.numbers.Store(id, h.writes)
	return fsm.Image{ID: id, DiskFormat: h.diskFormat()}
}

func (h *history) reimage() {
	if v, ok := h.usable(); ok && h.images != nil {
		h.reimageVolume(v.ID)
	}
}

func (h *history) reimageVolume(id string) {
	image := h.image()
	h.overwrite(id, fsm.ReimageVolume{ID: id, Image: image}, h.images.number(image.ID))
}

func (h *history) revert() {
	if sn, ok := h.usableSnapshot(); ok {
		h.revertTo(&sn)
	}
}

func (h *history) revertTo(sn *fsm.Snapshot) {
	known := h.volumes[sn.VolumeID]
	known.spare = append(known.spare, h.snapshots[sn.ID]) // an outdated replica may have that number, too
	h.overwrite(sn.VolumeID, fsm.RevertVolume{ID: sn.VolumeID, SnapshotID: sn.ID}, h.snapshots[sn.ID])
}

// overwrite makes a request that gives a volume a number.
func (h *history) overwrite(id string, cmd fsm.Command, number int) {
	if _, accepted := h.ask(cmd); accepted {
		h.volumes[id].wrote(number)
	}
}

func (h *history) upload() {
	v, ok := h.usable()
	if !ok || h.images == nil {
		return
	}
	image := fsm.Image{ID: h.newID(), DiskFormat: h.diskFormat()}
	h.ask(fsm.UploadVolume{ID: v.ID, Image: image})
	if number := h.images.number(image.ID); number != h.volumes[v.ID].current {
		h.fail("upload: the image of %s has write %d, want %d", v.ID, number, h.volumes[v.ID].current)
	}
}

// usableSnapshot returns an available snapshot of a volume that a user can work with.
func (h *history) usableSnapshot() (fsm.Snapshot, bool) {
	s := h.state()
	sn, ok := pick(h, slices.Collect(s.Snapshots(0)))
	v, _ := s.Volume(sn.VolumeID)
	return sn, ok && sn.Status == fsm.StatusAvailable && h.enabled(s) && !h.unusable(v)
}

// readopt releases a snapshot, and adopts it as another.
func (h *history) readopt() {
	sn, ok := h.usableSnapshot()
	if !ok || !h.full {
		return
	}
	if _, accepted := h.ask(fsm.UnmanageSnapshot{ID: sn.ID}); !accepted {
		return
	}
	id, _ := h.ask(fsm.ManageSnapshot{Snapshot: fsm.Snapshot{ID: h.newID(), VolumeID: sn.VolumeID, Reference: "snapshot-" + sn.ID}})
	h.snapshots[id] = h.snapshots[sn.ID]
	if adopted, _ := h.state().Snapshot(id); adopted.Status != fsm.StatusAvailable {
		h.fail("adoption: the released snapshot %s is %q as %s", sn.ID, adopted.Status, id)
	}
}

func (h *history) copiesOf(sources []string) (all []fsm.Copy) {
	for _, id := range sources {
		all = append(all, fsm.Copy{ID: h.newID(), Source: id})
	}
	return all
}

func (h *history) snapshotGroup() {
	v, ok := h.usable()
	if !ok || v.GroupID == "" {
		return
	}
	id, _ := h.ask(fsm.CreateGroupSnapshot{GroupSnapshot: fsm.GroupSnapshot{ID: h.newID(), GroupID: v.GroupID}, Copies: h.copiesOf(h.state().GroupVolumes(v.GroupID))})
	s := h.state()
	gs, _ := s.GroupSnapshot(id)
	for _, id := range gs.Snapshots {
		sn, _ := s.Snapshot(id)
		h.snapshots[id] = h.volumes[sn.VolumeID].current
	}
}

// copyGroup creates a group from a group snapshot, or else from a group.
func (h *history) copyGroup() {
	v, ok := h.usable()
	if !ok || v.GroupID == "" {
		return
	}
	s := h.state()
	g, sources := fsm.Group{ID: h.newID(), SourceGroupID: v.GroupID}, s.GroupVolumes(v.GroupID)
	if gs, ok := pick(h, slices.Collect(s.GroupSnapshots(0))); ok {
		g.SourceGroupID, g.GroupSnapshotID, sources = "", gs.ID, gs.Snapshots
	}
	group, accepted := h.ask(fsm.CopyGroup{Group: g, Copies: h.copiesOf(sources)})
	if !accepted {
		return
	}
	s = h.state()
	for _, id := range s.GroupVolumes(group) {
		made, _ := s.Volume(id)
		number := h.snapshots[made.SnapshotID]
		if source, cloned := h.volumes[made.SourceVolumeID]; cloned {
			number = source.current
		}
		h.volumes[id] = &volume{}
		h.volumes[id].wrote(number)
	}
	h.ask(fsm.SetGroupReplication{ID: group, Enabled: true})
}
