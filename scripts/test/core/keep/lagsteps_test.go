package keep_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/fsm"
)

// operate makes some operations of users, and applies the oracle after each.
func (h *lagHistory) operate(count int) {
	weighted := slices.Concat(
		slices.Repeat([]func(*fsm.Volume){h.writeAttached, h.eraseAndTransfer, h.restoreOver, h.revertOver}, 4),
		slices.Repeat([]func(*fsm.Volume){h.reimageOver, h.restoreHalfway, h.damageReplica}, 2),
		[]func(*fsm.Volume){h.saveSnapshot, h.saveBackup, h.cloneWatched, h.cloneSnapshot, h.toggleReplication, func(*fsm.Volume) { h.rest() }},
	)
	for range count {
		step, _ := pick(h.history, weighted)
		if v, ok := pick(h.history, h.openVolumes()); ok {
			step(&v)
			h.observe()
		}
	}
}

func (h *lagHistory) openVolumes() []fsm.Volume {
	return slices.DeleteFunc(slices.Collect(h.state().Volumes(0)), func(v fsm.Volume) bool { return !h.isOpen(&v) })
}

func (h *lagHistory) newKey(v *fsm.Volume) string {
	if v.VolumeType != "encrypted" && v.KeyID == "" {
		return ""
	}
	return h.newID()
}

// createWatched creates a volume of the first project, with a backup and later writes.
func (h *lagHistory) createWatched(v fsm.Volume) {
	v.ID = h.newID()
	v.ProjectID = projects()[0]
	v.KeyID = h.newKey(&v)
	v.Size = 1
	v.Replicated = true
	h.mustAsk(fsm.CreateVolume{Volume: v})
	h.watch(&v, content{})

	v, _ = h.state().Volume(v.ID)
	h.writeAttached(&v)
	h.saveBackup(&v)
	if v.KeyID == "" || h.rng.IntN(2) == 0 { // a snapshot with a former key prevents transfers
		h.saveSnapshot(&v)
	}
	h.writeAttached(&v)
}

func (h *lagHistory) watch(v *fsm.Volume, c content) {
	w := &watched{tenures: map[string]*tenure{}, current: c}
	w.tenureOf(v.ProjectID).add(c)
	h.watched[v.ID] = w
}

// writeAttached writes as a server does, which must attach the volume first.
func (h *lagHistory) writeAttached(v *fsm.Volume) {
	attachment := fsm.Attachment{ID: h.newID(), VolumeID: v.ID, Status: fsm.AttachAttached, Mode: "rw"}
	if _, err := h.do(fsm.CreateAttachment{Attachment: attachment}); err != nil {
		h.tell("attach %s: %v", v.ID, err)
		return
	}
	h.observe()

	h.writes++
	c := content{h.writes, h.writes}
	h.must(writeContent(v.ProviderLocation, c))
	h.tell("%s writes %d to %s", v.ProjectID, h.writes, v.ID)
	h.authors[h.writes] = v.ProjectID
	h.show(v.ProjectID, c)
	h.watched[v.ID].tenureOf(v.ProjectID).add(c)

	_, err := h.do(fsm.DeleteAttachments{VolumeID: v.ID})
	h.must(err)
	h.observe()
}

func (h *lagHistory) saveSnapshot(v *fsm.Volume) {
	sn := fsm.Snapshot{ID: h.newID(), VolumeID: v.ID, ProjectID: v.ProjectID}
	h.saved[sn.ID] = h.watched[v.ID].current
	h.ask(fsm.CreateSnapshot{Snapshot: sn})
}

func (h *lagHistory) saveBackup(v *fsm.Volume) {
	b := fsm.VolumeBackup{ID: h.newID(), VolumeID: v.ID, ProjectID: v.ProjectID, KeyID: h.newKey(v)}
	h.saved[b.ID] = h.watched[v.ID].current
	h.ask(fsm.CreateVolumeBackup{Backup: b})
}

