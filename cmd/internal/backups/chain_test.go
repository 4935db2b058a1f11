package backups_test

import (
	"bytes"
	"crypto/md5"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/chunked"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

func TestEachBackupOfARandomChainRestoresItsBytes(t *testing.T) {
	t.Parallel()
	for seed, compression := range chunked.Compressions() {
		s, d, dice := smallStore(t, compression), newDisk(smallSize), rand.New(rand.NewPCG(uint64(seed), 0))
		var last *backupstore.Backup
		for n := range 4 {
			last = new(s.save(n, d, last))
			if restored := s.holds(*last, d.data); restored.zeroed.Load() < smallSize/2 {
				t.Errorf("%s: zeroed %d bytes, want the whole hole", compression, restored.zeroed.Load())
			}
			for range 2 * n { // the first incremental one is empty
				d.scribble(byte(dice.Int()), dice.Int64N(smallSize-99*kib), dice.Int64N(99*kib))
				clear(d.change(dice.Int64N(smallSize/4), dice.Int64N(200*kib)))
			}
		}
		for ; last != nil; last = last.Parent {
			must(t, s.Delete(t.Context(), *last))
			must(t, s.Delete(t.Context(), *last))
		}
		if left, err := os.ReadDir(filepath.Join(s.dir, "ab/cd")); err != nil || len(left) > 0 {
			t.Errorf("after the deletions: %v, %v", left, err)
		}
	}
}

func TestABackupReadsNeitherHolesNorUnchangedBlocks(t *testing.T) {
	t.Parallel()
	s, d := smallStore(t, chunked.Zlib), newDisk(smallSize)
	full := s.save(1, d, nil)
	if got := d.read.Swap(0); got > smallSize/3 {
		t.Errorf("the full backup read %d bytes", got)
	}
	d.scribble(3, 40*kib, 10)
	d.change(200*kib, 10) // to the same bytes
	count, err := s.Save(t.Context(), s.locate(describe(2, d, &full)), d, anew())
	if err != nil || count != 1 || d.read.Load() != 64*kib {
		t.Errorf("got %d chunks of %d bytes read, %v, want 1 of two blocks", count, d.read.Load(), err)
	}
}

func TestAContinuedBackupHasTheSameNamesAndBytes(t *testing.T) {
	t.Parallel()
	straight, broken, d := smallStore(t, chunked.Zstd), smallStore(t, chunked.Zstd), newDisk(smallSize)
	var last *backupstore.Backup
	for n := range 2 {
		d.scribble(byte(n), 2*mib-70*kib, 240*kib)
		last = new(straight.save(n, d, last))
		var done int64
		if err := broken.trySave(*last, &disk{data: d.data, vague: true, breakAt: smallSize - 1}, from(&done)); !errors.Is(err, errDisk) {
			t.Fatalf("got %v, want %v", err, errDisk)
		}
		refused(t, broken.tryDescribe(*last), "missing")
		rest := &disk{data: d.data, vague: true}
		for range 2 { // the answer to the first is lost
			must(t, broken.trySave(*last, rest, from(new(done))))
		}
		if got := rest.read.Load(); got != smallSize-2*mib {
			t.Errorf("read %d bytes again, want only the last span", got)
		}
		if !maps.Equal(straight.files(), broken.files()) {
			t.Errorf("the files of backup %d differ", n)
		}
	}
}

func TestALateWriterLeavesAFinishedBackupAsItIs(t *testing.T) {
	t.Parallel()
	s, d := smallStore(t, chunked.Zlib), newDisk(smallSize)
	b := s.locate(describe(1, d, nil))
	var finished map[string]string
	must(t, s.trySave(b, d, backupstore.Progress{Reached: func(done, _ int64) {
		if finished == nil {
			must(t, s.trySave(b, d, from(&done)))
			finished = s.files()
		}
	}}))
	if !maps.Equal(s.files(), finished) {
		t.Error("the late writer has changed the files")
	}
}

func TestARestoreContinuesFromEachReport(t *testing.T) {
	t.Parallel()
	s, d := smallStore(t, chunked.Zlib), newDisk(smallSize)
	full := s.save(1, d, nil)
	d.scribble(3, 2*mib-70*kib, 140*kib)
	b, to, reports := s.save(2, d, &full), usedDisk(smallSize), 0
	must(t, s.Restore(t.Context(), b, to, backupstore.Progress{Reached: func(done, _ int64) {
		reports++
		other := &disk{data: bytes.Clone(to.data)}
		must(t, s.Restore(t.Context(), b, other, from(new(done))))
		if !bytes.Equal(other.data, d.data) || other.zeroed.Load() > mib {
			t.Errorf("from %d: other bytes, or the first span again", done)
		}
	}}))
	if reports != 3 {
		t.Errorf("got %d reports, want 3", reports)
	}
}

// It is not parallel, because it counts the allocations of the whole process.
func TestALongChunkOfCinderIsNeverInMemory(t *testing.T) {
	s, d := smallStore(t, chunked.None), newDisk(32*mib)
	b := s.save(1, newDisk(kib), nil)
	b.Size = 32 * mib
	write(t, s.file(b, "-00001"), d.data)
	write(t, s.file(b, "_metadata"), fmt.Appendf(nil,
		`{"backup_id": %q, "objects": [{"%s-00001": {"compression": "none", "length": %d, "md5": "%x", "offset": 0}}], "version": "1.0.0", "volume_id": %q}`,
		b.ID, b.Key, b.Size, md5.Sum(d.data), b.VolumeID))
	to := usedDisk(b.Size)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	must(t, s.Restore(t.Context(), b, to, anew()))
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > 8*mib || !bytes.Equal(to.data, d.data) {
		t.Errorf("allocated %d bytes, or restored other bytes", took)
	}
}
