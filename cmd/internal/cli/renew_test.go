package cli_test

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/loopback"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// startedByInit starts the node a of a new deployment, after prepare has changed its folder. It
// returns the flags of an administrator.
func startedByInit(t *testing.T, dir string, prepare func()) (admin []string) {
	t.Helper()
	host, file := loopback.Host(t), filepath.Join(dir, "token")
	initIn(t, dir, "a="+host)
	prepare()
	_, token, _ := strings.Cut(textOf(t, dir, "operator.env"), "LOCKSTEP_TOKEN=")
	node := exec.CommandContext(t.Context(), os.Args[0], "agent", "--config", filepath.Join(dir, "a", "lockstep.yaml"))
	node.Cancel = func() error { return node.Process.Signal(syscall.SIGTERM) }
	if err := errors.Join(os.WriteFile(file, []byte(token), 0o600), node.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Wait() })
	admin = []string{"--addr", host, "--cacert", filepath.Join(dir, "tls", "ca.pem"), "--token-file", file}
	untilPrints(t, term.ExitDone, "current", append(admin, "status", "--verbose")...)
	return admin
}

// untilPrints repeats a command until its exit code and output are as wanted.
func untilPrints(t *testing.T, code int, pattern string, args ...string) (out string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range ticks.Every(ctx, 100*time.Millisecond) {
		got, stdout, stderr := runs(t, args...)
		if out = stdout + stderr; got == code && regexp.MustCompile("(?s)"+pattern).MatchString(out) {
			return out
		}
	}
	t.Fatalf("%v: want exit code %d and %s:\n%s", args, code, pattern, out)
	return ""
}

func TestARenewalEndsTheWarningAndNamesWhatItMissed(t *testing.T) {
	t.Parallel()
	dir, kept := t.TempDir(), t.TempDir()
	admin := startedByInit(t, dir, func() {
		untilPrints(t, term.ExitDone, `a +yes.*had a longer certificate`, "security", "tls", "renew", dir, "--files-only", "--days", "20")
		// As on a real machine, the operator's folder is not the one that the agent reads.
		if err := os.CopyFS(kept, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
	})
	untilPrints(t, term.ExitDone, `expires in 19 days.*next: lockstep security tls renew DIR`, append(admin, "status")...)
	untilPrints(t, term.ExitError, `as an administrator`, "security", "tls", "renew", kept)
	untilPrints(t, term.ExitDone, `a +no +\S+ +yes`, append(admin, "security", "tls", "renew", kept, "--within", "720h", "--reason", "yearly")...)
	if out := untilPrints(t, term.ExitDone, "", append(admin, "status")...); strings.Contains(out, "certificate") {
		t.Error(out)
	}
	untilPrints(t, term.ExitDone, `PUT /v1/certificate +yearly`, "security", "audit", "tail", filepath.Join(dir, "a", "data", "audit"))
	long := textOf(t, filepath.Join(kept, "a"), "a.pem")
	untilPrints(t, term.ExitDone, `a +no +\S+ +yes.*keeps its certificate`, append(admin, "security", "tls", "renew", kept, "--days", "2")...)
	if textOf(t, filepath.Join(kept, "a"), "a.pem") != long {
		t.Error("the folder has another certificate than the node")
	}
	initIn(t, kept, "--add b="+loopback.Host(t))
	if err := os.WriteFile(filepath.Join(kept, "a", "lockstep.yaml"), []byte("node: ${ONLY_AT_THE_NODE}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	untilPrints(t, term.ExitError, `a +yes +\S+ +yes.*b: .*when its agent runs.*missed: b`, append(admin, "security", "tls", "renew", kept, "--days", "400")...)
}

func TestDoctorReadsItsOwnNodeWithoutAToken(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	admin := startedByInit(t, dir, func() {
		if err := os.WriteFile(filepath.Join(dir, "a", "backups"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	})
	if out := untilPrints(t, term.ExitDone, "", append(admin, "status")...); !strings.Contains(out, "a saves no state backups: cannot write") {
		t.Errorf("before the first backup is due:\n%s", out)
	}
	untilPrints(t, term.ExitError, `directories +failed.*site +ok +site-b.*backups +warning`, "doctor", filepath.Join(dir, "a", "lockstep.yaml"))
	initIn(t, dir, "--add b="+loopback.Host(t))
	read := func(c *client.Client) error { _, err := c.Status(t.Context()); return err }
	for name, test := range map[string]struct {
		key, serverName string
		ask             func(*client.Client) error
	}{
		"a change":     {"a", api.NodeServerName, func(c *client.Client) error { return c.DemotePeer(t.Context(), "a") }},
		"another node": {"b", api.NodeServerName, read},
		"a proxy":      {"a", "localhost", read},
	} {
		own, err := agent.OpenCertificates(configOf(t, dir, test.key))
		if err != nil {
			t.Fatal(err)
		}
		dial := own.Dial("a")
		dial.ServerName = test.serverName
		c, err := client.New([]string{configOf(t, dir, "a").API.Listen}, client.Options{TLS: dial})
		if err != nil {
			t.Fatal(err)
		}
		if refused, ok := errors.AsType[*client.Error](test.ask(c)); !ok || refused.Status != http.StatusUnauthorized {
			t.Errorf("%s: %v, want 401", name, refused)
		}
	}
}
