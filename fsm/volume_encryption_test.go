package fsm_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func withLUKS(volumeType string) fsm.SetEncryption {
	return fsm.SetEncryption{TypeID: volumeType, Encryption: fsm.Encryption{ID: "e", Provider: "luks", Cipher: fsm.LUKSCipher}}
}

func encrypted(id, key string) fsm.CreateVolume {
	return fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: "p", Size: 1, Host: n1, VolumeType: "luks", KeyID: key}}
}

// withKeys returns a log with the volumes plain and v. The second has the key k1.
func withKeys(t *testing.T) *log {
	t.Helper()
	l := settled(t)
	l.volume("plain", false)
	l.done(offersStores(n1), fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "luks", Name: "luks"}}, withLUKS("luks"), encrypted("v", "k1"))
	return l
}

func TestAVolumeHasTheEncryptionOfItsType(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	l.done(backUp("b", "plain"))
	clone := encrypted("clone", "k2")
	clone.Volume.SourceVolumeID = "plain"
	for _, cmd := range []fsm.Command{
		encrypted("keyless", ""), clone, backUp("keyless", "v"),
		fsm.RetypeVolume{ID: "plain", Type: "luks"},
		fsm.RestoreVolume{ID: "v", BackupID: "b"},
		fsm.ReimageVolume{ID: "plain", Image: fsm.Image{ID: "i", Encrypted: true}},
	} {
		l.conflict(cmd, fsm.EncryptionDiffers)
	}
	l.conflict(fsm.SetEncryption{TypeID: "luks"}, fsm.VolumeTypeInUse)
	clone.Volume.SourceVolumeID = "v"
	l.do(clone, encrypted("blank", "k3"))
	equal(t, "what is formatted", fmt.Sprint(l.s.Owed(n1, 2)[0].Formats, l.s.Owed(n1, 2)[1].Formats), "false true")
}

func TestTheKeyFollowsTheBytes(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	keys := func() string { return fmt.Sprint(l.vol("v").KeyID, l.s.UnusedKeys([]string{"k1", "k2"})) }
	l.snapshot("s", "v")
	before := backup(t, l.s)
	l.do(fsm.ReimageVolume{ID: "v", Image: fsm.Image{ID: "i", Encrypted: true}, KeyID: "k2"})
	equal(t, "during the copy", keys(), "k1[]")
	l.finishOps(n1)
	l.do(l.upload(before))
	equal(t, "after the copy, and a restore of the state", keys(), "k2[]")
	l.conflict(offerOf("p"), fsm.SnapshotsNeedTheKey)
	l.done(fsm.RevertVolume{ID: "v", SnapshotID: "s"})
	equal(t, "after a revert", keys(), "k1[]")
	l.done(fsm.DeleteVolume{ID: "v", Cascade: true, Others: true})
	equal(t, "unused after the deletion", len(l.s.UnusedKeys([]string{"k1", "k2"})), 2)
}
