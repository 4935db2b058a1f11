package audit_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// node is a running audit log.
type node struct {
	*audit.Log

	stop func()
}

// start runs a log with small files until the test calls stop.
func start(t *testing.T, dir string, files int) node {
	t.Helper()
	l := audit.New(audit.Config{Node: "node1", Dir: dir, FileSize: 1000, Files: files, Logger: hclog.NewNullLogger()})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	return node{l, func() {
		t.Helper()
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}}
}

func (n node) record(from, to int) {
	for i := from; i <= to; i++ {
		n.Record(api.Decision{At: time.Unix(int64(i), 0).UTC(), User: fmt.Sprint("user", i), Method: "POST", Path: "/v1/failovers", Status: 202})
	}
}

// dropped returns the metric of the decisions that the files lack.
func (n node) dropped(t *testing.T) float64 {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(n.Dropped())
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families[0].GetMetric()[0].GetCounter().GetValue()
}

func verify(t *testing.T, dir string) audit.Report {
	t.Helper()
	report, err := audit.Verify(dir)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestTheChainContinuesAcrossFilesAndRestarts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "a[u]dit") // the name is no pattern
	for run := range 5 {
		n := start(t, dir, 100)
		n.record(10*run+1, 10*run+10)
		n.stop()
	}
	report := verify(t, dir)
	if report.Records != 50 || report.First != 1 || report.Last != 50 || report.Files < 5 || len(report.Problems) > 0 {
		t.Errorf("got %+v", report)
	}
	last, err := audit.Tail(dir, 12)
	if err != nil || len(last) != 12 || last[0].User != "user39" || last[11].User != "user50" {
		t.Errorf("got %+v, %v", last, err)
	}
	n := start(t, dir, 3)
	n.record(51, 70)
	n.stop()
	report = verify(t, dir)
	if report.Files != 3 || report.Last != 70 || report.First == 1 || len(report.Problems) > 0 {
		t.Errorf("with three files: %+v", report)
	}
}

// Decisions that wait together share a write.
func TestABurstEndsEachFileAfterTheRecordThatFillsIt(t *testing.T) {
	t.Parallel()
	const size, burst = 1000, 150
	dir := t.TempDir()

	// In simulated time, a slow disk does not reach the limit of a stop.
	synctest.Test(t, func(t *testing.T) {
		l := audit.New(audit.Config{Node: "node1", Dir: dir, FileSize: size, Files: burst, Logger: hclog.NewNullLogger()})
		node{Log: l}.record(1, burst)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := l.Run(ctx); err != nil {
			t.Fatal(err)
		}
	})

	if report := verify(t, dir); report.Records != burst || len(report.Problems) > 0 {
		t.Errorf("got %+v", report)
	}
	files, err := audit.Files(dir)
	if err != nil {
		t.Fatal(err)
	}
	for i, file := range files {
		text, err := os.ReadFile(file)
		lastBegins := bytes.LastIndexByte(bytes.TrimSpace(text), '\n') + 1
		if err != nil || lastBegins >= size || len(text) < size && i < len(files)-1 {
			t.Errorf("%s has %d bytes, and its last record begins at %d: %v", file, len(text), lastBegins, err)
		}
	}
}

func TestARecordIsInItsFileBeforeTheAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		n := start(t, dir, 100)
		defer n.stop()
		for i := 1; i <= 20; i++ {
			n.record(i, i)
			if got := verify(t, dir); got.Records != i || got.Unclosed {
				t.Fatalf("after %d decisions: %+v", i, got)
			}
		}
	})
}

