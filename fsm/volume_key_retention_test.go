package fsm_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func backUpWithKey(key string) fsm.CreateVolumeBackup {
	cmd := backUp("b", "v")
	cmd.Backup.KeyID = key
	cmd.Backup.TypeID = "luks"
	return cmd
}

func (l *log) unusedKeys(keys ...string) string { return fmt.Sprint(l.s.UnusedKeys(keys)) }

func TestUnreplicatedWritesKeepTheirKey(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	create := encrypted("db", "before")
	create.Volume.Replicated = true
	l.done(create, backUpWithKey("k1"))
	lastWrite := l.now
	l.done(fsm.RestoreVolume{ID: "db", BackupID: "b", KeyID: "lost"})
	l.confirmsReplicas()
	l.claimed("f", "site-b")
	switched := l.completed("f", 0)
	switched.OldSite = fsm.OldSiteUnreachable
	l.do(switched)
	l.tell()
	l.done(fsm.RestoreVolume{ID: "db", BackupID: "b", KeyID: "after"}, fsm.DeleteVolume{ID: "db"})

	equal(t, "unused", l.unusedKeys("lost"), "[]")
	for _, writtenAt := range []fsm.Time{0, lastWrite} {
		k, _ := l.s.KeyOfLostWrites(dev, "default", "db", writtenAt)
		equal(t, "key and type of the copy", k.KeyID+" "+k.VolumeType, "lost luks")
	}
}

func TestAKeyStaysForDataWithoutARecord(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	l.conflict(fsm.SetVolumeKey{ID: "plain", KeyID: "k2"}, fsm.VolumeNotEncrypted)
	l.done(fsm.SetVolumeKey{ID: "v", KeyID: "k2"}, backUpWithKey("k2"))
	l.done(fsm.DeleteVolumeBackup{ID: "b", Forget: true}, fsm.DeleteVolume{ID: "v"})
	before := backup(t, l.s)
	l.done(encrypted("later", "k3"))
	l.do(l.upload(before))
	equal(t, "unused", l.unusedKeys("k1", "k2", "k3", "k4"), "[k4]")
}

func TestARestoreNeedsTheSameEncryptionFormat(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	other := fsm.VolumeType{ID: "dm", Name: "dm", Encryption: fsm.Encryption{ID: "e2", Provider: "plain"}}
	create := encrypted("w", "k2")
	create.Volume.VolumeType = other.Name
	l.done(fsm.CreateVolumeType{Type: other}, create, backUpWithKey("k3"))
	l.conflict(fsm.RestoreVolume{ID: "w", BackupID: "b"}, fsm.EncryptionDiffers)
}

func TestASnapshotKeepsAKeyThatItsVolumeHasForgotten(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	l.snapshot("s", "v")
	for i := range 70 { // more than the retired keys that a volume keeps
		l.done(fsm.ReimageVolume{ID: "v", Image: fsm.Image{ID: "i", Encrypted: true}, KeyID: fmt.Sprint("new", i)})
	}
	equal(t, "unused keys", l.unusedKeys("k1", "new0"), "[new0]")
}

// withReplicatedKey returns a log with the encrypted, replicated volume db, whose key is "first".
func withReplicatedKey(t *testing.T) *log {
	t.Helper()
	l := withKeys(t)
	create := encrypted("db", "first")
	create.Volume.Replicated = true
	l.done(create, backUpWithKey("k1"))
	return l
}

func (l *log) restoresWithKey(key string) {
	l.tb.Helper()
	l.done(fsm.RestoreVolume{ID: "db", BackupID: "b", KeyID: key})
	l.confirmsReplicas()
}

// keyOfCopy returns the retired key for a copy of db at the first site, as a replica that has read a snapshot has it.
func (l *log) keyOfCopy(writtenAt fsm.Time) string {
	k, _ := restored(l.tb, l.s).KeyOfLostWrites(dev, "default", "db", writtenAt)
	return k.KeyID
}

func TestNoClockChoosesTheKeyOfUnreplicatedWrites(t *testing.T) {
	t.Parallel()
	const hour = fsm.Time(time.Hour / time.Microsecond)
	l := withReplicatedKey(t)
	l.now += 10 * hour
	l.restoresWithKey("lost")
	l.now -= hour // each leader's clock is behind that of the last
	l.failsOver("f", "site-b")
	equal(t, "retired key while the volume still has it", l.keyOfCopy(l.now), "")

	// The key comes back, as by a revert, and is retired again.
	for _, key := range []string{"second", "lost", "third"} {
		l.now -= hour
		l.restoresWithKey(key)
	}
	for _, writtenAt := range []fsm.Time{0, 1, l.now, l.now + 100*hour} {
		equal(t, fmt.Sprint("key of a copy written at ", writtenAt), l.keyOfCopy(writtenAt), "lost")
	}
}

func TestEachFailoverLeavesACopyWithItsOwnKey(t *testing.T) {
	t.Parallel()
	l := withReplicatedKey(t)
	l.failsOver("away", "site-b")
	l.restoresWithKey("second")
	lateWrite := l.now
	l.failsOver("back", "default")
	equal(t, "key after the failback", l.keyOfCopy(lateWrite), "first")

	l.failsOver("again", "site-b")
	l.restoresWithKey("third")
	equal(t, "key of the first copy", l.keyOfCopy(lateWrite), "first")
	equal(t, "key of the second copy", l.keyOfCopy(l.now+1), "second")
}

func TestARefusedCopyOfAGroupRetiresNoKey(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	l.do(fsm.CreateGroupType{Type: fsm.GroupType{ID: "keyed", Name: "keyed"}},
		fsm.CreateGroup{Group: fsm.Group{ID: "g", ProjectID: "q", GroupType: "keyed", VolumeTypes: []string{"luks"}, Cluster: dev}})
	for _, id := range []string{"a", "b"} {
		create := encrypted(id, "key-"+id)
		create.Volume.ProjectID = "q"
		create.Volume.GroupID = "g"
		create.Volume.Replicated = true
		l.done(create)
	}

	// With a former primary, the key of each dropped volume is kept.
	l.claimed("f", "site-b")
	switched := l.completed("f", 0)
	switched.OldSite = fsm.OldSiteUnreachable
	l.do(switched)
	l.tell()
	l.do(fsm.SetClusterDisabled{Cluster: dev})

	// The quota admits the first copy, but not the second.
	l.do(fsm.SetQuota{ProjectID: "q", Limits: []fsm.Limit{{Resource: "volumes", Max: 3}}})
	cmd := groupCopy(l.s, "copy", "g")
	cmd.Group.ProjectID = "q"
	cmd.Copies[0].KeyID = "key-c"
	cmd.Copies[1].KeyID = "key-d"
	l.refused(cmd, fsm.ErrOverQuota)
}
