package replica

import (
	"bytes"
	"io"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

func withMembers(t *testing.T) (r *Replica, apply func(fsm.Command)) {
	t.Helper()
	r = New(hclog.NewNullLogger())
	apply = func(cmd fsm.Command) { r.Apply(testkit.CommandEntry(t, r.Index()+1, 1, cmd)) }
	for _, host := range []string{"n1@a", "n2@a", "n1@b"} {
		apply(fsm.RegisterService{Host: host, Node: host[:2], Cluster: "c" + host[2:]})
	}
	return r, apply
}

func woke(changed <-chan struct{}) bool {
	select {
	case <-changed:
		return true
	default:
		return false
	}
}

func TestMembersWakeAtChangesThatConcernTheirCluster(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		watcher string
		change  fsm.Command // nil: a snapshot
		wakes   bool
	}{
		"its own service": {
			watcher: "n1@a",
			change:  fsm.ReportStuck{Host: "n1@a", Stuck: true},
			wakes:   true,
		},
		"a record that only the API reads": {
			watcher: "n1@a",
			change:  fsm.SetServiceDisabled{Host: "n1@a", Disabled: true},
			wakes:   false,
		},
		"another member of its cluster": {
			watcher: "n1@a",
			change:  fsm.ReportStuck{Host: "n2@a", Stuck: true},
			wakes:   true,
		},
		"a member of another cluster": {
			watcher: "n1@a",
			change:  fsm.ReportStuck{Host: "n1@b", Stuck: true},
			wakes:   false,
		},
		"a command of unknown reach": {
			watcher: "n1@a",
			change:  fsm.SetFrozen{Cluster: "c@b", Frozen: true},
			wakes:   true,
		},
		"storage that another cluster finds": {watcher: "n1@a", change: fsm.ReportSites{Host: "n1@b"}, wakes: true},
		"a snapshot":                         {watcher: "n1@a", change: nil, wakes: true},
		"anything, before it registered": {
			watcher: "n3@a",
			change:  fsm.ReportStuck{Host: "n1@b", Stuck: true},
			wakes:   true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, apply := withMembers(t)
			changed := r.ViewFor(test.watcher, func(*fsm.State) {})
			var snapshot bytes.Buffer
			if test.change != nil {
				apply(test.change)
			} else if _, err := r.Applied().WriteTo(&snapshot); err != nil || r.Restore(io.NopCloser(&snapshot)) != nil {
				t.Fatalf("no snapshot restored: %v", err)
			}
			if woke(changed) != test.wakes {
				t.Errorf("woke: %v, want %v", woke(changed), test.wakes)
			}
		})
	}
}

func TestWatchersOfClustersAndOfNodesSleepThroughOtherChanges(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		change          fsm.Command
		clusters, nodes bool
	}{
		{change: fsm.SetServiceDisabled{Host: "n1@a", Disabled: true}, clusters: false, nodes: false},
		{change: fsm.ReportStuck{Host: "n1@b", Stuck: true}, clusters: true, nodes: false},
		{change: fsm.RemoveNode{ID: "n1"}, clusters: true, nodes: true},
		{change: fsm.RegisterNode{Node: fsm.Node{ID: "n1"}}, clusters: true, nodes: true},
	} {
		r, apply := withMembers(t)
		clusters, nodes := r.ViewClusters(func(*fsm.State) {}), r.ViewNodes(func(*fsm.State) {})
		if apply(test.change); woke(clusters) != test.clusters || woke(nodes) != test.nodes {
			t.Errorf("%T wakes: %v and %v, want %v and %v", test.change, woke(clusters), woke(nodes), test.clusters, test.nodes)
		}
	}
}
