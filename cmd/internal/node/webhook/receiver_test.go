package webhook_test

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/webhook"
)

// A receiver on a real network can neither hold up a node nor learn more than it should.
// The log names the problem, but not the URL or the key.
func TestReceivers(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("an event followed a redirect") }))
	defer other.Close()
	for name, tc := range map[string]struct {
		serve    http.HandlerFunc
		tls, ca  bool
		accepted bool
		says     string
	}{
		"accepts": {serve: func(http.ResponseWriter, *http.Request) {}, accepted: true},
		"redirects": {serve: func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
		}, says: "answered 307"},
		"refuses":               {serve: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }, says: "answered 403"},
		"breaks the connection": {serve: func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, says: "EOF"},
		"sends endless headers": {serve: func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X", strings.Repeat("x", 1<<20)) }, says: "exceeded"},
		"never ends its answer": {serve: endless, accepted: true},
		"has an unknown CA":     {serve: func(http.ResponseWriter, *http.Request) {}, tls: true, says: "certificate"},
		"has a CA of its own":   {serve: func(http.ResponseWriter, *http.Request) {}, tls: true, ca: true, accepted: true},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewUnstartedServer(tc.serve)
			server.Config.ErrorLog = hclog.NewNullLogger().StandardLogger(nil)
			start := server.Start
			if tc.tls {
				start = server.StartTLS
			}
			start()
			defer server.Close()
			hook := config.Webhook{URL: server.URL + "/token"}
			if tc.ca {
				hook.CA = filepath.Join(t.TempDir(), "ca.pem")
				cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
				if err := os.WriteFile(hook.CA, cert, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			accepted, said := sendOne(t, hook)
			if accepted != tc.accepted || !strings.Contains(said, tc.says) || strings.Contains(said, "token") || strings.Contains(said, key) {
				t.Errorf("accepted: %v, and the log says %q", accepted, said)
			}
		})
	}
}

// sendOne tries to send one event, and returns the result and the node's log.
func sendOne(t *testing.T, hook config.Webhook) (accepted bool, said string) {
	t.Helper()
	d := newDeployment(t, one(hook))
	d.happens(1)
	l := d.elect(nil)
	tick, late := time.NewTicker(10*time.Millisecond), time.After(20*time.Second)
	defer tick.Stop()
	for l.value("delivered_total", "pager")+l.value("failing", "pager") == 0 {
		select {
		case <-tick.C:
		case <-late:
			t.Fatal("the webhook still waits")
		}
	}
	l.end()
	return l.value("delivered_total", "pager") == 1, l.logs.String()
}

// A program accepts an event with exit code 0. What it prints stays out of the log.
func TestPrograms(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		script   string
		accepted bool
		says     string
	}{
		"reads the event": {script: `grep -q '"event_type":"lockstep.target.not_ready"'`, accepted: true},
		"fails":           {script: "echo hunter2; echo hunter2 >&2; exit 3", says: "exit status 3"},
		"hangs":           {script: "sleep 600 & wait", says: "has not ended within"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			program := filepath.Join(t.TempDir(), "hook")
			// While a file is open for writing, a fork in another test keeps it from being run.
			write := exec.CommandContext(t.Context(), "install", "/dev/stdin", program)
			write.Stdin = strings.NewReader("#!/bin/sh\n" + tc.script + "\n")
			if err := write.Run(); err != nil {
				t.Fatal(err)
			}
			accepted, said := sendOne(t, config.Webhook{Exec: program})
			if accepted != tc.accepted || !strings.Contains(said, tc.says) || strings.Contains(said, "hunter2") {
				t.Errorf("accepted: %v, and the log says %q", accepted, said)
			}
		})
	}
}

func endless(w http.ResponseWriter, r *http.Request) {
	for r.Context().Err() == nil {
		if _, err := io.WriteString(w, strings.Repeat("x", 1<<10)); err != nil {
			return
		}
	}
}

func TestCheckNamesTheFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	short, open := filepath.Join(dir, "short"), filepath.Join(dir, "open")
	for path, mode := range map[string]os.FileMode{short: 0o600, open: 0o644} {
		if err := os.WriteFile(path, []byte("hunter2\n"), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil { // the umask may have cleared bits
			t.Fatal(err)
		}
	}
	err := webhook.Check(map[string]config.Webhook{"a": {SecretFile: short}, "b": {SecretFile: open}, "c": {SecretFile: short + "er", CA: dir + "/ca"}, "d": {Exec: short}})
	for _, want := range []string{"webhooks.a.secret_file: " + short + " has 7 bytes", "webhooks.b.secret_file: other users", "webhooks.c.ca: ", "webhooks.c.secret_file: ", "webhooks.d.exec: "} {
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%v does not say %q", err, want)
		}
	}
}
