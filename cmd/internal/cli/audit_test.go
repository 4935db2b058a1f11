package cli_test

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A record that was edited, or that another node saw otherwise, proves nothing.
func TestAnExportIsCheckedAgainstTheAuditFiles(t *testing.T) {
	t.Parallel()
	state := promoting(t)
	if err := state.Apply(fsm.Meta{Index: 9, Term: 1, At: fsm.TimeOf(at)}, fsm.AbortFailover{ID: "f1"}); err != nil {
		t.Fatal(err)
	}
	snapshot, export := saved(t, state), filepath.Join(t.TempDir(), "export")
	audited := func(of *fsm.State) string {
		dir := t.TempDir()
		log := audit.New(audit.Config{Node: "node1", Dir: dir, FileSize: 1 << 20, Files: 1, Logger: hclog.NewNullLogger(), State: func() *fsm.State { return of }})
		ctx, cancel := context.WithTimeout(t.Context(), time.Nanosecond)
		defer cancel()
		if err := log.Run(ctx); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	dir := audited(state)
	const noNode = "127.0.0.1:1"
	for _, format := range []string{"table", "json"} {
		_, text, _ := run(t, noNode, "history", "failovers", "export", "f1", "--backup", snapshot, "-o", format)
		if strings.ContainsAny(text, "\x1b\u009b\u202e") {
			t.Errorf("the reason steers the terminal: %q", text)
		}
		for _, try := range []struct {
			dir, old, new, says string
			code                int
		}{
			{dir, "", "", "Failover f1 is as node1 recorded it at its end, in record 1:\nalice requested", term.ExitDone},
			{dir, `"forced"`, `"planned"`, "was changed: node1 recorded another end", term.ExitError},
			{audited(fsm.NewState()), "", "", "try the audit files of the other nodes", term.ExitError},
		} {
			if err := os.WriteFile(export, []byte(strings.ReplaceAll(text, try.old, try.new)), 0o600); err != nil {
				t.Fatal(err)
			}
			if code, stdout, stderr := run(t, noNode, "security", "audit", "verify", try.dir, "--export", export); code != try.code || !strings.Contains(stdout+stderr, try.says) {
				t.Errorf("%s with %s for %s: exit code %d\n%s%s", format, try.new, try.old, code, stdout, stderr)
			}
		}
	}
	if code, stdout, _ := run(t, noNode, "security", "audit", "tail", dir); code != term.ExitDone || !strings.Contains(stdout, "end of failover f1") || !strings.Contains(stdout, "aborted") {
		t.Errorf("tail: exit code %d\n%s", code, stdout)
	}
}

// A command that asks for a change can say why. The others only read, or work without a node.
func TestEveryChangeTakesAReason(t *testing.T) {
	t.Parallel()
	var without []string
	var look func(cmd *cobra.Command)
	look = func(cmd *cobra.Command) {
		if cmd.Hidden {
			return
		}
		for _, child := range cmd.Commands() {
			look(child)
		}
		if !cmd.HasSubCommands() && cmd.Flags().Lookup("reason") == nil {
			_, path, _ := strings.Cut(cmd.CommandPath(), " ")
			without = append(without, path)
		}
	}
	look(cli.Commands())
	reads := []string{
		"agent", "all", "assess", "auto show",
		"cluster list", "cluster show", "cluster site list", "cluster verification show",
		"config example", "config import", "config schema", "config validate", "copies",
		"dev", "doctor", "driver verify", "exit-codes",
		"guard admit", "guard list", "guard override", "guard rehearse",
		"guard run",
		"history drills export", "history drills list", "history drills show", "history drills watch",
		"history events", "history failovers export", "history failovers list", "history failovers show", "history failovers unverified",
		"history failovers watch", "history runs list", "history runs show", "history runs watch",
		"import reader", "init", "instances list", "lost-writes list",
		"node autopilot get", "node list", "node log-level list", "node member list",
		"node quorum show", "node quorum simulate", "node restartable",
		"points list", "points status", "protection", "rpo show",
		"security audit tail", "security audit verify", "security policy list", "security tls ca create",
		"security tls cert create", "security tls gossip-key create", "security token create", "security token list",
		"security token revoke",
		"state inspect", "state save", "status", "upgrade status",
		"version",
		"volume attachment list", "volume backup deleted list", "volume backup list", "volume backup schedule list", "volume backup show",
		"volume backup store list", "volume cache list", "volume deleted list", "volume job list",
		"volume list", "volume manageable", "volume quota show", "volume retention changes", "volume retention show", "volume show",
		"volume snapshot list", "volume type list",
	}
	slices.Sort(without)
	if !slices.Equal(without, reads) {
		t.Errorf("without --reason are\n%q, want\n%q", without, reads)
	}
	var asked string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = r.URL.Query().Get("reason")
		_, _ = w.Write([]byte("{}"))
	}))
	t.Cleanup(s.Close)
	if code, _, stderr := run(t, s.URL, "node", "remove", "n", "-y", "--reason", "its disk is broken"); code != term.ExitDone || asked != "its disk is broken" {
		t.Errorf("exit code %d, reason %q: %s", code, asked, stderr)
	}
}

// The audit files are read without a node, and an edit is named with its file and line.
func TestAuditFilesAreReadWithoutANode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	log := audit.New(audit.Config{Node: "node1", Dir: dir, FileSize: 1 << 20, Files: 1, Logger: hclog.NewNullLogger()})
	for _, user := range []string{"alice", "bob", "eve\x1b[2J"} {
		log.Record(api.Decision{At: at, User: user, Roles: []string{"operator"}, Method: "POST", Path: "/v1/failovers", Asked: api.Asked{"backend_id": "site-b"}, Reason: "fire", Status: 202})
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Nanosecond)
	defer cancel()
	if err := log.Run(ctx); err != nil { // writes what is queued
		t.Fatal(err)
	}
	const noNode = "127.0.0.1:1"
	code, stdout, stderr := run(t, noNode, "security", "audit", "tail", dir, "-n", "2")
	if code != term.ExitDone || strings.Contains(stdout, "alice") || !strings.Contains(stdout, "POST /v1/failovers backend_id=site-b  fire") || strings.Contains(stdout, "\x1b") {
		t.Errorf("tail: exit code %d\n%q%s", code, stdout, stderr)
	}
	if code, stdout, stderr = run(t, noNode, "security", "audit", "verify", dir); code != term.ExitDone || !strings.Contains(stdout, "3 records in 1 file: 1 to 3") {
		t.Errorf("verify: exit code %d\n%s%s", code, stdout, stderr)
	}
	if code, _, stderr = run(t, noNode, "security", "audit", "tail", "audit_test.go"); code != term.ExitError || !strings.Contains(stderr, "has no audit records") {
		t.Errorf("tail of another file: exit code %d\n%s", code, stderr)
	}
	files, err := audit.Files(dir)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(files[0], bytes.Replace(text, []byte("bob"), []byte("eve"), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, stdout, stderr = run(t, noNode, "security", "audit", "verify", dir); code != term.ExitError || !strings.Contains(stdout, "audit-000000000001.jsonl:2: record 2 was changed") {
		t.Errorf("verify after an edit: exit code %d\n%s%s", code, stdout, stderr)
	}
}
