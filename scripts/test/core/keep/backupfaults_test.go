package keep_test

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// readKey stands in for Barbican, which has every key that was neither lost nor deleted.
func (d *simulation) readKey(_ context.Context, id string) ([]byte, error) {
	if !d.hasKey(id) {
		return nil, worker.ErrKeyMissing
	}
	return []byte(id), nil
}

func (d *simulation) hasKey(id string) bool {
	_, isMissing := d.missingKeys.Load(id)
	return !isMissing
}

// copyKey returns a new id for a key, or "" for none.
func (h *backupHistory) copyKey(id string) string {
	if id == "" {
		return ""
	}
	return h.newID()
}

// releaseKey deletes a key if the state calls it unused, as a node does after a request.
func (h *backupHistory) releaseKey(id string) {
	if len(h.state().UnusedKeys([]string{id})) == 0 {
		return
	}
	if h.volumeKeys[id] {
		h.fail("key: %s is deleted, though a volume, its lost writes or a state backup may need it", id)
	}
	h.sim.missingKeys.Store(id, true)
}

// loseKey takes the own key of a backup away.
func (h *backupHistory) loseKey() {
	b, ok := h.someBackup()
	if !ok || b.KeyID == "" || h.volumeKeys[b.KeyID] {
		return
	}
	h.sim.missingKeys.Store(b.KeyID, true)
	h.lostKeys = append(h.lostKeys, b.KeyID)
	h.harmed[b.ID] = true
	h.tell("lose the key of backup %s", b.ID)
	h.restoreFrom(&b)
}

// listObjects returns the files that a restore reads of one link.
func (h *backupHistory) listObjects(b *fsm.VolumeBackup) []string {
	prefix := filepath.Join(h.sim.storeDir, b.Container, b.Key)
	chunks, err := filepath.Glob(prefix + "-*")
	h.must(err)
	return append(chunks, prefix+"_metadata")
}

func (h *backupHistory) loseObject() { h.harmObject("lose", os.Remove) }

func (h *backupHistory) corruptObject() {
	h.harmObject("corrupt", func(path string) error { return writeNumber(path, scribble) })
}

func (h *backupHistory) harmObject(verb string, harm func(path string) error) {
	b, _ := h.someBackup()
	path, ok := pick(h.history, h.objects[b.ID])
	if !ok || h.isHarmed(path) {
		return
	}
	content, err := os.ReadFile(path)
	h.must(err)
	h.originals[path] = content
	h.harmed[b.ID] = true
	h.must(harm(path))
	h.tell("%s %s", verb, filepath.Base(path))
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return err != nil
}

func (h *backupHistory) isHarmed(path string) bool {
	return h.originals[path] != nil || isMissing(path)
}

// chainHas reports whether any object of a backup or its ancestors matches.
func (h *backupHistory) chainHas(id string, matches func(path string) bool) bool {
	return slices.ContainsFunc(h.state().BackupChain(id), func(link fsm.VolumeBackup) bool {
		return slices.ContainsFunc(h.objects[link.ID], matches)
	})
}

// repairAll brings back the lost keys, and the objects of backups that were not deleted meanwhile.
func (h *backupHistory) repairAll() {
	for _, path := range slices.Sorted(maps.Keys(h.originals)) {
		h.must(os.WriteFile(path, h.originals[path], 0o600))
	}
	for _, id := range h.lostKeys {
		h.sim.missingKeys.Delete(id)
	}
	clear(h.originals)
	h.lostKeys = nil
	h.tell("repair the store and Barbican")
}

// jobOutcome says what a request has met.
type jobOutcome int

const (
	jobRefused  jobOutcome = iota
	jobHadStore            // possibly after a short outage
	jobTimedOut            // the outage has outlasted the job's retries
)

// runJob makes a request and waits for its end. A third of the requests find the store unmounted.
func (h *backupHistory) runJob(cmd fsm.Command) jobOutcome {
	const longOutage = 12 * time.Minute
	outage, _ := pick(h.history, []time.Duration{0, 0, 0, 0, time.Minute, longOutage})
	if h.state().StoreStatus("vault").Marker.IsZero() {
		outage = 0 // nothing tells a bare mount point from a new store
	}

	dir := h.sim.storeDir
	if outage > 0 {
		h.must(os.Rename(dir, dir+".unmounted"))
		h.must(os.Mkdir(dir, 0o700))
	}
	_, err := h.do(cmd)
	h.tell("%T%v, with a store outage of %s: %v", cmd, cmd, outage, err)
	if outage > 0 {
		<-time.After(outage)
		synctest.Wait()
		h.resumeOrCrash(h.mountStore)
	}
	h.settle()

	switch {
	case err != nil:
		return jobRefused
	case outage == longOutage:
		return jobTimedOut
	default:
		return jobHadStore
	}
}

func (h *backupHistory) mountStore() {
	dir := h.sim.storeDir
	if err := os.Remove(dir); err != nil {
		h.fail("unmounted: a job has written to the bare mount point: %v", err)
	}
	h.must(os.Rename(dir+".unmounted", dir))
}
