package fsm_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// goldenEntries returns the entries of the newest golden log.
func goldenEntries(tb testing.TB) [][]byte {
	tb.Helper()
	text, err := os.ReadFile(goldenLog(fsm.Format))
	if err != nil {
		tb.Fatal(err)
	}
	var entries [][]byte
	for line := range strings.Lines(string(text)) {
		first, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if first == "digest" {
			break
		}
		entry, err := hex.DecodeString(rest)
		if err != nil {
			tb.Fatal(err)
		}
		entries = append(entries, entry)
	}
	return entries
}

func goldenState(tb testing.TB, format uint8) []byte {
	tb.Helper()
	snapshot, err := os.ReadFile(goldenSnapshot(format))
	if err != nil {
		tb.Fatal(err)
	}
	return snapshot
}

// FuzzDecode decodes any bytes. A decoded command must apply, and must survive another
// round trip unchanged.
func FuzzDecode(f *testing.F) {
	for i, entry := range goldenEntries(f) {
		if !testing.Short() || i%10 == 0 {
			f.Add(entry)
		}
	}
	snapshot := goldenState(f, fsm.Format)
	f.Fuzz(func(t *testing.T, entry []byte) {
		m, cmd, err := fsm.Decode(entry)
		if err != nil {
			if !errors.Is(err, fsm.ErrInvalid) {
				t.Fatalf("an error of another kind: %v", err)
			}
			return
		}
		again, err := fsm.Encode(m, cmd)
		if errors.Is(err, fsm.ErrTooLarge) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		m2, cmd2, err := fsm.Decode(again)
		if err != nil || m2 != m {
			t.Fatalf("second Decode: got %v, %v", m2, err)
		}
		third, err := fsm.Encode(m2, cmd2)
		if err != nil || !bytes.Equal(third, again) {
			t.Fatalf("%x encodes to %x after Decode: %v", again, third, err)
		}
		for _, s := range []*fsm.State{fsm.NewState(), read(t, snapshot)} {
			m.Index, m.Term = s.Index()+1, 1
			_ = s.Apply(m, cmd) // a refusal is fine too
			if digest(t, restored(t, s)) != digest(t, s) {
				t.Fatal("the snapshot restores a different state")
			}
		}
	})
}

func read(tb testing.TB, snapshot []byte) *fsm.State {
	tb.Helper()
	s, err := fsm.ReadState(bytes.NewReader(snapshot))
	if err != nil {
		tb.Fatal(err)
	}
	return s
}

// FuzzReadState reads any bytes as a snapshot. A state that it reads must be usable.
func FuzzReadState(f *testing.F) {
	f.Add(goldenState(f, fsm.Format))
	var empty bytes.Buffer
	if _, err := fsm.NewState().WriteTo(&empty); err != nil {
		f.Fatal(err)
	}
	f.Add(empty.Bytes())
	entries := goldenEntries(f)
	f.Fuzz(func(t *testing.T, snapshot []byte) {
		s, err := fsm.ReadState(bytes.NewReader(snapshot))
		if err != nil {
			return
		}
		l := &log{tb: t, s: s, index: s.Index(), term: 1, now: noon}
		s.Plan(l.sees())
		for svc := range s.Services() {
			s.Todo(svc.Host, 1)
		}
		for _, entry := range entries {
			m, cmd, err := fsm.Decode(entry)
			if err != nil {
				t.Fatal(err)
			}
			l.index++
			m.Index, m.Term = l.index, 1
			_ = s.Apply(m, cmd) // a refusal is fine too
		}
		digest(t, s)
	})
}

