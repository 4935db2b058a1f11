package audit_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
)

// released returns a copy of the audit files that the release 94e01b46 wrote.
func released(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/94e01b46")); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestFilesOfVersion1AreReadAndContinued(t *testing.T) {
	t.Parallel()
	dir := released(t)
	records, err := audit.Tail(dir, 2)
	if err != nil || len(records) != 2 || records[0].Reason != "power maintenance" || records[1].Ended.Failover != records[0].Failover {
		t.Fatalf("got %+v, %v", records, err)
	}
	n := start(t, dir, 5)
	n.record(1, 1)
	n.stop()
	if report := verify(t, dir); report.First != 1 || report.Last != 6 || len(report.Problems) > 0 {
		t.Errorf("got %+v", report)
	}
}

func TestNewerRecordsAreRefusedAndKept(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, newer := filepath.Join(dir, "audit-000000000001.jsonl"), []byte(`{"version":2,"number":"1"}`+"\nmore")
	if err := os.WriteFile(path, newer, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := audit.Verify(dir); !errors.Is(err, audit.ErrNewer) {
		t.Errorf("verify: %v", err)
	}
	if _, err := audit.Tail(dir, 1); !errors.Is(err, audit.ErrNewer) {
		t.Errorf("tail: %v", err)
	}
	n := start(t, dir, 5)
	n.record(1, 1)
	n.stop()
	if now, err := os.ReadFile(path); err != nil || !bytes.Equal(now, newer) || n.dropped(t) != 1 {
		t.Errorf("the file has %q, %v, and %v decisions count as dropped", now, err, n.dropped(t))
	}
}
