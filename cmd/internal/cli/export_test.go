package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

// promoting returns a state in which the failover f1 is under way.
func promoting(t *testing.T) *fsm.State {
	t.Helper()
	state := fsm.NewState()
	for i, cmd := range []fsm.Command{
		fsm.RegisterService{Host: "node1@files", Node: "node1", Cluster: "dev@files", Targets: []string{"site-b"}},
		fsm.RequestFailover{ID: "f1", Cluster: "dev@files", Target: "site-b", Mode: fsm.Forced, Reason: "fire\x1b[2J\u009b\u202e", RequestedBy: "alice"},
		fsm.MemberDrained{Failover: "f1", Host: "node1@files"},
		fsm.Assign{Failover: "f1", Executor: "node1@files", Term: 1},
	} {
		if err := state.Apply(fsm.Meta{Index: uint64(i + 1), Term: 1, At: fsm.TimeOf(at)}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	return state
}

// saved returns the path of a snapshot of a state.
func saved(t *testing.T, state *fsm.State) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "dev.snapshot")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := fsm.WriteBackup(file, fsm.Backup{Deployment: "dev", Node: "node1", At: fsm.TimeOf(at)}, state); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

// The nodes may be gone when somebody asks what has happened.
func TestAFailoverIsExportedFromANodeOrASnapshot(t *testing.T) {
	t.Parallel()
	path := saved(t, promoting(t))
	code, stdout, stderr := run(t, node(t), "history", "failovers", "export", "f1")
	if code != term.ExitDone || !strings.Contains(stdout, "node2@files promoted site-b in attempt 2") {
		t.Errorf("from a node: exit code %d\n%s%s", code, stdout, stderr)
	}
	const noNode = "127.0.0.1:1"
	code, stdout, stderr = run(t, noNode, "history", "failovers", "export", "f1", "--backup", path)
	if code != term.ExitDone || !strings.Contains(stdout, "alice requested a forced failover of dev@files from the primary site to site-b") ||
		!strings.Contains(stdout, "attempt 1: node1@files is to promote site-b") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	if code, _, stderr = run(t, noNode, "history", "failovers", "export", "f2", "--backup", path); code != term.ExitError || !strings.Contains(stderr, `failover "f2" could not be found`) {
		t.Errorf("an unknown failover: exit code %d\n%s", code, stderr)
	}
}

func TestTheLatestFailoverOfAnExportIsNoRepeat(t *testing.T) {
	t.Parallel()
	switched := client.Failover{ID: "f1", Cluster: "c", From: "default", Target: "site-b", Mode: client.Forced, Phase: client.PhaseDone, Attempt: 1, SwitchedAt: at}
	ofAnother := switched
	ofAnother.ID = "f2"
	ofAnother.Cluster = "other"
	repeat := client.Failover{ID: "f3", Cluster: "c", From: "site-b", Target: "site-b", Mode: client.Forced, Phase: client.PhaseDone}
	export := func(want map[string]int, history ...client.Failover) {
		answers := map[string]any{"/v1/failovers": jsonObject{"failovers": history}, "/v1/failovers/f1": switched, "/v1/failovers/f3": repeat}
		newScreens(t, nil, answers).expect("history failovers export latest", term.ExitDone, want)
	}
	export(map[string]int{"failover of c from the primary site to site-b": 1, "history failovers export f3": 1}, repeat, ofAnother, switched)
	export(map[string]int{"This request switched no site": 1}, repeat, ofAnother)
}
