package keep_test

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// usable returns a volume that a user can work with, after the operator has enabled its cluster.
func (h *history) usable() (fsm.Volume, bool) {
	s := h.state()
	if !h.enabled(s) {
		return fsm.Volume{}, false
	}
	return pick(h, slices.DeleteFunc(slices.Collect(s.Volumes(0)), h.unusable))
}

func (h *history) unusable(v fsm.Volume) bool {
	return v.Status != fsm.StatusAvailable || h.lost[v.Site] || h.volumes[v.ID].deleted
}

func (h *history) enabled(s *fsm.State) bool {
	if cl, _ := s.Cluster(cluster); h.serves(s) && cl.Disabled {
		_, err := h.do(fsm.SetClusterDisabled{Cluster: cluster})
		h.must(err)
	}
	return h.serves(s)
}

// create returns the id of a new volume, or "".
func (h *history) create() string {
	s := h.state()
	if !h.enabled(s) {
		return ""
	}
	v := fsm.Volume{ID: h.newID(), Size: 1, VolumeType: "replicated", Replicated: true}
	switch kind := h.rng.IntN(6); {
	case kind == 0:
		v.VolumeType, v.Replicated = "plain", false
	case kind <= 2 && h.full:
		if v.GroupID = h.group(s); v.GroupID == "" {
			return ""
		}
	}
	cmd, known := fsm.CreateVolume{Volume: v}, &volume{}
	if h.images != nil && h.rng.IntN(4) == 0 {
		cmd.Image = h.image()
		known.wrote(h.images.number(cmd.Image.ID))
	}
	id, err := h.do(cmd)
	h.must(err)
	h.volumes[id] = known
	h.tell("create %s, %s, group %q, with write %d", id, v.VolumeType, v.GroupID, known.current)
	h.settle()
	if v, _ = h.state().Volume(id); v.Status == fsm.StatusAvailable && known.current == 0 {
		h.writeTo(&v)
	}
	return id
}

// group returns a replication group that is within reach, or a new one.
func (h *history) group(s *fsm.State) string {
	groups := slices.Collect(s.Moves(cluster, ""))
	if g, ok := pick(h, groups); ok && (len(groups) > 1 || h.rng.IntN(2) == 0) {
		if _, visible := s.VisibleGroup(g.ID); !visible || h.lost[g.From] {
			return ""
		}
		return g.ID
	}
	id, err := h.do(fsm.CreateGroup{Group: fsm.Group{ID: h.newID(), Cluster: cluster}})
	h.must(err)
	_, err = h.do(fsm.SetGroupReplication{ID: id, Enabled: true})
	h.must(err)
	return id
}

func (h *history) write() {
	if v, ok := h.usable(); ok {
		h.writeTo(&v)
	}
}

func (h *history) writeTo(v *fsm.Volume) {
	h.checkShown(v)
	h.writes++
	h.must(writeNumber(v.ProviderLocation, h.writes))
	h.volumes[v.ID].wrote(h.writes)
	h.authors[h.writes] = v.ProjectID
	h.tell("write %d to %s at %s", h.writes, v.ID, v.Site)
}

func (h *history) rest() {
	h.replicate()
	h.tell("a round of replication")
}

func (h *history) extend() {
	if v, ok := h.usable(); ok {
		_, err := h.do(fsm.ExtendVolume{ID: v.ID, Size: v.Size + 1})
		h.tell("extend %s: %v", v.ID, err)
	}
}

func (h *history) retype() {
	if v, ok := h.usable(); ok && h.full && v.GroupID == "" {
		to := map[bool]string{true: "plain", false: "replicated"}[v.Replicated]
		_, err := h.do(fsm.RetypeVolume{ID: v.ID, Type: to})
		h.tell("retype %s to %s: %v", v.ID, to, err)
	}
}

func (h *history) snapshot() {
	if v, ok := h.usable(); ok {
		id, err := h.do(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: h.newID(), VolumeID: v.ID, ProjectID: v.ProjectID}})
		h.snapshots[id] = h.volumes[v.ID].current
		h.tell("snapshot %s of %s: %v", id, v.ID, err)
	}
}

func (h *history) remove() {
	if v, ok := h.usable(); ok {
		h.removeVolume(v.ID)
	}
}

func (h *history) removeVolume(id string) {
	_, err := h.do(fsm.DeleteVolume{ID: id, Cascade: true})
	if err == nil && !h.retains {
		*h.volumes[id] = volume{deleted: true}
	}
	h.tell("delete %s: %v", id, err)
}
