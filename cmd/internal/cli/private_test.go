package cli_test

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/loopback"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/testmain"
)

// TestMain lets the test binary run as an agent, or as the driver that an agent starts.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == "agent" || os.Args[1] == "driver") {
		os.Exit(lockstep())
	}
	// Some commands set this umask for the whole process. Setting it first keeps the tests
	// independent of their order.
	syscall.Umask(0o077)
	os.Exit(testmain.RunWaitingTests(m))
}

// writeWithMode writes a file that has exactly this mode, whatever the umask is.
func writeWithMode(path, text string, mode fs.FileMode) error {
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		return err
	}
	return os.Chmod(path, mode)
}

// lockstep runs the command line as package main does.
func lockstep() int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return cli.Main(ctx, cli.Process{Args: os.Args[1:], In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Release: "v1"})
}

// soleNode writes the configuration of a one-node deployment, and returns its path and the
// address of the node's API.
func soleNode(t *testing.T, dir string) (path, addr string) {
	t.Helper()
	host := loopback.Host(t)
	addr = host + ":7000"
	path = filepath.Join(dir, "lockstep.yaml")
	text := fmt.Sprintf(`
node: node1
deployment: private
data_dir: %[1]s/data
bootstrap_expect: 1
api: {listen: %[2]s}
raft: {listen: "%[3]s:7001"}
gossip: {listen: "%[3]s:7002"}
backends:
  - name: files
    cluster: prod@files
    driver: file
    options: {sites: {default: %[1]s/site-a, site-b: %[1]s/site-b}}
`, dir, addr, host)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path, addr
}

// untilReady waits until a node serves its backends.
func untilReady(t *testing.T, addr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/readyz", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		if answer, err := http.DefaultClient.Do(req); err == nil {
			_ = answer.Body.Close()
			if answer.StatusCode == http.StatusOK {
				return
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("%s is not ready", addr)
		}
	}
}

// Only the agent's user can read the files of an agent and its drivers, whatever umask the
// agent starts with.
func TestFilesAreForTheAgentsUserOnly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, addr := soleNode(t, dir)
	var said strings.Builder
	agent := exec.CommandContext(t.Context(), "sh", "-c", `umask 0; exec "$0" "$@"`, os.Args[0], "agent", "--config", path)
	agent.Stderr = &said
	agent.Cancel = func() error { return agent.Process.Signal(syscall.SIGTERM) }
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	untilReady(t, addr)
	for _, command := range []string{"volume create --size 1 --name v", "volume list"} {
		if code, _, stderr := run(t, addr, strings.Fields(command)...); code != term.ExitDone {
			t.Fatalf("%s: exit code %d, %s", command, code, stderr)
		}
	}
	if err := agent.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := agent.Wait(); err != nil {
		t.Fatalf("%v: %s", err, said.String())
	}
	files := 0
	for _, kept := range []string{"data", "site-a", "site-b"} {
		err := filepath.WalkDir(filepath.Join(dir, kept), func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := d.Info()
			if err != nil {
				return err
			}
			if info.Mode().Perm()&0o077 != 0 {
				t.Errorf("%s: mode %v", path, info.Mode())
			}
			files++
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
	if files < 20 {
		t.Errorf("found only %d files", files)
	}
}
