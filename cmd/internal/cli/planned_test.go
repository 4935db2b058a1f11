package cli_test

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// A planned failover to a site whose directory is missing is rejected at once, and the
// cluster keeps serving. It succeeds once the directory is back.
func TestPlannedFailoverNeedsItsTarget(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, addr := soleNode(t, dir)
	for _, site := range []string{"site-a", "site-b"} {
		if err := os.Mkdir(filepath.Join(dir, site), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	startAgent(t, path, addr)

	site, away := filepath.Join(dir, "site-b"), filepath.Join(dir, "away")
	if err := os.Rename(site, away); err != nil {
		t.Fatal(err)
	}
	planned := []string{"failover", "prod@files", "site-b", "--mode", "planned", "--addr", addr}
	code, _, said := runs(t, planned...)
	for _, part := range []string{`no member reaches site "site-b"`, "node1: ", "make it reachable and ask again"} {
		if code == 0 || !strings.Contains(said, part) {
			t.Errorf("exit code %d, want an error with %q: %s", code, part, said)
		}
	}
	if _, all, _ := runs(t, "history", "failovers", "list", "-o", "json", "--addr", addr); strings.Contains(all, "prod@files") {
		t.Errorf("the rejected failover began: %s", all)
	}
	if code, shown, _ := runs(t, append(planned, "--dry-run")...); code != 3 || !strings.Contains(shown, "no member reaches site") {
		t.Errorf("the plan: exit code %d\n%s", code, shown)
	}
	untilReady(t, addr)
	if err := os.Rename(away, site); err != nil {
		t.Fatal(err)
	}
	if code, _, said := runs(t, append(planned, "--wait")...); code != 0 {
		t.Errorf("after the directory returned: exit code %d: %s", code, said)
	}
	tellsOfChanges(t, addr)
	if code, last, said := runs(t, "history", "failovers", "show", "latest", "--addr", addr); code != 0 || !strings.Contains(last, "planned") {
		t.Errorf("the latest failover: exit code %d: %s%s", code, last, said)
	}
}

// tellsOfChanges checks that a command which fails at first gets each change all the same.
func tellsOfChanges(t *testing.T, addr string) {
	t.Helper()
	dir := t.TempDir()
	position, told := filepath.Join(dir, "position"), filepath.Join(dir, "told")
	if err := os.WriteFile(position, []byte("1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	out, in := io.Pipe()
	ended := make(chan int)
	go func() {
		ended <- cli.Main(ctx, cli.Process{Out: in, Err: io.Discard, Args: []string{
			"history", "events", "--addr", addr, "--position", position, "--exec", "if [ -e " + told + " ]; then cat; else touch " + told + "; exit 3; fi",
		}})
	}()
	defer func() {
		cancel()
		_ = out.Close() // the last command may still be writing
		if code := <-ended; code != term.ExitDone {
			t.Errorf("interrupted, it ended with exit code %d", code)
		}
	}()
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for !strings.Contains(lines.Text(), `"type":"failover"`) {
		if !lines.Scan() {
			t.Fatalf("no word of the failover: %v", lines.Err())
		}
	}
	if at, err := os.ReadFile(position); err != nil || string(at) == "" {
		t.Errorf("the position is %q, %v", at, err)
	}
}

// startAgent runs a node until the test ends, and returns once it is ready.
func startAgent(t *testing.T, path, addr string) {
	t.Helper()
	agent := exec.CommandContext(t.Context(), os.Args[0], "agent", "--config", path)
	agent.Cancel = func() error { return agent.Process.Signal(syscall.SIGTERM) }
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = agent.Wait() }) // its context has ended
	untilReady(t, addr)
}

func TestTheExpectedTimeOfAPlanSaysWhatItCovers(t *testing.T) {
	t.Parallel()
	newScreens(t, nil, map[string]any{"/v1/failovers": client.Plan{Cluster: "c", Possible: true, Expected: "5.6s"}}).
		expect("failback c --dry-run", term.ExitDone, map[string]int{"the volumes usually switch in 5.6s; instances and hooks take extra time": 1})
}
