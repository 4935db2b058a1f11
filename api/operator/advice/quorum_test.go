package advice_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func voting(id string, index uint64) client.Peer {
	return client.Peer{ID: id, Suffrage: "voter", Alive: true, LastTerm: 2, LastIndex: index}
}

func silent(id, contact string) client.Peer {
	return client.Peer{ID: id, Suffrage: "voter", LastContact: contact}
}

// lines returns the problems and remedies of steps, each on a line.
func lines(steps []advice.Step) string {
	var all []string
	for _, s := range steps {
		all = append(all, s.Problem(), s.String())
	}
	return strings.Join(slices.DeleteFunc(all, func(line string) bool { return line == "" }), "\n")
}

func TestWhatIsMissingForALeader(t *testing.T) {
	t.Parallel()
	const one, emptied = "There is no leader: 1 of 3 voters can vote, and a leader needs 2.", " answers, but its data directory was emptied, so it has lost its vote"
	recovery := func(node, others string) string {
		return "\na recovery loses the changes that only " + others + " has, so start the others first if you can\n" +
			"if too many data directories are lost for good, stop the agent of " + node + ", which has the newest data of the nodes that answer, and type there: lockstep state recover CONFIG"
	}
	leader, laterTerm := voting("b", 9), voting("b", 7)
	leader.Leader, laterTerm.LastTerm = true, 3
	for name, tc := range map[string]struct {
		peers                []client.Peer
		says, missing, steps string
	}{
		"two of three do not answer": {
			[]client.Peer{voting("a", 9), silent("b", "14.6s"), silent("c", "")},
			one, "b has not answered a for 15s; c has not answered a since a started", "start at least 1 of these agents: b, c" + recovery("a", "b or c"),
		},
		"one does not answer, and one was emptied": {
			[]client.Peer{voting("a", 9), silent("b", "1m2s"), voting("c", 0)},
			one, "b has not answered a for 1m2s; c" + emptied, "start the agent of b" + recovery("a", "b"),
		},
		"only a recovery helps": {
			[]client.Peer{voting("a", 9), voting("b", 0), voting("c", 0)},
			one, "b" + emptied + "; c" + emptied,
			"if too many data directories are lost for good, stop the agent of a, which has the newest data, and type there: lockstep state recover CONFIG",
		},
		"another voter has newer data": {
			[]client.Peer{voting("a", 8), laterTerm, silent("c", "1s"), voting("d", 0), {ID: "f", Alive: true, LastTerm: 3, LastIndex: 10}},
			"There is no leader: 2 of 4 voters can vote, and a leader needs 3.", "c has not answered a for 1s; d" + emptied, "start the agent of c" + recovery("b", "c"),
		},
		"a majority can vote": {
			[]client.Peer{voting("a", 9), voting("b", 9), silent("c", "1s")},
			"There is no leader yet: 2 of 3 voters can vote, which is enough.", "c has not answered a for 1s", "start the agent of c",
		},
		"a recovery beside a leader would split the deployment": {
			[]client.Peer{voting("a", 0), leader, silent("c", "1s")},
			"a follows b, and has yet to catch up.", "a" + emptied + "; c has not answered a for 1s", "start the agent of c",
		},
		"the node has not joined": {nil, "a does not belong to the deployment yet.", "", ""},
	} {
		q := advice.QuorumOf(client.Status{Node: "a"}, tc.peers)
		var missing []string
		for _, m := range q.Missing {
			missing = append(missing, m.Why)
		}
		frozen := client.Cluster{Frozen: !q.Holds() && q.Voters > 0} // its step must wait for a quorum
		got := []string{q.NoLeader().Text, strings.Join(missing, "; "), lines(q.Next(frozen))}
		if want := []string{tc.says, tc.missing, tc.steps}; !slices.Equal(got, want) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, want)
		}
	}
}

// The first node of a new deployment has no other node that could be asked.
func TestANewNodeSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	const why = "1 of 3 expected nodes are here, start 2 more agents"
	if got := advice.QuorumOf(client.Status{Node: "a", NotStarted: why}, nil).NoLeader(); got.More != why {
		t.Errorf("got %+v", got)
	}
}

// The others have continued without an expelled node, so its count of voters means nothing.
func TestAnExpelledNodeAdvisesNoRecovery(t *testing.T) {
	t.Parallel()
	q := advice.QuorumOf(client.Status{Node: "a", Expelled: true}, []client.Peer{voting("a", 9), silent("b", ""), silent("c", "")})
	if got := lines(q.Steps()); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestTheCountPromisesNoMoreThanTheNodeDoes(t *testing.T) {
	t.Parallel()
	for tolerance, want := range []string{"none may be lost: the next loss stops all changes", "1 more may be lost"} {
		q := advice.QuorumOf(client.Status{Node: "a", FailureTolerance: tolerance}, []client.Peer{voting("a", 9), voting("b", 9), voting("c", 9)})
		if got := q.Count().More; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnEmptiedNodeRefersToAnother(t *testing.T) {
	t.Parallel()
	q := advice.QuorumOf(client.Status{Node: "a", NotStarted: "waiting to be added"}, nil)
	if steps := q.Steps(); len(steps) != 1 || steps[0].Command() != "lockstep status --addr HOST:PORT" || q.Count().Text != "no voter is known yet" {
		t.Errorf("%q, with the steps %v", q.Count().Text, steps)
	}
}

func TestASlowDiskIsNamedInPlaceOfTheNetwork(t *testing.T) {
	t.Parallel()
	for took, level := range map[string]advice.Level{"200ms": advice.Good, "2.5s": advice.Warn} {
		slow := voting("b", 9)
		slow.SlowSync = took
		q := advice.QuorumOf(client.Status{Node: "a"}, []client.Peer{voting("a", 9), slow, voting("c", 9)})
		named := "the disk of b is slow (a sync takes " + took + ")"
		if more := q.NoLeader().More; !strings.Contains(more, named) || strings.Contains(more, "reach") {
			t.Errorf("without a leader: %s", more)
		}
		step, warns := stepWith(q.Steps(), "slow_disk")
		if q.Node(slow).Level != level || warns != (level == advice.Warn) || (warns && !mentions(step, "b", took)) {
			t.Errorf("at %s: %+v, and the steps %q", took, q.Node(slow), lines(q.Steps()))
		}
	}
}
