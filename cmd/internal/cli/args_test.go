package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// An invalid command line sends no request. An unset variable in a script leaves an empty
// target or group, which would fail over more than the caller meant.
func TestWrongCommandLines(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("a node was asked: %s %s", r.Method, r.URL)
	}))
	t.Cleanup(s.Close)
	dir := t.TempDir()
	cfg := filepath.Join(dir, "lockstep.yaml")
	backend := "node: n\ndeployment: d\ndata_dir: " + dir + "/data\nbootstrap_expect: 1\nbackends:\n" +
		"  - {name: files, driver: file, options: {sites: {default: " + dir + "/a, site-b: " + dir + "/b}}}\n"
	if err := os.WriteFile(cfg, []byte(backend), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		line []string
		says string
	}{
		{[]string{"failover", "dev@files", "", "--yes"}, `SITE "": must not be empty`},
		{[]string{"failover", "dev@files", "--to", "", "--yes"}, `--to "": must not be empty`},
		{[]string{"failover", "dev@files", "site-b", "--group", "", "--yes"}, `--group "": must not be empty`},
		{[]string{"failover", "", "site-b", "--yes"}, `CLUSTER|MEMBER "": must not be empty`},
		{[]string{"failover", "dev@files", "site-b", "now", "--yes"}, `unexpected argument "now"`},
		{[]string{"failover", "--site", "", "--yes"}, `--site "": must not be empty`},
		{[]string{"failover", "dev@files", "--site", "default", "--yes"}, `unexpected argument "dev@files"`},
		{[]string{"failover", "--site", "default", "--group", "g", "--yes"}, "--site and --group: must not be both"},
		{[]string{"failover", "dev@files", "--priority", "dev@files", "--yes"}, "need --site"},
		{[]string{"failback", "dev@files", "--forced", "--mode", "planned", "--yes"}, "must not be both"},
		{[]string{"node", "quorum", "simulate", "--lose", "default", "--lose", "berlin"}, `--lose "berlin": the flag takes one value, and has "default" already`},
		{[]string{"failover", "--site", "default", "--site", "site-b", "--yes"}, "the flag takes one value"},
		{[]string{"security", "audit", "tail", dir, "-n", "1", "-n", "2"}, "the flag takes one value"},
		{[]string{"state", "save", cfg}, "lockstep.yaml exists: choose another name, or add --replace"},
		{[]string{"cluster", "remove"}, "CLUSTER is missing: lockstep cluster remove CLUSTER"},
		{[]string{"cluster", "show", ""}, `CLUSTER "": must not be empty`},
		{[]string{"volume", "extend", "db"}, "GIB is missing"},
		{[]string{"volume", "create", "--size", "abc"}, `lockstep: --size "abc": must be a whole number`},
		{[]string{"security", "tls", "renew", "prod", "--within", "60d"}, `lockstep: --within "60d": must be in hours: type 1440h`},
		{[]string{"status", "--timeout", "5"}, `lockstep: --timeout "5": must be a duration such as 10s`},
		{[]string{"history", "failovers", "list", "--limit", "0"}, "--limit 0: must be at least 1"},
		{[]string{"history", "failovers", "list", "--cluster", ""}, `--cluster "": must not be empty`},
		{[]string{"node", "remove", "node1", "--confirm", "node2"}, `the name is "node1"`},
		{[]string{"node", "log-level", "set", "loud"}, "debug, info, warning, error"},
		{[]string{"status", "--token-file", "/nope"}, "--token-file"},
		{[]string{"status", "--cacert", "/nope"}, "--cacert"},
		{[]string{"security", "tls", "ca", "create", "--dir", dir, "--deployment", "a b"}, "--deployment"},
		{[]string{"security", "tls", "ca", "create", "--dir", dir, "--deployment", "a", "--days", "-3"}, "--days -3"},
		{[]string{"security", "tls", "cert", "create", "a b", "--dir", dir}, "NODE"},
		{[]string{"security", "tls", "cert", "create", "n9", "--dir", dir, "--days", "0"}, "--days 0"},
		{[]string{"driver", "verify", cfg, "--backend", "array"}, `--backend "array": must be one of ["files"]`},
		{[]string{"driver", "verify", cfg, "--target", "site-c"}, `--target "site-c": must be one of ["site-b"]`},
		{[]string{"security", "token", "create", "--user", "u", "--role", "reader", "--days", "-1"}, "--days -1"},
	} {
		t.Run(strings.ReplaceAll(strings.Join(tc.line, " "), dir, "DIR"), func(t *testing.T) {
			t.Parallel()
			code, stdout, stderr := run(t, s.URL, tc.line...)
			if code != term.ExitUsage || !strings.Contains(stderr, tc.says) {
				t.Errorf("exit code %d, want %d and %q: %s%s", code, term.ExitUsage, tc.says, stdout, stderr)
			}
			if !strings.Contains(stderr, "hint: '") || strings.Contains(stderr, "strconv") {
				t.Errorf("the error has no next step, or quotes Go: %s", stderr)
			}
		})
	}
}

