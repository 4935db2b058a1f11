package cli_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// auditedRuns returns a backup and the audit files of two runs. The second never began its failover.
func auditedRuns(t *testing.T) (backup, dir string) {
	t.Helper()
	const host, cluster = "node1@files", "dev@files"
	state, dir, options := fsm.NewState(), t.TempDir(), &fsm.RunOptions{Servers: true}
	due := fsm.StepTask{Run: "f1", Step: 1, Kind: fsm.StepList, Name: "list"}
	task := due
	task.Attempt, task.Host = 1, host
	for i, cmd := range []fsm.Command{
		fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterService{Host: host, Node: "node1", Cluster: cluster, Targets: []string{"site-b"}},
		fsm.AnnounceSteps{Host: host, Offer: fsm.Offer{Nova: true}},
		fsm.RequestFailover{ID: "f1", Cluster: cluster, Target: "site-b", Mode: fsm.Forced, Run: options},
		fsm.AssignStep{Task: due, State: fsm.StepDue, Term: 1, To: host},
		fsm.ClaimStep{Task: task},
		fsm.ReportServers{Task: task, Servers: []fsm.RunServer{{ID: "s1", Name: "<web>\u202e\u009b\n```", State: fsm.ServerBlocked}}},
		fsm.EndStep{Task: task},
		fsm.AbortFailover{ID: "f1"},
		fsm.RequestFailover{ID: "f2", Cluster: cluster, Target: "site-b", Mode: fsm.Planned, Run: options},
		fsm.CancelRun{ID: "f2"},
	} {
		if err := state.Apply(fsm.Meta{Index: uint64(i + 1), Term: 1, At: fsm.TimeOf(at)}, cmd); err != nil {
			t.Fatalf("%T: %v", cmd, err)
		}
	}
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	for range 2 { // a restart records nothing again
		log := audit.New(audit.Config{Node: "node1", Dir: dir, FileSize: 1 << 20, Files: 1, Logger: hclog.NewNullLogger(), State: func() *fsm.State { return state }})
		if err := log.Run(stopped); err != nil {
			t.Fatal(err)
		}
	}
	return saved(t, state), dir
}

func TestTheRunsOfAnExportAreProved(t *testing.T) {
	t.Parallel()
	backup, dir := auditedRuns(t)
	const noNode = "127.0.0.1:1"
	exported := func(id, format string) string {
		_, text, _ := run(t, noNode, "history", "failovers", "export", id, "--backup", backup, "-o", format)
		return text
	}
	page, data, file := exported("f1", "table"), exported("f1", "json"), filepath.Join(t.TempDir(), "export")
	for i, try := range []struct {
		text, says string
		code       int
	}{
		{page, "Instances: 1 blocked.", term.ExitDone},
		{data, "Run f1 is as node1 recorded it", term.ExitDone},
		{strings.ReplaceAll(page, `"blocked"`, `"followed"`), `another end of run "f1"`, term.ExitError},
		{strings.ReplaceAll(data, `"blocked"`, `"followed"`), `another end of run "f1"`, term.ExitError},
		{strings.ReplaceAll(page, "```json run", ""), "lacks the record of run f1", term.ExitDone},
		{strings.ReplaceAll(page, "```json\n", ""), "it has no record", term.ExitError},
		{exported("f2", "table"), "Run f2 is as node1 recorded it", term.ExitDone},
		{page + exported("f2", "table"), `run "f2" is not of failover "f1"`, term.ExitError},
	} {
		if err := os.WriteFile(file, []byte(try.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, stdout, stderr := run(t, noNode, "security", "audit", "verify", dir, "--export", file); code != try.code || !strings.Contains(stdout+stderr, try.says) {
			t.Errorf("export %d: got exit code %d, want %d and %q\n%s%s", i, code, try.code, try.says, stdout, stderr)
		}
	}
	_, tail, _ := run(t, noNode, "security", "audit", "tail", dir)
	for _, once := range []string{"step list, attempt 1 on node1@files", `server s1 (<web>\u202e`, "end of run f1", "end of run f2"} {
		if strings.Count(tail, once) != 1 {
			t.Errorf("want %q once in:\n%s", once, tail)
		}
	}
}
