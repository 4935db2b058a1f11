package keep_test

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// volume is what the users know about a volume, whatever the log says.
type volume struct {
	current int   // the number that a server must read
	older   bool  // a forced failover may have brought back other data since current was read
	owed    []int // numbers that no user has overwritten and no operator has given up
	spare   []int // numbers of which a copy at a lost site is enough
	deleted bool
}

// wrote notes a write over the current data.
func (v *volume) wrote(number int) {
	v.owed = append(slices.DeleteFunc(v.owed, func(n int) bool { return n == v.current }), number)
	v.current = number
}

// wroteBeside notes a write to a copy that is no longer the volume.
func (v *volume) wroteBeside(replaced, number int) {
	v.owed = append(slices.DeleteFunc(v.owed, func(n int) bool { return n == replaced && n != v.current }), number)
}

// check fails the history unless the rule holds.
func (h *history) check() {
	s := h.state()
	h.checkKept()
	if h.full {
		h.checkSpared()
	}
	h.checkScribbles()
	if !h.serves(s) {
		return
	}
	for v := range s.Volumes(0) {
		if site, lost := s.LostAt(v.ID); lost {
			h.checkLeft(&v, site)
		} else if !h.lost[v.Site] {
			h.checkShown(&v)
		}
	}
	h.checkSnapshots(s)
}

// exists reports whether a file has some data. It looks again before it says no, because drivers
// move files.
func (h *history) exists(is func(copyOf) bool) bool {
	for range 3 {
		if slices.ContainsFunc(h.seen, is) {
			return true
		}
		h.seen = h.copies()
	}
	return slices.ContainsFunc(h.seen, is)
}

// checkKept checks that the newest data of every volume exist.
func (h *history) checkKept() {
	h.seen = h.copies()
	h.notePromoted()
	for _, id := range slices.Sorted(maps.Keys(h.volumes)) {
		for _, number := range h.volumes[id].owed {
			if !h.exists(func(c copyOf) bool { return c.id == id && c.number == number }) {
				h.fail("destroyed: no file has write %d of volume %s", number, id)
			}
		}
	}
}

// checkLeft checks that a volume is at the site where it is said to have stayed.
func (h *history) checkLeft(v *fsm.Volume, site string) {
	known := h.volumes[v.ID]
	if known.deleted || known.older || h.blind || known.current == 0 {
		return
	}
	if !h.exists(func(c copyOf) bool { return c.id == v.ID && c.site == site && c.number == known.current }) {
		h.fail("misplaced: volume %s is said to be at %s, which lacks its write %d", v.ID, site, known.current)
	}
}

// checkShown checks a volume that is within reach as a server would find it.
func (h *history) checkShown(v *fsm.Volume) {
	known := h.volumes[v.ID]
	if v.Status == fsm.StatusError && !known.deleted && !known.older && !h.blind && known.current != 0 {
		h.fail("denied: volume %s is in error, and the storage has its write %d", v.ID, known.current)
	}
	if v.Status != fsm.StatusAvailable && v.Status != fsm.StatusAwaitingTransfer {
		return
	}
	file, err := os.Stat(v.ProviderLocation)
	switch {
	case err != nil:
		h.fail("missing: volume %s is available: %v", v.ID, err)
	case !strings.HasPrefix(v.ProviderLocation, h.path(v.Site)):
		h.fail("misdirected: volume %s is at %s, and servers are sent to %s", v.ID, v.Site, v.ProviderLocation)
	case file.Mode()&0o200 == 0:
		h.fail("closed: volume %s is available, and read-only at %s", v.ID, v.Site)
	case file.Size() != v.Size<<30:
		h.fail("size: volume %s is shown with %d GiB, and has %d bytes", v.ID, v.Size, file.Size())
	}
	sidecar, err := os.ReadFile(filepath.Join(v.ProviderLocation, "../../meta", filepath.Base(v.ProviderLocation)))
	if err == nil && bytes.Contains(sidecar, []byte(`"replicated":true`)) != v.Replicated {
		h.fail("replication: volume %s is shown as %s, and the storage says %s", v.ID, v.ReplicationStatus, sidecar)
	}
	number, err := readNumber(v.ProviderLocation)
	h.must(err)
	h.checkOwner(v, number)
	if number != known.current && !known.older && !known.deleted && !h.blind {
		h.fail("older: volume %s has write %d, want %d", v.ID, number, known.current)
	}
	known.current, known.older = number, false
}

// checkSnapshots checks that the site of each available snapshot has its data.
func (h *history) checkSnapshots(s *fsm.State) {
	for sn := range s.Snapshots(0) {
		v, _ := s.Volume(sn.VolumeID)
		if sn.Status != fsm.StatusAvailable || h.lost[v.Site] || v.Status != fsm.StatusAvailable {
			continue
		}
		if !h.exists(func(c copyOf) bool {
			return c.snapshot && c.id == sn.ID && c.site == v.Site && c.folder != "aside" && c.number == h.snapshots[sn.ID]
		}) {
			h.fail("snapshot: %s is available, and %s lacks its data", sn.ID, v.Site)
		}
	}
}

// giveUp notes that an operator has given up what a folder of a site holds. That does not include
// the data that a volume has, or will have again after a failback.
func (h *history) giveUp(s *fsm.State, site, folder string) {
	for _, c := range h.copies() {
		known, ok := h.volumes[c.id]
		if !ok || c.site != site || c.folder != folder {
			continue
		}
		known.spare = append(known.spare, c.number)
		_, recorded := s.Volume(c.id)
		if c.number == known.current && recorded && !known.older && !h.blind {
			continue
		}
		known.owed = slices.DeleteFunc(known.owed, func(n int) bool { return n == c.number })
		known.older = known.older || c.number == known.current
	}
}

// forced notes that a failover may have brought back older data of the volumes that it promoted.
// A volume that was out of reach before must return with all its data.
func (h *history) forced(before, after *fsm.State, group string) {
	for id, known := range h.volumes {
		v, recorded := after.Volume(id)
		_, was := before.LostAt(id)
		_, is := after.LostAt(id)
		if !recorded || v.Replicated && !was && !is && (group == "" || group == v.GroupID) || v.Status == fsm.StatusError && !is {
			known.older = true
			if *forgiving {
				known.owed = nil
			}
		}
	}
}
