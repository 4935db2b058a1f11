package disk

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

const smallSegment = 4 << 10

// seal is a log whose last batch has sealed a segment. It contains the files from before
// and after that batch.
type seal struct {
	meta, newMeta []byte // wal-meta.db before and after the rotation
	name, next    string // file names of the segment and the next one
	before, after []byte // content of the segment
	acknowledged  uint64 // the last entry before the batch
	all           uint64 // the last entry in the batch
}

func entryAt(index uint64) *raft.Log {
	return &raft.Log{Index: index, Term: 1, Data: []byte(strings.Repeat(fmt.Sprintf("entry %d.", index), 6))}
}

func smallWAL(t *testing.T, dir string) (*walLog, error) {
	t.Helper()
	return openWAL(dir, newSegmentFS(fs.New(), dir), smallSegment, hclog.NewNullLogger())
}

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// sealed writes batches of three entries until one of them seals a segment.
func sealed(t *testing.T) seal {
	t.Helper()
	dir := t.TempDir()
	log, err := smallWAL(t, dir)
	if err != nil {
		t.Fatal(err)
	}
	var s seal
	segments := func() []string {
		all, err := filepath.Glob(filepath.Join(dir, "*.wal"))
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	s.name = filepath.Base(segments()[0])
	for last := uint64(0); ; last += 3 {
		s.meta, s.before, s.acknowledged = read(t, dir, "wal-meta.db"), read(t, dir, s.name), last
		if err := log.StoreLogs([]*raft.Log{entryAt(last + 1), entryAt(last + 2), entryAt(last + 3)}); err != nil {
			t.Fatal(err)
		}
		if at, _, err := readSegment(filepath.Join(dir, s.name)); err != nil {
			t.Fatal(err)
		} else if at.index > 0 {
			s.all = last + 3
			break
		}
	}
	if err := log.DeleteRange(s.all+1, s.all+1); err != nil { // waits for the rotation
		t.Fatal(err)
	}
	s.next = filepath.Base(segments()[1])
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	s.after, s.newMeta = read(t, dir, s.name), read(t, dir, "wal-meta.db")
	if len(s.after) > len(s.before) {
		s.before = append(s.before, make([]byte, len(s.after)-len(s.before))...)
	}
	return s
}

func readSegment(path string) (walTail, int64, error) {
	file, err := os.Open(path)
	if err != nil {
		return walTail{}, 0, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return walTail{}, 0, err
	}
	at, err := readTail(file)
	return at, info.Size(), err
}

// on writes the files of a log as a crash has left them. It checks that the log opens
// with all acknowledged entries, accepts more, and does so again after the next start.
// The interrupted batch must be there as a whole or not at all.
func (s seal) on(t *testing.T, what string, meta, tail []byte, more map[string][]byte) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "wal")
	if err := os.Mkdir(dir, 0o750); err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{"wal-meta.db": meta, s.name: tail}
	maps.Copy(files, more)
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var end uint64
	for start := range 2 {
		log, err := smallWAL(t, dir)
		if err != nil {
			t.Fatalf("%s: start %d: %v", what, start, err)
		}
		last, err := log.LastIndex()
		if start == 0 {
			end = last
		}
		if err != nil || last != end || !slices.Contains([]uint64{s.acknowledged, s.all}, last) && start == 0 {
			t.Errorf("%s: start %d: the log ends at %d, %v, want %d, or first %d or %d", what, start, last, err, end, s.acknowledged, s.all)
		}
		for range 2 { // the second time seals a segment, too
			var batch []*raft.Log
			for range 20 {
				end++
				batch = append(batch, entryAt(end))
			}
			if err := log.StoreLogs(batch); err != nil {
				t.Fatalf("%s: start %d: entries up to %d: %v", what, start, end, err)
			}
		}
		for i := uint64(1); i <= end; i++ {
			var got raft.Log
			if err := log.GetLog(i, &got); err != nil || string(got.Data) != string(entryAt(i).Data) {
				t.Fatalf("%s: start %d: entry %d of %d: %q, %v", what, start, i, end, got.Data, err)
			}
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// batch returns the range in which the segment differs before and after the batch.
func (s seal) batch() (from, to int) {
	for s.before[from] == s.after[from] {
		from++
	}
	to = len(s.after)
	for s.before[to-1] == s.after[to-1] {
		to--
	}
	return from, to
}

// A kill or a full disk may leave any prefix of the batch that seals a segment. The node
// must start with all acknowledged entries and keep working.
func TestAWALOpensWithAnyPrefixOfASeal(t *testing.T) {
	t.Parallel()
	s := sealed(t)
	from, to := s.batch()
	for cut := from; cut <= to; cut += 5 {
		torn := append(slices.Clone(s.after[:cut]), s.before[cut:]...)
		s.on(t, fmt.Sprintf("%d of %d bytes", cut-from, to-from), s.meta, torn, nil)
		if cut > smallSegment { // a full disk ends the file there
			s.on(t, fmt.Sprintf("%d of %d bytes, cut off", cut-from, to-from), s.meta, s.after[:cut], nil)
		}
	}
}

// The log must also open if the sectors of the batch reached the disk in another order.
func TestAWALOpensWithAnySectorsOfASeal(t *testing.T) {
	t.Parallel()
	const sector = 64 // smaller than a real sector, to test more of them
	s := sealed(t)
	from, to := s.batch()
	for missing := from / sector; missing*sector < to; missing++ {
		for _, also := range []int{0, 1, 2} {
			torn := slices.Clone(s.after)
			for _, m := range []int{missing, missing + also} {
				for i := max(from, m*sector); i < min(len(torn), (m+1)*sector); i++ {
					torn[i] = s.before[i]
				}
			}
			s.on(t, fmt.Sprintf("without sectors %d and %d", missing, missing+also), s.meta, torn, nil)
		}
	}
}

// The log must also open if the rotation to the next segment was interrupted at any
// point.
func TestAWALOpensAtAnyPointOfARotation(t *testing.T) {
	t.Parallel()
	s := sealed(t)
	s.on(t, "not begun", s.meta, s.after, nil)
	s.on(t, "without the next segment", s.newMeta, s.after, nil)
	s.on(t, "with an empty next segment", s.newMeta, s.after, map[string][]byte{s.next: nil})
	s.on(t, "with half of the next segment", s.newMeta, s.after, map[string][]byte{s.next: make([]byte, smallSegment/2)})
	s.on(t, "with the next segment", s.newMeta, s.after, map[string][]byte{s.next: make([]byte, smallSegment)})
	s.on(t, "with a segment that nothing names", s.meta, s.after, map[string][]byte{s.next: make([]byte, smallSegment/2)})
}

// TestAWALWhoseEndWasCutOffOpensAgain truncates the end of a log, as Raft does with
// entries that only a deposed leader had. It then opens a copy of the directory, as after
// kill -9.
func TestAWALWhoseEndWasCutOffOpensAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := OpenStores(storeConfig(dir, LogStoreWAL))
	if err != nil {
		t.Fatal(err)
	}
	defer closeStores(t, s)
	written := map[uint64]string{}
	term, next := uint64(1), uint64(1)
	for round := range 3 {
		for range 10 {
			written[next] = fmt.Sprintf("entry %d of term %d", next, term)
			if err := s.Logs.StoreLog(&raft.Log{Index: next, Term: term, Data: []byte(written[next])}); err != nil {
				t.Fatal(err)
			}
			next++
		}
		cut := next - uint64(round) - 1
		if err := s.Logs.DeleteRange(cut, next-1); err != nil {
			t.Fatal(err)
		}
		for ; next > cut; next-- {
			delete(written, next-1)
		}
		term++
	}
	if err := s.Stable.SetUint64([]byte("CurrentTerm"), term); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second time opens what the first one has cut off
		dir = copyOf(t, dir)
		checkLog(t, dir, written)
	}
}

