package fsm_test

import (
	"fmt"
	"testing"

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
