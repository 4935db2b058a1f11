package replica

import (
	"bytes"
	"io"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

func TestMembersWakeAtChangesThatConcernTheirCluster(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		watcher string
		change  fsm.Command // nil: a snapshot
		wakes   bool
	}{
		"its own service":                    {"n1@a", fsm.ReportStuck{Host: "n1@a", Stuck: true}, true},
		"a record that only the API reads":   {"n1@a", fsm.SetServiceDisabled{Host: "n1@a", Disabled: true}, false},
		"another member of its cluster":      {"n1@a", fsm.ReportStuck{Host: "n2@a", Stuck: true}, true},
		"a member of another cluster":        {"n1@a", fsm.ReportStuck{Host: "n1@b", Stuck: true}, false},
		"a command of unknown reach":         {"n1@a", fsm.SetFrozen{Cluster: "c@b", Frozen: true}, true},
		"storage that another cluster finds": {"n1@a", fsm.ReportSites{Host: "n1@b"}, true},
		"a snapshot":                         {"n1@a", nil, true},
		"anything, before it registered":     {"n3@a", fsm.ReportStuck{Host: "n1@b", Stuck: true}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := New(hclog.NewNullLogger())
			apply := func(cmd fsm.Command) { r.Apply(testkit.CommandEntry(t, r.Index()+1, 1, cmd)) }
			for _, host := range []string{"n1@a", "n2@a", "n1@b"} {
				apply(fsm.RegisterService{Host: host, Node: host[:2], Cluster: "c" + host[2:]})
			}
			changed := r.ViewFor(test.watcher, func(*fsm.State) {})
			var snapshot bytes.Buffer
			if test.change != nil {
				apply(test.change)
			} else if _, err := r.Applied().WriteTo(&snapshot); err != nil || r.Restore(io.NopCloser(&snapshot)) != nil {
				t.Fatalf("no snapshot restored: %v", err)
			}
			woke := false
			select {
			case <-changed:
				woke = true
			default:
			}
			if woke != test.wakes {
				t.Errorf("woke: %v, want %v", woke, test.wakes)
			}
		})
	}
}