// volumeLike returns a new volume with the owner and the type of another.
func (h *lagHistory) volumeLike(other *fsm.Volume) fsm.Volume {
	return fsm.Volume{
		ID: h.newID(), ProjectID: other.ProjectID, Size: other.Size, VolumeType: other.VolumeType, Replicated: other.Replicated,
		GroupID: other.GroupID, KeyID: h.newKey(other),
	}
}

func (h *lagHistory) cloneWatched(source *fsm.Volume) {
	v := h.volumeLike(source)
	v.SourceVolumeID = source.ID
	h.watch(&v, h.watched[source.ID].current)
	h.ask(fsm.CreateVolume{Volume: v})
}

func (h *lagHistory) cloneSnapshot(source *fsm.Volume) {
	s := h.state()
	id, _ := pick(h.history, s.VolumeSnapshots(source.ID))
	if sn, ok := s.Snapshot(id); ok {
		v := h.volumeLike(source)
		v.ProjectID = sn.ProjectID
		v.SnapshotID = id
		h.watch(&v, h.saved[id])
		h.ask(fsm.CreateVolume{Volume: v})
	}
}

// toggleReplication ends the replication of a volume, or begins it again. A lagging site keeps its old replica meanwhile.
func (h *lagHistory) toggleReplication(v *fsm.Volume) {
	if v.KeyID != "" || v.GroupID != "" {
		return
	}
	if v.Replicated {
		h.ask(fsm.RetypeVolume{ID: v.ID, Type: "plain"})
		h.operate(1)
	}
	h.ask(fsm.RetypeVolume{ID: v.ID, Type: "replicated"})
}

// eraseAndTransfer overwrites what the owner has in a volume, and gives the volume to another project.
func (h *lagHistory) eraseAndTransfer(v *fsm.Volume) {
	h.writeAttached(v)
	taker, _ := pick(h.history, slices.DeleteFunc(projects(), func(p string) bool { return p == v.ProjectID }))
	offer := fsm.Transfer{ID: h.newID(), VolumeID: v.ID, ProjectID: v.ProjectID, NoSnapshots: h.rng.IntN(2) == 0}
	if _, offered := h.ask(fsm.CreateTransfer{Transfer: offer, KeyID: h.newKey(v)}); !offered {
		return
	}
	if _, accepted := h.ask(fsm.AcceptTransfer{ID: offer.ID, ProjectID: taker, KeyID: h.newKey(v)}); !accepted {
		h.ask(fsm.DeleteTransfer{ID: offer.ID, KeyID: h.newKey(v)})
		return
	}

	// The taker gets the volume as it is now, and the snapshots that go with it.
	w := h.watched[v.ID]
	w.lastStep = afterTransfer
	w.tenures[taker] = &tenure{}
	w.tenures[taker].add(w.current)
	h.show(taker, w.current)
	s := h.state()
	for _, id := range s.VolumeSnapshots(v.ID) {
		if sn, _ := s.Snapshot(id); sn.ProjectID == taker {
			h.show(taker, h.saved[id])
		}
	}

	if given, _ := s.Volume(v.ID); h.rng.IntN(3) == 0 {
		h.writeAttached(&given)
	}
}

// beginOverwrite makes a request that replaces the content of a volume, and does not wait for its end.
func (h *lagHistory) beginOverwrite(v *fsm.Volume, cmd fsm.Command, result content, step situation) bool {
	failure := h.lastFailure(v.ID)
	_, err := h.do(cmd)
	h.tell("%s of %s with %v: %v", step, v.ID, result, err)
	if err == nil {
		h.watched[v.ID].awaited = &result
		h.watched[v.ID].failure = failure
		h.watched[v.ID].lastStep = step
	}
	return err == nil
}

func (h *lagHistory) reimageOver(v *fsm.Volume) {
	if v.KeyID != "" {
		return
	}
	image := h.image()
	result := content{head: h.images.number(image.ID)}
	h.authors[result.head] = v.ProjectID
	h.show(v.ProjectID, result)
	h.beginOverwrite(v, fsm.ReimageVolume{ID: v.ID, Image: image}, result, afterReimage)
}