func TestDecodeSurvivesHostileBytes(t *testing.T) {
	t.Parallel()
	const create = 22 // the kind of CreateVolume
	huge := binary.BigEndian.AppendUint64([]byte{1, create, 0xa0, 0x9b}, 1<<62)
	for name, entry := range map[string][]byte{
		"nothing":                           nil,
		"no kind":                           {1},
		"no header":                         {1, create},
		"format 0":                          {0, create, 0xa0, 0xa0},
		"a newer format":                    {fsm.Format + 1, create, 0xa0, 0xa0},
		"kind 0":                            {1, 0, 0xa0, 0xa0},
		"an unknown kind":                   {1, 255, 0xa0, 0xa0},
		"an array of a huge size":           huge,
		"a map of a huge size":              append([]byte{1, create, 0xa0, 0xbb}, huge[4:]...),
		"a string of a huge size":           append([]byte{1, create, 0xa0, 0xa1, 1, 0x7b}, huge[4:]...),
		"deep nesting":                      append([]byte{1, create, 0xa0}, bytes.Repeat([]byte{0x81}, 1<<16)...),
		"deep nesting in the header":        append([]byte{1, create}, bytes.Repeat([]byte{0xa1, 1}, 1<<16)...),
		"deep nesting of tags":              append([]byte{1, create, 0xa0}, bytes.Repeat([]byte{0xc1}, 1<<16)...),
		"a body of another type":            {1, create, 0xa0, 0x01},
		"bytes after the body":              {1, create, 0xa0, 0xa0, 0xa0},
		"text that is not UTF-8":            {1, create, 0xa0, 0xa1, 1, 0xa1, 1, 0x62, 0xff, 0xfe},
		"more bytes than an entry may have": make([]byte, fsm.MaxEntry+1),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if _, cmd, err := fsm.Decode(entry); !errors.Is(err, fsm.ErrInvalid) {
				t.Errorf("got %v, %v", cmd, err)
			}
		})
	}
	for _, entry := range goldenEntries(t) {
		for n := range entry {
			if _, _, err := fsm.Decode(entry[:n]); !errors.Is(err, fsm.ErrInvalid) {
				t.Fatalf("the first %d bytes of %x: %v", n, entry, err)
			}
		}
	}
}

func TestAnUnknownFieldIsIgnored(t *testing.T) {
	t.Parallel()
	const abort = 10 // the kind of AbortFailover
	_, cmd, err := fsm.Decode([]byte{1, abort, 0xa0, 0xa2, 1, 0x61, 'f', 0x18, 99, 0x81, 1})
	if err != nil || cmd != (fsm.AbortFailover{ID: "f"}) {
		t.Errorf("got %v, %v", cmd, err)
	}
}

func TestAnEntryIsBounded(t *testing.T) {
	t.Parallel()
	large := fsm.VolumeResult{ProviderLocation: strings.Repeat("x", 4000)}
	_, err := fsm.Encode(fsm.Meta{}, fsm.StageResults{Results: slices.Repeat([]fsm.VolumeResult{large}, 300)})
	if !errors.Is(err, fsm.ErrTooLarge) {
		t.Errorf("got %v", err)
	}
}

func TestReadStateRefusesATornSnapshot(t *testing.T) {
	t.Parallel()
	snapshot := goldenState(t, fsm.Format)
	step := 31 // The fuzzing tries the others. Each read is of the whole snapshot.
	if testing.Short() {
		step *= 10
	}
	for n := 0; n < len(snapshot); n += step {
		if _, err := fsm.ReadState(bytes.NewReader(snapshot[:n])); err == nil {
			t.Fatalf("ReadState accepts the first %d of %d bytes as a whole snapshot", n, len(snapshot))
		}
	}
	for i := 0; i < len(snapshot); i += step {
		damaged := bytes.Clone(snapshot)
		damaged[i] ^= 0xff
		if s, err := fsm.ReadState(bytes.NewReader(damaged)); err == nil {
			digest(t, s) // only a panic is a failure
		}
	}
}

func TestReadStateNeedsLittleMemoryForHostileCounts(t *testing.T) {
	t.Parallel()
	preamble := append([]byte{0xa3, 1, 0x71}, "lockstep snapshot"...)
	preamble = append(preamble, 2, 1, 3, 0)
	count := binary.BigEndian.AppendUint64([]byte{0x1b}, 1<<62)
	head := append([]byte{0xa2, 1, 8, 2}, count...)
	for name, tail := range map[string][]byte{
		"records":        head,
		"section":        {0xa2, 1, 99, 2, 1},
		"array":          append([]byte{0x9b}, count[1:]...),
		"string":         append([]byte{0xa1, 1, 0x7b}, count[1:]...),
		"deep nesting":   bytes.Repeat([]byte{0x81}, 1<<16),
		"lone service":   {0xa2, 1, 2, 2, 1, 0xa1, 1, 0x61, 'x', 0xa1, 1, 12},
		"lone failover":  {0xa2, 1, 4, 2, 1, 0xa1, 1, 0x61, 'x', 0xa1, 1, 12},
		"another format": nil,
	} {
		t.Run(name, func(t *testing.T) {
			snapshot := append(bytes.Clone(preamble), tail...)
			if name == "another format" {
				snapshot[len(preamble)-3] = fsm.Format + 1
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			if _, err := fsm.ReadState(bytes.NewReader(snapshot)); err == nil {
				t.Error("ReadState accepts it as a whole snapshot")
			}
			runtime.ReadMemStats(&after)
			if grown := after.TotalAlloc - before.TotalAlloc; grown > 64<<20 {
				t.Errorf("ReadState allocated %d bytes", grown)
			}
		})
	}
}