// Free text may be empty.
func TestAnEmptyReasonIsAReason(t *testing.T) {
	t.Parallel()
	if code, _, stderr := run(t, node(t), "failover", "done@b", "site-b", "--reason", "", "--yes"); code != term.ExitDone {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestWrongHostOfACertificate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if code, _, stderr := run(t, "h:1", "security", "tls", "ca", "create", "--dir", dir, "--deployment", "a"); code != term.ExitDone {
		t.Fatal(stderr)
	}
	code, _, stderr := run(t, "h:1", "security", "tls", "cert", "create", "n1", "--dir", dir, "--host", "b d")
	if code != term.ExitUsage || !strings.Contains(stderr, "--host") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	if code, _, stderr := run(t, "h:1", "security", "tls", "ca", "create", "--dir", dir, "--deployment", "a"); code != term.ExitError {
		t.Errorf("with an existing file: exit code %d: %s", code, stderr)
	}
}

// The error for a missing object names the command that lists such objects.
func TestUnknownNameGetsAHint(t *testing.T) {
	t.Parallel()
	addr := node(t)
	for line, says := range map[string]string{
		"volume create --size 1 --type nope":    "lockstep volume type list",
		"volume show nope":                      "lockstep volume list",
		"cluster site forget nope x -y":         "lockstep cluster list",
		"cluster site forget dev@files nope -y": "lockstep cluster site list",
		"node remove nope --yes":                "lockstep node list",
		"cluster freeze nope@x":                 "lockstep cluster list",
		"history failovers list --cluster nope": "lockstep cluster list",
		"cluster adopt dev@files":               "nothing to adopt",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			code, _, stderr := run(t, addr, strings.Fields(line)...)
			if code != term.ExitRefused || !strings.Contains(stderr, says) {
				t.Errorf("exit code %d, want a hint with %q: %s", code, says, stderr)
			}
		})
	}
}

// The output for a failover that ended long ago does not claim to say where the cluster is
// now.
func TestWatchingAFinishedFailover(t *testing.T) {
	t.Parallel()
	_, stdout, _ := run(t, node(t), "history", "failovers", "watch", "f1")
	if strings.Contains(stdout, "is on") || !strings.Contains(stdout, "switched to site-b, epoch 2, at 2026-11-22 12:00:01Z") {
		t.Error(stdout)
	}
	if _, _, stderr := run(t, node(t), "history", "failovers", "watch", "old"); !strings.Contains(stderr, "stayed at the primary site") {
		t.Error(stderr)
	}
}

// If a node fails the TLS handshake, the hint is about certificates or the scheme, not
// about addresses.
func TestTrustingANode(t *testing.T) {
	t.Parallel()
	secure, open := httptest.NewTLSServer(http.NotFoundHandler()), httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(secure.Close)
	t.Cleanup(open.Close)
	secure.Config.ErrorLog = hclog.NewNullLogger().StandardLogger(nil)
	for name, tc := range map[string]struct {
		addr string
		says []string
		not  string
	}{
		"TLS node, client without TLS": {
			strings.Replace(secure.URL, "https", "http", 1), []string{client.ErrWantsTLS.Error(), "hint: the nodes use TLS: name their CA certificate", "--cacert or LOCKSTEP_CACERT"}, "no node answers",
		},
		"unknown authority":                 {secure.URL, []string{"certificate", "hint: name the CA certificate", "LOCKSTEP_CACERT"}, "no node answers"},
		"node without TLS, client with TLS": {strings.Replace(open.URL, "http", "https", 1), []string{"hint: the nodes do not use TLS", "unencrypted", "http://"}, "no node answers"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, _, stderr := run(t, tc.addr, "status", "--timeout", "30s")
			if code != term.ExitError || strings.Contains(stderr, tc.not) {
				t.Errorf("exit code %d: %s", code, stderr)
			}
			for _, part := range tc.says {
				if !strings.Contains(stderr, part) {
					t.Errorf("%q does not contain %q", stderr, part)
				}
			}
		})
	}
}

// The checks would take the storage from a cluster, even from one without volumes.
func TestVerifyAsksBeforeItUsesTheStorageOfAnAgent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg, lock := filepath.Join(dir, "node1.yaml"), filepath.Join(dir, "lock")
	content := fmt.Sprintf("node: node1\ndeployment: d\nbootstrap_expect: 1\ndata_dir: %s\nbackends: [{name: array, driver: /bin/false}]\n", dir)
	if err := os.WriteFile(cfg, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	agent, err := os.Create(lock)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = agent.Close() }()
	for _, running := range []bool{false, true} {
		if running {
			if err := unix.Flock(int(agent.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
				t.Fatal(err)
			}
		}
		code, _, stderr := run(t, "h:1", "driver", "verify", cfg)
		if asks := strings.Contains(stderr, "a running agent uses needs --yes"); asks != running || running && code != term.ExitUsage {
			t.Errorf("with an agent: %v: exit code %d, %s", running, code, stderr)
		}
	}
}

func TestASurplusArgumentIsNotCalledACommand(t *testing.T) {
	t.Parallel()
	addr := node(t)
	for _, line := range []string{"status dev@files", "volume create db --size 1"} {
		if code, _, stderr := run(t, addr, strings.Fields(line)...); code != term.ExitUsage || !strings.Contains(stderr, "unexpected argument") {
			t.Errorf("%s: got exit code %d and %q", line, code, stderr)
		}
	}
}
