package cli_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// The shell asks for the names that can follow a command line.
func TestCompletion(t *testing.T) {
	t.Parallel()
	addr := node(t)
	for line, want := range map[string]string{
		"failover ":                            "dev@files",
		"failover dev@files ":                  "default site-b site-c",
		"failover dev@files site-b ":           "",
		"failover dev@files --to site":         "site-b site-c",
		"failover --site default --except ":    "dev@files",
		"failover --site default --except a,d": "a,dev@files",
		"failback dev@files --mode ":           "forced planned",
		"history failovers show ":              "f2 f1 latest",
		"history failovers abort ":             "f4",
		"history failovers list --cluster ":    "dev@files",
		"node member disable node":             "node1@files",
		"node demote ":                         "node1 node2",
		"node quorum simulate --lose ":         "node2 north",
		"volume show ":                         "db",
		"volume create --type ":                "replicated ordinary",
		"volume snapshot delete ":              "s1",
		"cluster list -o ":                     "table json yaml",
		"node log-level set w":                 "warning",
		"cluster list ":                        "",
		"node autopilot set --voters d":        "default",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			code, stdout, stderr := run(t, addr, append([]string{"__complete"}, strings.Split(line, " ")...)...)
			if got := completed(stdout); code != 0 || got != want {
				t.Errorf("got %q, want %q (exit code %d: %s)", got, want, code, stderr)
			}
		})
	}
}

// completed returns the names in the answer to a shell, without their descriptions.
func completed(answer string) string {
	var names []string
	for line := range strings.Lines(answer) {
		name, _, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if !strings.HasPrefix(name, ":") {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// A shell that waits for a node that hangs would look broken.
func TestCompletionDoesNotWaitForANodeThatHangs(t *testing.T) {
	t.Parallel()
	silent := httptest.NewServer(http.HandlerFunc(wait))
	defer silent.Close()
	begin := time.Now()
	code, stdout, _ := run(t, silent.URL, "__complete", "failover", "")
	if took := time.Since(begin); code != 0 || completed(stdout) != "" || took > 5*time.Second {
		t.Errorf("got exit code %d after %v: %s", code, took, stdout)
	}
}
