package keep_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// seedsPerBackupHistory thins these histories out, because each makes about ten backups.
const seedsPerBackupHistory = 5

func TestSimulatedBackups(t *testing.T) {
	t.Parallel()
	for seed := *first; seed < *first+*histories; seed += seedsPerBackupHistory {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			sites := storageIn(t, "/dev/shm")
			synctest.Test(t, func(t *testing.T) {
				d := simulate(t, sites, 1+int(seed%4)/3)
				defer func() { d.stop() }()
				h := &backupHistory{
					history: newHistory(t, seed, d, sites), sim: d,
					objects: map[string][]string{}, originals: map[string][]byte{},
					harmed: map[string]bool{}, volumeKeys: map[string]bool{},
				}
				h.setUp()
				h.runSteps()
			})
		})
	}
}

// backupHistory backs up and restores one volume, while its store, its keys, its sites and its nodes fail.
type backupHistory struct {
	*history

	sim      *simulation
	schedule fsm.BackupSchedule

	objects    map[string][]string // the files that each backup had when it finished
	originals  map[string][]byte   // the content of the files that are lost or corrupt now
	harmed     map[string]bool     // the backups that have ever lacked an object or their key
	volumeKeys map[string]bool     // every key that the volume has had
	lostKeys   []string
}

func (h *backupHistory) setUp() {
	h.full = true
	h.backedUp = map[string]int{}
	h.sim.reboot(h.sim.addCatalog)
	h.settle()

	// Members do not format a volume of the provider "plain", so the oracle can read its numbers.
	v := fsm.Volume{ID: h.newID(), Size: 1, VolumeType: "replicated", Replicated: true}
	if h.rng.IntN(4) > 0 {
		h.mustDo(fsm.SetEncryption{TypeID: "r", Encryption: fsm.Encryption{ID: "e", Provider: "plain"}})
		v.KeyID = h.newID()
		h.volumeKeys[v.KeyID] = true
	}
	h.volumes[v.ID] = &volume{}
	h.mustDo(fsm.CreateVolume{Volume: v})
	h.schedule = fsm.BackupSchedule{
		Name: "often", VolumeID: v.ID, Every: interval, Keep: 1 + h.rng.IntN(2), FullEvery: 1 + h.rng.IntN(3),
	}
	h.mustDo(fsm.SetBackupSchedule{Schedule: h.schedule})
	h.write()
	h.rest()
}

func (h *backupHistory) mustDo(cmd fsm.Command) {
	if _, accepted := h.ask(cmd); !accepted {
		h.fail("refused: %T", cmd)
	}
}

func (h *backupHistory) runSteps() {
	weighted := slices.Concat(
		slices.Repeat([]func(){h.backUpAsUser, h.backUpOnSchedule, h.restoreAny}, 4),
		slices.Repeat([]func(){h.loseObject, h.corruptObject, h.loseKey, h.repairAll, h.move, h.findSite}, 2),
		[]func(){h.deleteBackup, h.loseSite, h.reprotect, h.save, h.restoreSome, h.refoundSome},
	)
	for range *steps {
		step, _ := pick(h.history, weighted)
		step()
		h.settleAndCheck()
		h.checkFindings()
	}
}

// checkFindings checks that neither an outage nor the fault of another link counts against a backup.
func (h *backupHistory) checkFindings() {
	for b := range h.state().VolumeBackups(0) {
		if b.Usable() && b.Problem != nil && !h.harmed[b.ID] {
			h.fail("blamed: backup %s was never harmed: %v", b.ID, b.Problem)
		}
	}
}

func (h *backupHistory) someBackup() (fsm.VolumeBackup, bool) {
	v, _ := h.state().Volume(h.schedule.VolumeID)
	return pick(h.history, h.usableBackups(&v))
}

func (h *backupHistory) backUpAsUser() {
	if v, ok := h.usable(); ok {
		b := fsm.VolumeBackup{ID: h.newID(), VolumeID: v.ID, KeyID: h.copyKey(v.KeyID)}
		h.makeBackup(&v, b.ID, fsm.CreateVolumeBackup{Backup: b, Incremental: len(h.usableBackups(&v)) > 0})
	}
}

// makeBackup backs up a new write. The backup must be complete, whatever has happened to earlier ones.
func (h *backupHistory) makeBackup(v *fsm.Volume, id string, cmd fsm.Command) {
	h.writeTo(v)
	h.backedUp[id] = h.writes
	outcome := h.runJob(cmd)
	b, _ := h.state().VolumeBackup(id)
	if !b.Usable() {
		if outcome != jobTimedOut {
			h.fail("backup: %s is %q: %v", id, b.Status, b.Problem)
		}
		return
	}
	h.objects[id] = h.listObjects(&b)
	if h.chainHas(id, isMissing) {
		h.fail("broken: the new backup %s is available, and its chain lacks an object", id)
	}
}

