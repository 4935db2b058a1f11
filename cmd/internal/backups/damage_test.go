package backups_test

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/chunked"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

func TestARestoreNamesADamagedOrMissingChunk(t *testing.T) {
	t.Parallel()
	for _, compression := range chunked.Compressions() {
		s := smallStore(t, compression)
		b := s.save(1, newDisk(512*kib), nil)
		for _, number := range []string{"00001", "00002", "00003"} { // random, text and zeros
			name := s.file(b, "-"+number)
			good := read(t, name)
			flipped := bytes.Clone(good)
			flipped[len(good)-1] ^= 0x55
			for _, bad := range [][]byte{nil, good[:len(good)-1], flipped} {
				write(t, name, bad)
				refused(t, s.Restore(t.Context(), b, usedDisk(b.Size), anew()), "chunk "+number+" of backup "+b.ID+": damaged")
			}
			must(t, os.Remove(name))
			refused(t, s.Restore(t.Context(), b, usedDisk(b.Size), anew()), "chunk "+number+" of backup "+b.ID+": missing")
			write(t, name, good)
		}
	}
}

func TestForgedMetadataIsRefusedBeforeTheFirstWrite(t *testing.T) {
	t.Parallel()
	s, d := smallStore(t, chunked.Zlib), newDisk(256*kib)
	full := s.save(1, d, nil)
	d.scribble(3, 0, 70*kib)
	last := s.save(2, d, &full)
	for _, c := range []struct {
		of                    backupstore.Backup
		pattern, forged, want string
	}{
		{full, `"offset":0`, `"offset":-1`, "need a range"},
		{full, `"offset":65536`, `"offset":0`, "need a range"},
		{full, `"length":65536`, `"length":9223372036854775807`, "need a range"},
		{full, `"length":65536`, `"length":1`, "cover 4 of"},
		{full, `"md5":"\w+"`, `"md5":""`, "an MD5"},
		{full, `1-00001`, `2-00001`, "not a chunk of this backup"},
		{full, `-00001`, `-00001/../x`, "not a chunk of this backup"},
		{full, `1\.0\.0`, `2.0.0`, "not supported"},
		{full, `"backup_id":"a`, `"backup_id":"b`, "another backup"},
		{full, `nightly`, strings.Repeat("x", 5*mib), "damaged"},
		{full, `\]\}`, ``, "damaged"},
		{last, `"parent_id":"a`, `"parent_id":"b`, "the stored parent is"},
		{last, `\[\s*\{.*?\}\},`, `[`, "the store has more"},
	} {
		name := s.file(c.of, "_metadata")
		good, to := read(t, name), usedDisk(last.Size)
		write(t, name, regexp.MustCompile(c.pattern).ReplaceAllLiteral(good, []byte(c.forged)))
		refused(t, s.Restore(t.Context(), last, to, anew()), c.want)
		if !bytes.Equal(to.data, usedDisk(last.Size).data) {
			t.Errorf("%s: the volume was written", c.pattern)
		}
		write(t, name, good)
	}
}

func TestAForgedRecordReachesNoOtherBackup(t *testing.T) {
	t.Parallel()
	s, outside, d := smallStore(t, chunked.Zlib), smallStore(t, chunked.Zlib), newDisk(100*kib)
	b := s.save(1, d, nil)
	outside.save(1, d, nil)
	for _, place := range []backupstore.BackupPlace{
		{Container: b.Container, Key: ""},
		{Container: b.Container, Key: b.Key[:len(b.Key)-1]},
		{Container: "ab/cd", Key: b.ID + "/" + b.Key},
		{Container: b.Container + "/" + b.Key + "-00009", Key: b.Key},
		{Container: filepath.Join(outside.dir, b.Container), Key: b.Key},
		{Container: filepath.Join("..", filepath.Base(outside.dir), b.Container), Key: b.Key},
	} {
		forged := b
		forged.BackupPlace = place
		refused(t, s.tryDescribe(forged), "not allowed")
		refused(t, s.trySave(forged, d, anew()), "not allowed")
		must(t, s.Delete(t.Context(), forged))
	}
	must(t, os.Symlink(outside.dir, filepath.Join(s.dir, "link")))
	linked := b
	linked.Container = "link/" + b.Container
	refused(t, s.tryDescribe(linked), "escapes")
	refused(t, s.Delete(t.Context(), linked), "escapes")
	s.holds(b, d.data)
	outside.holds(b, d.data)
}

func TestARecordWithAnotherIDRestoresTheBackupButNeverChangesIt(t *testing.T) {
	t.Parallel()
	s, d := smallStore(t, chunked.Zlib), newDisk(100*kib)
	imported := s.save(1, d, nil)
	imported.ID = id(2)
	refused(t, s.trySave(imported, d, anew()), "another backup")
	must(t, s.Delete(t.Context(), imported))
	s.holds(imported, d.data)
}

func TestAnIncrementalBackupNeedsAWholeParentOfItsSize(t *testing.T) {
	t.Parallel()
	s, d := smallStore(t, chunked.Zlib), newDisk(100*kib)
	full, grown := s.save(1, d, nil), newDisk(200*kib)
	refused(t, s.trySave(s.locate(describe(2, grown, &full)), grown, anew()), "make a full backup")
	next, hashes := s.locate(describe(2, d, &full)), read(t, s.file(full, "_sha256file"))
	write(t, s.file(full, "_sha256file"), hashes[:len(hashes)-70])
	refused(t, s.trySave(next, d, anew()), "hashes of backup "+full.ID+": damaged")
	must(t, s.Delete(t.Context(), full))
	refused(t, s.trySave(next, d, anew()), full.ID+": missing")
}

func TestADamagedCheckpointFailsTheBackupAndGoesWithIt(t *testing.T) {
	t.Parallel()
	s, d, done := smallStore(t, chunked.Zlib), newDisk(smallSize), int64(0)
	b := s.locate(describe(1, d, nil))
	refused(t, s.trySave(b, &disk{data: d.data, breakAt: 2 * mib}, from(&done)), errDisk.Error())
	name := filepath.Join(s.dir, b.Container, objects.TempPrefix+b.Key+"-00001")
	write(t, name, bytes.Replace(read(t, name), []byte("a"), []byte("b"), 1))
	refused(t, s.trySave(b, d, from(&done)), "checkpoint at offset 0: damaged")
	refused(t, s.tryDescribe(b), "missing")
	must(t, s.Delete(t.Context(), b))
	if left := len(s.files()); left > 0 {
		t.Errorf("%d files are left", left)
	}
}

// The backup has one chunk, so no valid metadata can rearrange it.
func FuzzMetadata(f *testing.F) {
	s, d := smallStore(f, chunked.Zlib), newDisk(4*kib)
	b := s.save(1, d, nil)
	f.Add(read(f, s.file(b, "_metadata")))
	f.Add([]byte(`{"objects": [null, {}]}`))
	f.Fuzz(func(t *testing.T, metadata []byte) {
		write(t, s.file(b, "_metadata"), metadata)
		to := usedDisk(b.Size)
		_, _ = s.Describe(t.Context(), b) // it must not panic
		if err := s.Restore(t.Context(), b, to, anew()); err == nil && !bytes.Equal(to.data, d.data) {
			t.Error("restored other bytes")
		}
	})
}