// A copy of the directory of a running node is what a crash would leave.
func TestVerifySaysWhereACrashMayHaveLostRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, crashed := t.TempDir(), t.TempDir()
		n := start(t, dir, 100)
		n.record(1, 3)
		if err := os.CopyFS(crashed, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		n.stop()
		if got := verify(t, dir); got.Unclosed || got.Unclean != nil {
			t.Errorf("after a stop: %+v", got)
		}
		if got := verify(t, crashed); !got.Unclosed {
			t.Errorf("after the crash: %+v", got)
		}
		for range 2 {
			n = start(t, crashed, 100)
			n.record(4, 4)
			n.stop()
		}
		if got := verify(t, crashed); got.Unclosed || !slices.Equal(got.Unclean, []uint64{4}) || got.Last != 6 || len(got.Problems) > 0 {
			t.Errorf("after two restarts: %+v", got)
		}
	})
}

// TestEveryEditIsFound removes, changes and swaps each line in turn.
func TestEveryEditIsFound(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := start(t, dir, 100)
	n.record(1, 12)
	n.stop()
	files, err := audit.Files(dir)
	if err != nil {
		t.Fatal(err)
	}
	record := 0
	for at, path := range files {
		whole, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		lines := slices.Collect(bytes.Lines(whole))
		for i, line := range lines {
			record++
			edits := map[string][][]byte{"changed": slices.Replace(slices.Clone(lines), i, i+1, bytes.Replace(line, []byte("user"), []byte("root"), 1))}
			if record < 12 { // only the node's log shows what happened to the last one
				edits["missing"] = slices.Delete(slices.Clone(lines), i, i+1)
				edits["was replaced"] = slices.Replace(slices.Clone(lines), i, i+1, forged(line))
			}
			if i > 0 {
				swapped := slices.Clone(lines)
				swapped[i-1], swapped[i] = swapped[i], swapped[i-1]
				edits["stands after"] = swapped
			}
			for says, edited := range edits {
				if err := os.WriteFile(path, bytes.Join(edited, nil), 0o600); err != nil {
					t.Fatal(err)
				}
				report := verify(t, dir)
				named := func(p audit.Problem) bool {
					return strings.Contains(p.Message, says) && strings.Contains(p.String(), fmt.Sprint("record ", record)) || says == "stands after" && strings.Contains(p.Message, fmt.Sprintf("record %d stands after record %d", record-1, record))
				}
				if !slices.ContainsFunc(report.Problems, named) {
					t.Errorf("file %d, record %d %s: got %v", at, record, says, report.Problems)
				}
			}
		}
		if err := os.WriteFile(path, whole, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if report := verify(t, dir); record != 12 || len(report.Problems) > 0 {
		t.Errorf("%d records, %v", record, report.Problems)
	}
	if err := os.Remove(files[1]); err != nil {
		t.Fatal(err)
	}
	if report := verify(t, dir); len(report.Problems) != 1 || !strings.Contains(report.Problems[0].Message, "missing") {
		t.Errorf("without the second file: %v", report.Problems)
	}
}

// forged returns a line with another user, and with the hash that belongs to it.
func forged(line []byte) []byte {
	text, _, _ := bytes.Cut(bytes.Replace(line, []byte("user"), []byte("root"), 1), []byte(`,"hash":"`))
	return fmt.Appendf(nil, "%s,\"hash\":\"%x\"}\n", text, sha256.Sum256(text))
}

func TestADirectoryWithoutRecordsIsAnError(t *testing.T) {
	t.Parallel()
	if _, err := audit.Tail(t.TempDir(), 10); err == nil || !strings.Contains(err.Error(), "audit-") {
		t.Errorf("got %v, want an error that says which files are missing", err)
	}
}

// A crash may cut off the last line. The chain then continues after the line before.
func TestACutLineEndsNoChain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := start(t, dir, 100)
	n.record(1, 2)
	n.stop()
	files, err := audit.Files(dir)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(files[0], text[:len(text)-20], 0o600); err != nil {
		t.Fatal(err)
	}
	n = start(t, dir, 100)
	n.record(3, 4)
	n.stop()
	last, err := audit.Tail(dir, 10)
	if report := verify(t, dir); err != nil || len(report.Problems) > 0 || report.Last != 3 || last[1].User != "user3" {
		t.Errorf("got %+v, %+v, %v", report, last, err)
	}
}

// A node records the end of each failover once, also of those that ended while it was down.
func TestEachEndOfAFailoverIsRecordedOnce(t *testing.T) {
	t.Parallel()
	dir, state, index := t.TempDir(), fsm.NewState(), uint64(0)
	apply := func(commands ...fsm.Command) {
		for _, cmd := range commands {
			index++
			if err := state.Apply(fsm.Meta{Index: index, Term: 1, At: fsm.TimeOf(time.Unix(int64(index), 0))}, cmd); err != nil {
				t.Fatal(err)
			}
		}
	}
	apply(fsm.RegisterService{Host: "node1@files", Node: "node1", Cluster: "dev@files", Targets: []string{"site-b"}})
	for i, want := range []string{"", "f1", "f1 f2"} {
		for range 2 { // a restart records nothing again
			l := audit.New(audit.Config{Node: "node1", Dir: dir, FileSize: 1000, Files: 9, Logger: hclog.NewNullLogger(), State: func() *fsm.State { return state }})
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			if err := l.Run(ctx); err != nil {
				t.Fatal(err)
			}
		}
		ends, err := audit.Ends(dir)
		var got []string
		for _, r := range ends {
			got = append(got, r.Ended.Failover)
		}
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("recorded %q, %v; want %q", got, err, want)
		}
		id := fmt.Sprint("f", i+1)
		apply(fsm.RequestFailover{ID: id, Cluster: "dev@files", Target: "site-b", Mode: fsm.Forced}, fsm.AbortFailover{ID: id})
	}
	if report := verify(t, dir); len(report.Problems) > 0 {
		t.Errorf("got %v", report.Problems)
	}
}