// backUpOnSchedule does what the leader does in the next period of the schedule.
func (h *backupHistory) backUpOnSchedule() {
	h.rest()
	h.settle()
	v, ok := h.usable()
	if !ok {
		return
	}
	id := h.newID()
	h.makeBackup(&v, id, fsm.StartScheduledBackup{Schedule: h.schedule.Name, VolumeID: v.ID, BackupID: id})

	for range len(h.backedUp) { // a chain expires link by link
		expired := h.state().BackupSeries(&h.schedule, &v).Expired(fsm.TimeOf(time.Now()))
		if len(expired) == 0 {
			return
		}
		b, _ := h.state().VolumeBackup(expired[0])
		h.checkExpiry(&b)
		h.runDeletion(&b, fsm.ExpireBackup{ID: b.ID})
	}
}

// checkExpiry checks that retention spares users' backups, and leaves enough newer ones without a known fault.
func (h *backupHistory) checkExpiry(b *fsm.VolumeBackup) {
	if b.Schedule == "" {
		h.fail("expired: backup %s is a user's", b.ID)
	}
	s := h.state()
	kept := slices.DeleteFunc(s.BackupsOf(b.VolumeID), func(other fsm.VolumeBackup) bool {
		return other.Schedule == "" || h.backedUp[other.ID] <= h.backedUp[b.ID] || !s.Restorable(&other)
	})
	if b.Usable() && len(kept) < h.schedule.Keep {
		h.fail("expired: only %d restorable backups are newer than %s, want %d", len(kept), b.ID, h.schedule.Keep)
	}
}

func (h *backupHistory) deleteBackup() {
	if b, ok := h.someBackup(); ok && h.serves(h.state()) {
		h.runDeletion(&b, fsm.DeleteVolumeBackup{ID: b.ID})
		h.releaseKey(b.KeyID)
	}
}

// runDeletion checks that a backup's record goes only together with its objects.
func (h *backupHistory) runDeletion(b *fsm.VolumeBackup, cmd fsm.Command) {
	outcome := h.runJob(cmd)
	if left, exists := h.state().VolumeBackup(b.ID); exists {
		if outcome == jobHadStore {
			h.fail("undeleted: backup %s is %s: %v", b.ID, left.Status, left.Problem)
		}
		return
	}
	h.harmed[b.ID] = true // a state backup may bring the record back
	for _, path := range h.objects[b.ID] {
		delete(h.originals, path)
		if !isMissing(path) {
			h.fail("leaked: the deleted backup %s has left %s", b.ID, path)
		}
	}
}

func (h *backupHistory) restoreAny() {
	if b, ok := h.someBackup(); ok {
		h.restoreFrom(&b)
	}
}

// restoreFrom overwrites a new write. A sound backup must restore, and any other must leave the volume intact.
func (h *backupHistory) restoreFrom(b *fsm.VolumeBackup) {
	before, ok := h.usable()
	if !ok {
		return
	}
	h.writeTo(&before)
	known := h.volumes[before.ID]
	known.spare = append(known.spare, h.backedUp[b.ID]) // as for a revert
	outcome := h.runJob(fsm.RestoreVolume{ID: before.ID, BackupID: b.ID, KeyID: h.copyKey(b.KeyID)})

	after, _ := h.state().Volume(before.ID)
	number, err := readNumber(after.ProviderLocation)
	h.must(err)
	isRestored := number == h.backedUp[b.ID]
	isIncomplete := !h.sim.hasKey(b.KeyID) || h.chainHas(b.ID, isMissing)
	mayFail := isIncomplete || h.chainHas(b.ID, h.isHarmed) || outcome == jobTimedOut
	switch {
	case after.Status != fsm.StatusAvailable, !isRestored && number != known.current:
		h.fail("ruined: backup %s has left the volume %s, with write %d", b.ID, after.Status, number)
	case isRestored && isIncomplete:
		h.fail("unchecked: backup %s was restored without an object or its key", b.ID)
	case isRestored && h.state().BackupInDoubt(b.ID):
		h.fail("blamed: backup %s was restored, and keeps its finding", b.ID)
	case isRestored:
		known.wrote(number)
	case !mayFail:
		h.fail("unrestored: backup %s is sound", b.ID)
	}
	h.volumeKeys[after.KeyID] = true
	h.releaseKey(before.KeyID)
}
