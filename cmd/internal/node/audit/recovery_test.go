package audit_test

import (
	"context"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestEachRecoveryIsRecordedOnce(t *testing.T) {
	t.Parallel()
	dir, state := t.TempDir(), fsm.NewState()
	for i, reason := range []string{"fire", "flood"} {
		state, _ = fsm.Recover(state, fsm.Recovery{Node: "node1", Index: state.Index() + 1, At: 1, By: "alice", Reason: reason}, fsm.Directory{})
		for range 2 { // a restart records nothing again
			l := audit.New(audit.Config{Node: "node1", Dir: dir, FileSize: 1000, Files: 9, Logger: hclog.NewNullLogger(), State: func() *fsm.State { return state }})
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			if err := l.Run(ctx); err != nil {
				t.Fatal(err)
			}
		}
		got, err := audit.Tail(dir, 9)
		if err != nil || len(got) != i+1 || got[i].Method != "recover" || got[i].User != "alice" || got[i].Reason != reason {
			t.Fatalf("after the %s: recorded %+v, %v", reason, got, err)
		}
	}
}
