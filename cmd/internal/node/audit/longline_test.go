package audit_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
)

func TestALongLineIsReportedAndHidesNoRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "audit")
		rotated(t, dir, func(string) error { return nil }, func(node) {})
		path := filepath.Join(dir, "audit-000000000001.jsonl")
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		long := []byte("\n" + strings.Repeat("x", 1<<20) + "\n")
		if err := os.WriteFile(path, bytes.Replace(content, []byte("\n"), long, 1), 0o600); err != nil {
			t.Fatal(err)
		}
		got := verify(t, dir)
		if len(got.Problems) != 1 || got.Problems[0].Line != 2 || !strings.Contains(got.Problems[0].Message, "longer than") || got.Last != 2 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestALineWithoutAnEndIsRefused(t *testing.T) {
	t.Parallel()
	if _, err := audit.Tail("/dev/zero", 1); err == nil || !strings.Contains(err.Error(), "longer than") {
		t.Errorf("got %v", err)
	}
}
