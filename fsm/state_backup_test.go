package fsm_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestBackupReturnsWhatWasSaved(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.everything(fsm.Format)
	var file bytes.Buffer
	if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "east", Node: "node1"}, l.s); err != nil {
		t.Fatal(err)
	}
	about, state, err := fsm.ReadBackup(iotest.HalfReader(bytes.NewReader(file.Bytes())))
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "deployment", about.Deployment, "east")
	equal(t, "index", about.Index, l.s.Index())
	equal(t, "state", digest(t, state), digest(t, l.s))
}

func TestDamagedBackupIsRejected(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v1", true)
	var file bytes.Buffer
	if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "east"}, l.s); err != nil {
		t.Fatal(err)
	}
	whole := file.Bytes()
	for at := range whole {
		changed := bytes.Clone(whole)
		changed[at] ^= 1
		if _, _, err := fsm.ReadBackup(bytes.NewReader(changed)); err == nil {
			t.Errorf("byte %d of %d is wrong, and nothing was noticed", at, len(whole))
		}
		if _, _, err := fsm.ReadBackup(bytes.NewReader(whole[:at])); err == nil {
			t.Errorf("only %d of %d bytes are there, and nothing was noticed", at, len(whole))
		}
	}
	if _, _, err := fsm.ReadBackup(strings.NewReader("more" + string(whole))); err == nil {
		t.Error("another file was accepted")
	}
}

func TestBackupOfANewerFormatIsNotDamaged(t *testing.T) {
	t.Parallel()
	var file bytes.Buffer
	if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "east"}, fsm.NewState()); err != nil {
		t.Fatal(err)
	}
	newer := bytes.Replace(file.Bytes(), []byte("snapshot\x02\x01"), []byte{'s', 'n', 'a', 'p', 's', 'h', 'o', 't', 2, fsm.Format + 1}, 1)
	_, _, err := fsm.ReadBackup(bytes.NewReader(newer))
	if _, ok := errors.AsType[*fsm.FormatError](err); !ok || strings.Contains(err.Error(), "damaged") {
		t.Errorf("got %v", err)
	}
}

func FuzzReadBackup(f *testing.F) {
	var file bytes.Buffer
	if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "east"}, fsm.NewState()); err != nil {
		f.Fatal(err)
	}
	f.Add(file.Bytes())
	f.Fuzz(func(t *testing.T, raw []byte) {
		if _, s, err := fsm.ReadBackup(bytes.NewReader(raw)); err == nil && s == nil {
			t.Error("neither a state nor an error")
		}
	})
}

const releasedBackup = "testdata/94e01b46/backup-1.snapshot"

func TestBackupOfVersion1Opens(t *testing.T) {
	t.Parallel()
	file := oldFile(t, releasedBackup)
	about, s, err := fsm.ReadBackup(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "deployment", about.Deployment, "east")
	cl, _ := s.Cluster("prod@files")
	equal(t, "site", cl.ActiveBackendID, "site-b")
	f, _ := s.Failover(cl.Failover)
	equal(t, "reason", f.Reason, "power maintenance")
	v, _ := s.Volume("83c57c23-f80b-5ddd-8f31-90cdd0a2507e")
	equal(t, "volume", v.Name, "db")
	var again bytes.Buffer
	if err := fsm.WriteBackup(&again, about, s); err != nil || !bytes.Equal(again.Bytes(), file) {
		t.Errorf("this release writes the same backup with other bytes: %v", err)
	}
}

func TestBackupOfANewerVersionIsRefused(t *testing.T) {
	t.Parallel()
	file := oldFile(t, releasedBackup)
	for version, want := range map[byte]string{1: "<nil>", 2: "has version 2"} {
		marked := append([]byte{file[0] + 1, 8, version}, file[1:len(file)-sha256.Size]...) // one more field in the head
		sum := sha256.Sum256(marked)
		if _, _, err := fsm.ReadBackup(bytes.NewReader(append(marked, sum[:]...))); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("version %d: got %v, want %s", version, err, want)
		}
	}
}