// unsealing makes segments that truncate like those of raft-wal v0.4.0: without an index.
type unsealing struct{ types.SegmentFiler }

func (f unsealing) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := f.SegmentFiler.Create(info)
	return unsealed{w}, err
}

type unsealed struct{ types.SegmentWriter }

func (unsealed) ForceSeal() (uint64, error) { return 0, nil }

// The releases with raft-wal v0.4.0 leave a segment without an index when they truncate.
func TestAWALThatAnEarlierReleaseCutOffOpens(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	earlier, err := wal.Open(dir, wal.WithSegmentSize(smallSegment), wal.WithSegmentFiler(unsealing{segment.NewFiler(dir, fs.New())}))
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(
		earlier.StoreLogs([]*raft.Log{entryAt(1), entryAt(2), {Index: 3, Term: 1}}),
		earlier.DeleteRange(3, 3),
		earlier.StoreLog(entryAt(3)),
		earlier.Close(),
	)
	if err != nil {
		t.Fatal(err)
	}
	for start := range 2 {
		log, err := smallWAL(t, dir)
		if err != nil {
			t.Fatal(err)
		}
		for i := uint64(1); i <= 3; i++ {
			var got raft.Log
			if err := log.GetLog(i, &got); err != nil || string(got.Data) != string(entryAt(i).Data) {
				t.Errorf("start %d: entry %d: got %q, %v, want %q", start, i, got.Data, err, entryAt(i).Data)
			}
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func copyOf(t *testing.T, dir string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// checkLog opens a log, compares all entries, and checks that it accepts more.
func checkLog(t *testing.T, dir string, want map[uint64]string) {
	t.Helper()
	s, err := OpenStores(storeConfig(dir, LogStoreWAL))
	if err != nil {
		t.Fatal(err)
	}
	defer closeStores(t, s)
	last, err := s.Logs.LastIndex()
	if err != nil || last != uint64(len(want)) {
		t.Errorf("last index: got %d, %v, want %d", last, err, len(want))
	}
	for index, content := range want {
		var got raft.Log
		if err := s.Logs.GetLog(index, &got); err != nil || string(got.Data) != content {
			t.Errorf("entry %d: got %q, %v, want %q", index, got.Data, err, content)
		}
	}
	if err := s.Logs.StoreLog(&raft.Log{Index: last + 1, Term: 9}); err != nil {
		t.Errorf("append after the end: %v", err)
	}
	if err := s.Logs.DeleteRange(last+1, last+1); err != nil {
		t.Errorf("cut off the end again: %v", err)
	}
}