// The first file is a pipe without a reader, so that opening it hangs as on a dead disk.
func TestADiskThatHangsDelaysNobody(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pipe := filepath.Join(dir, "audit-000000000001.jsonl")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	const more = 10_000
	n := start(t, dir, 100)
	n.record(1, more)
	dropped := n.dropped(t)
	if dropped == 0 || dropped >= more {
		t.Errorf("%v of %d decisions were dropped", dropped, more)
	}
	n.stop()
}

// The first file takes no bytes, as on a full disk.
func TestAFullDiskIsCountedInTheNextRecord(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	full := filepath.Join(dir, "audit-000000000001.jsonl")
	if err := os.Symlink("/dev/full", full); err != nil {
		t.Fatal(err)
	}
	n := start(t, dir, 100)
	n.record(1, 7)
	deadline := time.After(30 * time.Second)
	for tick := time.Tick(time.Millisecond); n.dropped(t) < 7; {
		select {
		case <-tick:
		case <-deadline:
			t.Fatal("timed out waiting until the decisions are dropped")
		}
	}
	if err := os.Remove(full); err != nil {
		t.Fatal(err)
	}
	n.record(8, 8)
	n.stop()
	report := verify(t, dir)
	if report.Records != 1 || report.Dropped != 7 || len(report.Problems) > 0 {
		t.Errorf("got %+v", report)
	}
}

// On the disk of the data directory, the node needs its last space for failovers.
func TestRecordsLeaveSpaceForFailovers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var free atomic.Bool
	l := audit.New(audit.Config{Node: "node1", Dir: dir, FileSize: 1 << 20, Files: 1, Logger: hclog.NewNullLogger(), Room: func() error {
		if free.Swap(true) {
			return nil
		}
		return errors.New("the disk is short of space")
	}})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, user := range []string{"first", "second"} {
		l.Record(api.Decision{User: user})
		if err := l.Run(ctx); err != nil {
			t.Fatal(err)
		}
	}
	last, err := audit.Tail(dir, 10)
	if err != nil || len(last) != 2 || !last[0].Unclean() || last[1].User != "second" || last[1].Dropped != 1 {
		t.Errorf("got %+v, %v", last, err)
	}
}
