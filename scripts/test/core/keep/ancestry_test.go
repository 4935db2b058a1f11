package keep_test

import (
	"errors"
	"maps"
	"os"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// These steps make copies that are no ancestors of their volumes. Chance alone would rarely do that.

// garbage is added to the numbers that a bad disk writes.
const garbage = 90000000

// protected returns a usable replicated volume, and another site within reach.
func (h *history) protected() (v fsm.Volume, target string, ok bool) {
	if v, ok = h.usable(); !ok || !v.Replicated || !h.full {
		return v, "", false
	}
	target, ok = pick(h, slices.DeleteFunc(h.reachable(), func(site string) bool { return site == v.Site }))
	return v, target, ok
}

// moveVolume fails a volume over: with its cluster, unless its group is elsewhere.
func (h *history) moveVolume(v *fsm.Volume, target string, mode fsm.Mode) {
	cmd := fsm.RequestFailover{ID: h.newID(), Cluster: cluster, Target: target, Mode: mode}
	if cl, _ := h.state().Cluster(cluster); cl.ActiveBackendID != v.Site {
		cmd.Group = v.GroupID
	}
	h.moveBy(cmd)
	h.settleAndCheck()
}

// damage spoils a replica that is up to date. A drill and a planned failover may follow.
func (h *history) damage() {
	v, target, ok := h.protected()
	if !ok {
		return
	}
	h.rest()
	h.settleAndCheck()
	i := slices.IndexFunc(h.seen, func(c copyOf) bool {
		return c.id == v.ID && c.site == target && c.folder == "replicas" && c.number == h.volumes[v.ID].current
	})
	if i < 0 {
		return
	}
	h.writes++
	h.must(spoil(h.seen[i].path, garbage+h.writes))
	h.tell("damage the replica of %s at %s with %d", v.ID, target, garbage+h.writes)
	if h.rng.IntN(2) == 0 {
		h.drillAt(target)
	}
	if h.rng.IntN(3) > 0 {
		h.moveVolume(&v, target, fsm.Planned)
	}
}

// writeLate keeps a volume open through a failover, and then writes to the old site's file. That
// write must survive, and a planned failback must not bring it into the volume.
func (h *history) writeLate() {
	v, target, ok := h.protected()
	if !ok {
		return
	}
	f, err := os.OpenFile(v.ProviderLocation, os.O_RDWR, 0)
	h.must(err)
	defer func() { h.must(f.Close()) }()
	mode, _ := pick(h, []fsm.Mode{fsm.Planned, fsm.Forced})
	h.moveVolume(&v, target, mode)
	if h.rng.IntN(2) == 0 {
		h.rest()
		h.settleAndCheck()
	}
	s := h.state()
	moved, _ := s.Volume(v.ID)
	if !h.serves(s) || h.unusable(moved) || moved.Site == v.Site {
		return
	}
	h.writes++
	replaced, err := numberIn(f)
	h.must(errors.Join(err, putNumber(f, h.writes)))
	h.tell("write %d over %d to %s, still open at %s", h.writes, replaced, v.ID, v.Site)
	h.authors[h.writes], h.late[h.writes] = v.ProjectID, replaced
	h.volumes[v.ID].wroteBeside(replaced, h.writes)
	if h.rng.IntN(2) == 0 {
		h.moveVolume(&moved, v.Site, fsm.Planned)
	}
}

// notePromoted notes the late writes whose file is the volume again, as after a forced failback.
// What they have replaced is then an ancestor, which a user has overwritten.
func (h *history) notePromoted() {
	for _, c := range h.seen {
		replaced, late := h.late[c.number]
		if !late || c.folder != "volumes" {
			continue
		}
		if file, err := os.Stat(c.path); err == nil && file.Mode()&0o200 != 0 {
			known := h.volumes[c.id]
			known.owed = slices.DeleteFunc(known.owed, func(n int) bool { return n == replaced })
			delete(h.late, c.number)
		}
	}
}

// fleeToOlder loses the site of a volume, and fails over to a site that lacks what the third has.
func (h *history) fleeToOlder() {
	v, target, ok := h.protected()
	if !ok || len(h.lost) > 0 {
		return
	}
	if cl, _ := h.state().Cluster(cluster); cl.ActiveBackendID == target {
		return
	}
	h.must(h.lose(target))
	h.tell("lose %s", target)
	h.writeTo(&v)
	h.rest()
	h.must(h.lose(v.Site))
	h.must(h.find(target))
	h.tell("lose %s, find %s", v.Site, target)
	h.settleAndCheck()
	h.moveVolume(&v, target, fsm.Forced)
	h.rest()
}

// checkSpared checks that the sites within reach keep what they had at the last check. A copy at
// a lost site is no excuse, because that site may never return.
func (h *history) checkSpared() {
	near := func(c copyOf) bool { return !h.lost[c.site] || !h.lostBefore[c.site] }
	for _, was := range h.before {
		known, ok := h.volumes[was.id]
		if !ok || !near(was) || !slices.Contains(known.owed, was.number) || slices.Contains(known.spare, was.number) {
			continue
		}
		if !h.exists(func(c copyOf) bool { return c.id == was.id && c.number == was.number && near(c) }) {
			h.fail("overwritten: %s had write %d of volume %s, and now only a lost site has it", was.site, was.number, was.id)
		}
	}
	h.before, h.lostBefore = h.seen, maps.Clone(h.lost)
}
