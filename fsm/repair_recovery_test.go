package fsm_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A recovery keeps what the copy holds, and bars the data directories of all other nodes.
// Their nodes can return only with new ones.
func TestRecoveryLeavesTheOtherNodesBehind(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	was := fsm.Directory{ID: "d2", Start: 3, Nonce: "x"}
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node1", Directory: fsm.Directory{ID: "d1", Start: 1}}}, fsm.RegisterNode{Node: fsm.Node{ID: "node2", Directory: was}})
	before := digest(t, l.s)

	has := fsm.Directory{ID: "d1", Start: 2}
	after, did := fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: 900, By: "op", Reason: "fire"}, has)
	equal(t, "incarnation", did.Incarnation, 1)
	equal(t, "index", after.Index(), 900)
	equal(t, "the copy is unchanged", digest(t, l.s) == before, true)
	node1, _ := after.Node("node1")
	node2, _ := after.Node("node2")
	equal(t, "directory of the node that continues", node1.Directory, has)
	equal(t, "node2 is left behind", node2.Directory.Left(), true)
	later := fsm.Directory{ID: "d2", Start: 4}
	equal(t, "its directory is accepted", later.Follows(node2.Directory), false)
	equal(t, "clusters", len(slices.Collect(after.Clusters())), len(slices.Collect(l.s.Clusters())))

	l.s = after
	l.refused(fsm.RegisterNode{Node: fsm.Node{ID: "node2", Directory: later}}, fsm.ErrConflict)
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node2", Directory: fsm.Directory{ID: "d3"}}, Replaces: "d2"})

	for range 20 {
		l.s, did = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.s.Index() + 1}, has)
	}
	var snapshot bytes.Buffer
	if _, err := l.s.WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	read, err := fsm.ReadState(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	last, _ := read.Recovered()
	equal(t, "the last recovery after a snapshot", last, did)
	equal(t, "incarnation after a snapshot", read.Incarnation(), 21)
}

// A backup is restored that is older than the last recovery. Nodes that were part of that
// recovery must see that this one is later.
func TestRecoveryFromAnOldCopyIsTheLatest(t *testing.T) {
	t.Parallel()
	old := newDeployment(t).s
	at := fsm.TimeOf(time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC))
	_, first := fsm.Recover(old, fsm.Recovery{Node: "node1", Index: 900, At: at}, fsm.Directory{ID: "d1"})
	after, second := fsm.Recover(old, fsm.Recovery{Node: "node1", Index: 900, At: at + 2e6}, fsm.Directory{ID: "d2"})
	equal(t, "the second recovery is later", second.Incarnation > first.Incarnation, true)
	_, third := fsm.Recover(after, fsm.Recovery{Node: "node1", Index: 901, At: at}, fsm.Directory{ID: "d2"})
	equal(t, "the third one is later, although a clock went back", third.Incarnation > second.Incarnation, true)
}

// An operator recovers a node that was only cut off. Now two deployments have the same
// storage, in the same epoch. The storage refuses the one that was left behind, and that
// one notices.
func TestRecoveryFencesTheDeploymentLeftBehind(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(l *log){
		"before the first failover": func(*log) {},
		"after a failover": func(l *log) {
			l.promotes()
			l.do(l.completed("f1", 0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			left := newDeployment(t)
			recovered := newDeployment(t)
			before(left)
			before(recovered)
			was, _ := left.s.Todo(n1, 0)
			recover := func() fsm.Task {
				recovered.s, _ = fsm.Recover(recovered.s, fsm.Recovery{Node: "node1", Index: recovered.s.Index() + 1}, fsm.Directory{ID: "d1"})
				task, _ := recovered.s.Todo(n1, 0)
				return task
			}
			first := recover()
			second := recover()
			equal(t, "the epoch stays", first.Epoch == was.Epoch && second.Epoch == was.Epoch, true)
			equal(t, "the tokens grow", was.Claim < first.Claim && first.Claim < second.Claim, true)
			for _, seen := range []fsm.Task{was, first, second} {
				recovered.sawMore(seen.Epoch, seen.Claim)
				equal(t, "the recovered deployment knows its tokens", recovered.s.AheadReason(dev), nil)
			}
			left.sawMore(second.Epoch, second.Claim)
			if left.s.AheadReason(dev) == nil {
				t.Error("the deployment left behind does not notice")
			}
			recovered.sawMore(was.Epoch, second.Claim+1)
			if recovered.s.AheadReason(dev) == nil {
				t.Error("a token that no incarnation issued does not count as ahead")
			}
		})
	}
}
