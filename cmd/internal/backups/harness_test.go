package backups_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/chunked"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/directory"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

func id(n int) string { return fmt.Sprintf("abcd0000-0000-4000-8000-%012d", n) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// refused checks that an error names a cause, and fails the job.
func refused(t testing.TB, err error, cause string) {
	t.Helper()
	if _, again := driverhost.RetryDelay(err); err == nil || again || !strings.Contains(err.Error(), cause) {
		t.Errorf("got %v (retried: %v), want a final error with %q", err, again, cause)
	}
}

// away checks that an error names a cause, and asks for another call.
func away(t testing.TB, err error, cause string) {
	t.Helper()
	if _, again := driverhost.RetryDelay(err); !again || !strings.Contains(err.Error(), cause) {
		t.Errorf("got %v (retried: %v), want a retry for %q", err, again, cause)
	}
}

// from continues at an offset, and keeps that up to date.
func from(done *int64) backupstore.Progress {
	return backupstore.Progress{From: *done, Reached: func(n, _ int64) { *done = n }}
}

func anew() backupstore.Progress { return from(new(int64)) }

// describe returns the record of backup n. Each hundred has its own volume.
func describe(n int, d *disk, parent *backupstore.Backup) backupstore.Backup {
	return backupstore.Backup{
		ID: id(n), VolumeID: id(9000 + n/100), Name: "nightly", Account: "project", Zone: "nova",
		Time: time.Unix(1_800_000_000, 0), Size: int64(len(d.data)), Parent: parent,
		Volume: backupstore.BackedUpVolume{
			Name: "données", Description: `a "quote"`, Bootable: true,
			Metadata: map[string]string{"a": "b"}, ImageMetadata: map[string]string{"os": "linux"},
		},
	}
}

// store is a store whose helpers fail the test.
type store struct {
	backupstore.Store

	t   testing.TB
	dir string
}

// smallSize gives [smallStore] two spans, and a short last block.
const smallSize = 2*mib + 200*kib + 512

// smallStore returns a directory with chunks of 64 KiB, and so spans of 2 MiB.
func smallStore(t testing.TB, compression string) store {
	dir := t.TempDir()
	return store{chunked.New(directory.New(dir, time.Minute), chunked.Format{Compression: compression, ChunkSize: 64 * kib, Flat: true}), t, dir}
}

func (s store) locate(b backupstore.Backup) backupstore.Backup {
	s.t.Helper()
	var err error
	b.BackupPlace, err = s.Locate(b)
	must(s.t, err)
	return b
}

func (s store) trySave(b backupstore.Backup, d backupstore.Disk, progress backupstore.Progress) error {
	_, err := s.Save(s.t.Context(), b, d, progress)
	return err
}

func (s store) tryDescribe(b backupstore.Backup) error {
	_, err := s.Describe(s.t.Context(), b)
	return err
}

func (s store) save(n int, d *disk, parent *backupstore.Backup) backupstore.Backup {
	s.t.Helper()
	b := s.locate(describe(n, d, parent))
	must(s.t, s.trySave(b, d, anew()))
	d.changed = nil
	return b
}

// holds checks a backup's bytes and its volume's metadata, and returns the restored disk.
func (s store) holds(b backupstore.Backup, want []byte) *disk {
	s.t.Helper()
	d := usedDisk(b.Size)
	must(s.t, s.Restore(s.t.Context(), b, d, anew()))
	if !bytes.Equal(d.data, want) {
		s.t.Errorf("backup %s restores other bytes", b.ID)
	}
	if got, err := s.Describe(s.t.Context(), b); err != nil || !reflect.DeepEqual(got, b.Volume) {
		s.t.Errorf("got %+v, %v, want %+v", got, err, b.Volume)
	}
	return d
}

func (s store) file(b backupstore.Backup, suffix string) string {
	return filepath.Join(s.dir, b.Container, b.Key+suffix)
}

// files returns the content of each file, by its name.
func (s store) files() map[string]string {
	all := map[string]string{}
	must(s.t, filepath.WalkDir(s.dir, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			all[entry.Name()] = string(read(s.t, name))
		}
		return err
	}))
	return all
}

func read(t testing.TB, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(name)
	must(t, err)
	return content
}

func write(t testing.TB, name string, content []byte) {
	t.Helper()
	must(t, os.WriteFile(name, content, 0o600))
}