func (h *lagHistory) revertOver(v *fsm.Volume) {
	s := h.state()
	for _, id := range s.VolumeSnapshots(v.ID) { // only the latest is accepted
		if sn, _ := s.Snapshot(id); sn.ProjectID == v.ProjectID {
			if h.beginOverwrite(v, fsm.RevertVolume{ID: v.ID, SnapshotID: id}, h.saved[id], afterRevert) {
				return
			}
		}
	}
}

func (h *lagHistory) restoreOver(v *fsm.Volume) { h.beginRestore(v) }

// beginRestore restores any fitting backup of the volume's owner. An encrypted volume gets that backup's key.
func (h *lagHistory) beginRestore(v *fsm.Volume) bool {
	fitting := slices.DeleteFunc(slices.Collect(h.state().VolumeBackups(0)), func(b fsm.VolumeBackup) bool {
		return !b.Usable() || b.ProjectID != v.ProjectID || (b.KeyID == "") != (v.KeyID == "")
	})
	b, ok := pick(h.history, fitting)
	if b.KeyID != "" && b.VolumeID == v.ID { // another volume's key is the rarer case
		b, _ = pick(h.history, fitting)
	}
	step := afterRestore
	if b.KeyID != "" && b.VolumeID != v.ID {
		step = afterNewKey
	}
	return ok && h.beginOverwrite(v, fsm.RestoreVolume{ID: v.ID, BackupID: b.ID, KeyID: h.newKey(v)}, h.saved[b.ID], step)
}

// writePause makes a job wait after its first write.
type writePause struct {
	writes  atomic.Int32
	resumed chan struct{}
}

func (h *lagHistory) pauseWrite([]byte) error {
	if p := h.pause.Load(); p != nil && p.writes.Add(1) > 1 {
		<-p.resumed
	}
	return nil
}

// interruptRestore begins a restore, lets the lagging site catch up with its first half, and calls
// meanwhile before the restore continues.
func (h *lagHistory) interruptRestore(v *fsm.Volume, meanwhile func()) {
	p := &writePause{resumed: make(chan struct{})}
	h.pause.Store(p)
	defer close(p.resumed)

	if target := h.target; h.beginRestore(v) && target != "" && !h.lost[target] {
		h.endLag()
		h.rest()
		h.halves[h.read(v)] = true
		h.beginLag(target)
	}
	meanwhile()
}

func (h *lagHistory) restoreHalfway(v *fsm.Volume) { h.interruptRestore(v, func() {}) }

func (h *lagHistory) loseDuringRestore(site string) {
	if v, ok := pick(h.history, h.openVolumes()); ok {
		h.interruptRestore(&v, func() { h.loseNow(site) })
	} else {
		h.loseNow(site)
	}
}

// damageReplica spoils a lagging replica, which no round can repair, and lets a drill find that.
func (h *lagHistory) damageReplica(v *fsm.Volume) {
	synctest.Wait()
	copies := h.copies()
	i := slices.IndexFunc(copies, func(c copyOf) bool { return c.id == v.ID && c.site == h.target && c.folder == "replicas" })
	if i < 0 || len(h.lost) > 0 || !v.Replicated || v.Site == h.target {
		return
	}
	id := fmt.Sprint("drill", h.state().Index())
	h.writes++
	h.must(spoil(copies[i].path, garbage+h.writes))
	h.watched[v.ID].damaged = true
	_, err := h.do(fsm.RequestDrill{ID: id, Cluster: cluster, Target: h.target})
	h.tell("damage the replica of %s at %s with %d, and drill: %v", v.ID, h.target, garbage+h.writes, err)

	// A drill waits ten intervals for a missing replica, which is longer than one wait.
	hasEnded := func(s *fsm.State) bool {
		_, open := s.OpenDrill(cluster)
		return !open
	}
	for range 4 {
		h.await(hasEnded)
	}
	r, _ := h.state().Run(id)
	if err != nil || !slices.ContainsFunc(r.Drill.Volumes, func(d fsm.DrilledVolume) bool { return d.ID == v.ID && d.Copied && !d.Equal }) {
		h.fail("undetected: the drill has not found the damage: %+v", r.Drill)
	}
}
