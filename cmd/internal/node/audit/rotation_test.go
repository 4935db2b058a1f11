package audit_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
)

// rotations are the things that logrotate and operators do to the open file.
var rotations = map[string]func(path string) error{
	"moved": func(path string) error { return os.Rename(path, path+".1") },
	"moved and created": func(path string) error {
		return errors.Join(os.Rename(path, path+".1"), os.WriteFile(path, nil, 0o600))
	},
	"truncated":         func(path string) error { return os.Truncate(path, 0) },
	"removed":           os.Remove,
	"directory removed": func(path string) error { return os.RemoveAll(filepath.Dir(path)) },
}

// rotated writes two records, rotates their file, and calls then before the node stops. It
// returns the second record and the node's log.
func rotated(t *testing.T, dir string, rotate func(string) error, then func(node)) (audit.Record, string) {
	t.Helper()
	var said bytes.Buffer
	l := audit.New(audit.Config{Node: "node1", Dir: dir, FileSize: 1 << 20, Files: 9, Logger: hclog.New(&hclog.LoggerOptions{Output: &said})})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	n := node{Log: l}
	n.record(1, 2)
	time.Sleep(100 * time.Millisecond) // the writer may rest after the first
	before, err := audit.Tail(dir, 1)
	if err := errors.Join(err, rotate(filepath.Join(dir, "audit-000000000001.jsonl"))); err != nil {
		t.Fatal(err)
	}
	then(n)
	cancel()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	return before[0], said.String()
}

func TestTheChainContinuesInANewFileAfterARotation(t *testing.T) {
	t.Parallel()
	for name, rotate := range rotations {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "audit")
				before, said := rotated(t, dir, rotate, func(n node) { n.record(3, 4) })
				got, err := audit.Tail(filepath.Join(dir, "audit-000000000003.jsonl"), 9)
				if err != nil || len(got) != 2 || got[0].Number != 3 || got[0].Previous != before.Hash {
					t.Errorf("got %+v, %v, want records 3 and 4 after %s", got, err, before.Hash)
				}
				if strings.Count(said, "[WARN]  audit file was moved") != 1 || !strings.Contains(said, before.Hash) {
					t.Errorf("the log says\n%s", said)
				}
			})
		})
	}
}

func TestNumbersContinueAfterARotationAndARestart(t *testing.T) {
	t.Parallel()
	for name, rotate := range rotations {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := filepath.Join(t.TempDir(), "audit")
				rotated(t, dir, rotate, func(node) { time.Sleep(1500 * time.Millisecond) })
				n := start(t, dir, 9)
				n.record(3, 3)
				n.stop()
				if report := verify(t, dir); report.First != 3 || report.Last != 3 {
					t.Errorf("got %+v", report)
				}
			})
		})
	}
}

// An editor saves a file by replacing it. The node must not continue after what it has left.
func TestRecordsCutFromTheOpenFileAreMissed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		rotated(t, dir, func(path string) error {
			content, err := os.ReadFile(path)
			return errors.Join(err, os.Remove(path), os.WriteFile(path, content[:bytes.IndexByte(content, '\n')+1], 0o600))
		}, func(n node) { n.record(3, 3) })
		if got := verify(t, dir).Problems; len(got) != 1 || got[0].Message != "record 2 is missing before record 3" {
			t.Errorf("got %v", got)
		}
	})
}
