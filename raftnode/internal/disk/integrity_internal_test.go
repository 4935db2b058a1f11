package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

const wroteEntries = 60

// wroteEntry returns one of the entries that [written] stores.
func wroteEntry(index uint64) *raft.Log {
	return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: fmt.Appendf(nil, "the quota of node%d", index)}
}

// written fills the stores in dir and closes them, as after a clean stop.
func written(t *testing.T, dir, logStore string) {
	t.Helper()
	s, err := OpenStores(storeConfig(dir, logStore))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Stable.SetUint64([]byte("CurrentTerm"), 1); err != nil {
		t.Fatal(err)
	}
	for i := range uint64(wroteEntries) {
		if err := s.Logs.StoreLog(wroteEntry(i + 1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.mark.write(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// readBack opens the stores in dir and compares every entry with what was written.
func readBack(t *testing.T, dir, logStore string) (refused error) {
	t.Helper()
	s, err := OpenStores(storeConfig(dir, logStore))
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }()
	if err := ReadLog(s.Logs, func(*raft.Log) error { return nil }); err != nil {
		return err
	}
	for i := range uint64(wroteEntries) {
		var got raft.Log
		want := wroteEntry(i + 1)
		if err := s.Logs.GetLog(i+1, &got); err != nil || got.Index != want.Index || got.Term != 1 || !bytes.Equal(got.Data, want.Data) {
			t.Errorf("opened without a word, and entry %d is %+v (%v)", i+1, got, err)
			return nil
		}
	}
	return nil
}

// One byte of the log is damaged. Either the byte did not matter and every entry is still
// there, or the node must refuse to start. It must never lose entries silently. For
// bbolt, the test damages only stored values, because damaged structures make bbolt
// panic, which is not silent.
func TestDamagedLogIsNeverShortenedInSilence(t *testing.T) {
	t.Parallel()
	for logStore, file := range map[string]string{LogStoreWAL: walDir + "/00000000000000000001-0000000000000000.wal", LogStoreBoltDB: boltFile} {
		t.Run(logStore, func(t *testing.T) {
			t.Parallel()
			whole := t.TempDir()
			written(t, whole, logStore)
			if err := readBack(t, whole, logStore); err != nil {
				t.Fatalf("an undamaged log is refused: %v", err)
			}
			content, err := os.ReadFile(filepath.Join(whole, file))
			if err != nil {
				t.Fatal(err)
			}
			content = content[:min(len(content), 1<<20)] // leaves out most of the space that raft-wal allocates
			offsets := everywhere(content)
			if logStore == LogStoreBoltDB {
				offsets = keptNames(content)
			}
			refused := 0
			for _, offset := range offsets {
				if opensDamaged(t, whole, logStore, file, slices.Concat(content[:offset], []byte{content[offset] ^ 0x40}, content[offset+1:])) != nil {
					refused++
				}
				if t.Failed() {
					t.Fatalf("with byte %d flipped", offset)
				}
			}
			t.Logf("%d of %d flipped bytes kept the log from being opened, the others meant nothing", refused, len(offsets))
			if refused == 0 {
				t.Error("no damage was noticed")
			}
		})
	}
}

// A run of set bits makes the numbers at the start of an entry too long for their decoder.
func TestOverwrittenLogIsRefusedWithoutAPanic(t *testing.T) {
	t.Parallel()
	const file = walDir + "/00000000000000000001-0000000000000000.wal"
	whole := t.TempDir()
	written(t, whole, LogStoreWAL)
	content, err := os.ReadFile(filepath.Join(whole, file))
	if err != nil {
		t.Fatal(err)
	}
	copy(content[walHeader+walFrame:], bytes.Repeat([]byte{0xff}, 12))
	if err := opensDamaged(t, whole, LogStoreWAL, file, content[:1<<20]); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("got %v, want a damaged entry", err)
	}
}

// everywhere returns 64 offsets in the used part of a file.
func everywhere(content []byte) (offsets []int) {
	used := len(bytes.TrimRight(content, "\x00"))
	for i := range 64 {
		offsets = append(offsets, used*i/64)
	}
	return offsets
}

// keptNames returns the offsets of the stored node names, some of which are in unused
// pages.
func keptNames(content []byte) (offsets []int) {
	for at := 0; ; {
		i := bytes.Index(content[at:], []byte("node"))
		if i < 0 || len(offsets) == 64 {
			return offsets
		}
		at += i + 1
		offsets = append(offsets, at)
	}
}

func opensDamaged(t *testing.T, whole, logStore, file string, damaged []byte) error {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{stableFile, probeFile, walDir + "/wal-meta.db"} {
		copied, err := os.ReadFile(filepath.Join(whole, name))
		if err != nil {
			continue // the other log store has no such file
		}
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, walDir), 0o750), os.WriteFile(filepath.Join(dir, name), copied, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if logStore == LogStoreBoltDB {
		if err := os.RemoveAll(filepath.Join(dir, walDir)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, file), damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	return readBack(t, dir, logStore)
}

func TestLogThatIsShorterThanItWas(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	written(t, dir, LogStoreWAL)
	cfg := storeConfig(dir, LogStoreWAL)
	s, err := OpenStores(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Logs.DeleteRange(50, wroteEntries); err != nil { // as Raft truncates the log, which also lowers the mark
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if s, err = OpenStores(cfg); err != nil {
		t.Fatalf("a log that Raft has shortened is refused: %v", err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, probeFile), fmt.Appendf(nil, "%020d\n", 50), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = OpenStores(cfg)
	testkit.WantError(t, err, "ends at 49")
}

// A snapshot of a newer release is intact. The node must neither use an older one instead,
// nor advise to empty the directory.
func TestSnapshotOfANewerFormat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	written(t, dir, LogStoreWAL)
	s, err := OpenStores(storeConfig(dir, LogStoreWAL))
	if err != nil {
		t.Fatal(err)
	}
	var state bytes.Buffer
	if _, err := fsm.NewState().WriteTo(&state); err != nil {
		t.Fatal(err)
	}
	snapshotOf(t, s, dir, 20)
	snapshotWith(t, s, dir, 40, strings.Replace(state.String(), "snapshot\x02\x01", "snapshot\x02"+string(rune(fsm.Format+1)), 1))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	_, err = OpenStores(storeConfig(dir, LogStoreWAL))
	if _, newer := errors.AsType[*fsm.FormatError](err); !newer || strings.Contains(err.Error(), remedy) {
		t.Errorf("got %v", err)
	}
}

// snapshotOf writes a snapshot up to index and returns its directory.
func snapshotOf(t *testing.T, s *Stores, dir string, index uint64) string {
	t.Helper()
	return snapshotWith(t, s, dir, index, "the whole state")
}

func snapshotWith(t *testing.T, s *Stores, dir string, index uint64, state string) string {
	t.Helper()
	sink, err := s.Snapshots.Create(1, index, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(sink, state); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "snapshots", sink.ID())
}

// The mark must never be beyond the end of a truncated log. After a crash in between, the
// node would refuse to start.
func TestMarkIsLoweredBeforeTheLogIsCutOff(t *testing.T) {
	t.Parallel()
	mark := &tailMark{path: filepath.Join(t.TempDir(), probeFile)}
	log := &guardedLog{LogStore: raft.NewInmemStore(), failed: func(err error) { t.Error(err) }, mark: mark}
	for index := range uint64(9) {
		if err := log.StoreLog(&raft.Log{Index: index + 1, Term: 1}); err != nil {
			t.Fatal(err)
		}
	}
	if err := mark.write(); err != nil {
		t.Fatal(err)
	}
	log.LogStore = cutLog{log.LogStore, func() {
		if content, err := os.ReadFile(mark.path); err != nil || strings.Trim(string(content), "0\n") != "5" {
			t.Errorf("when the log is cut off after entry 5, the mark on disk is %q, %v", content, err)
		}
	}}
	if err := log.DeleteRange(6, 9); err != nil {
		t.Error(err)
	}
}

// cutLog is a log that reports when it is truncated.
type cutLog struct {
	raft.LogStore
	cut func()
}

func (l cutLog) DeleteRange(first, last uint64) error {
	l.cut()
	return l.LogStore.DeleteRange(first, last)
}

func TestDamagedSnapshots(t *testing.T) {
	t.Parallel()
	flip := func(t *testing.T, path string) {
		t.Helper()
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		content[len(content)/2] ^= 0x40
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, test := range map[string]struct {
		damage  func(t *testing.T, snapshot string)
		keep    bool // whether the log reaches back to the older snapshot
		refused bool
		says    string
	}{
		"none": {damage: func(*testing.T, string) {}, keep: false, refused: false, says: ""},
		"its state, and the log does not reach back": {
			damage: func(t *testing.T, at string) {
				t.Helper()
				flip(t, at+"/state.bin")
			},
			keep:    false,
			refused: true,
			says:    "",
		},
		"its state, and the log reaches back": {
			damage: func(t *testing.T, at string) {
				t.Helper()
				flip(t, at+"/state.bin")
			},
			keep:    true,
			refused: false,
			says:    "using an older one and the log",
		},
		"its description": {
			damage: func(t *testing.T, at string) {
				t.Helper()
				if err := os.Truncate(at+"/meta.json", 10); err != nil {
					t.Fatal(err)
				}
			},
			keep:    false,
			refused: true,
			says:    "",
		},
		"it is gone in part": {
			damage: func(t *testing.T, at string) {
				t.Helper()
				if err := os.Remove(at + "/state.bin"); err != nil {
					t.Fatal(err)
				}
			},
			keep:    false,
			refused: true,
			says:    "",
		},
		"it was not finished": {
			damage: func(t *testing.T, at string) {
				t.Helper()
				if err := os.Mkdir(filepath.Dir(at)+"/1-99-1.tmp", 0o750); err != nil {
					t.Fatal(err)
				}
			},
			keep:    false,
			refused: false,
			says:    "unfinished snapshot removed",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			written(t, dir, LogStoreWAL)
			s, err := OpenStores(storeConfig(dir, LogStoreWAL))
			if err != nil {
				t.Fatal(err)
			}
			snapshotOf(t, s, dir, 20)
			newest := snapshotOf(t, s, dir, 40)
			if !test.keep {
				if err := s.Logs.DeleteRange(1, 40); err != nil {
					t.Fatal(err)
				}
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			test.damage(t, newest)
			var log testkit.Buffer
			cfg := storeConfig(dir, LogStoreWAL)
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log})
			s, err = OpenStores(cfg)
			if (err != nil) != test.refused || !strings.Contains(log.String(), test.says) {
				t.Errorf("opened: %v; log: %s", err, log.String())
			}
			if err == nil {
				_ = s.Close()
			}
		})
	}
}

func TestDirectoryEmptiedUnderARunningNodeEndsIt(t *testing.T) {
	t.Parallel()
	for name, harm := range map[string]func(dir string) error{
		"removed":         os.RemoveAll,
		"moved":           func(dir string) error { return os.Rename(dir, dir+".old") },
		"without its log": func(dir string) error { return os.Remove(filepath.Join(dir, walDir, "wal-meta.db")) },
		"with other votes": func(dir string) error {
			return WriteDurably(filepath.Join(dir, stableFile), nil)
		},
	} {
		cfg := storeConfig(t.TempDir(), LogStoreWAL)
		s, err := OpenStores(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if cfg.Watch.endProbe(s.probe()); cfg.Watch.Unusable() {
			t.Fatal(cfg.Watch.Failure())
		}
		if err := harm(cfg.Dir); err != nil {
			t.Fatal(err)
		}
		if cfg.Watch.endProbe(s.probe()); !errors.Is(cfg.Watch.Failure(), errEmptied) {
			t.Errorf("%s: %v, want %v", name, cfg.Watch.Failure(), errEmptied)
		}
		_ = s.Close() // its files are gone
	}
}
