package health

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/nodes"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Without a leader, status says which voters are missing, since when, whether they answer,
// and what to do next.
func TestWhatIsMissingForALeader(t *testing.T) {
	t.Parallel()
	voting := func(id string, index uint64) client.Peer {
		return client.Peer{ID: id, Suffrage: nodes.Voter, Alive: true, LastTerm: 2, LastIndex: index}
	}
	silent := func(id, contact string) client.Peer {
		return client.Peer{ID: id, Suffrage: nodes.Voter, LastContact: contact}
	}
	recovery := func(node, silent string) string {
		first := "If too many data directories are lost for good, stop the agent of " + node + ", which has the newest\n"
		if silent == "" {
			return first + "data, and type there: lockstep recover CONFIG\n"
		}
		return first + "data of the nodes that answer, and type there: lockstep recover CONFIG\n" +
			"Start the others first if you can: changes that only " + silent + " has would be lost.\n"
	}
	for name, test := range map[string]struct {
		peers []client.Peer
		want  string
	}{
		"two of three do not answer": {
			[]client.Peer{voting("a", 9), silent("b", "14.6s"), silent("c", "")},
			"1 of 3 voters can vote, and a leader needs 2:\n" +
				"  b has not answered a for 15s\n" +
				"  c has not answered a since a started\n" +
				"next: start at least 1 of these agents: b, c\n" + recovery("a", "b or c"),
		},
		"one does not answer, and one was emptied": {
			[]client.Peer{voting("a", 9), silent("b", "1m2s"), voting("c", 0)},
			"1 of 3 voters can vote, and a leader needs 2:\n" +
				"  b has not answered a for 1m2s\n" +
				"  c answers, but its data directory was emptied, so it has lost its vote\n" +
				"next: start the agent of b\n" + recovery("a", "b"),
		},
		"only a recovery helps": {
			[]client.Peer{voting("a", 9), voting("b", 0), voting("c", 0)},
			"1 of 3 voters can vote, and a leader needs 2:\n" +
				"  b answers, but its data directory was emptied, so it has lost its vote\n" +
				"  c answers, but its data directory was emptied, so it has lost its vote\n" + recovery("a", ""),
		},
		"another node has newer data": {
			[]client.Peer{voting("a", 8), voting("b", 9), silent("c", "1s"), silent("d", "1s"), silent("e", "1s"), {ID: "f", Alive: true, LastIndex: 10}},
			"2 of 5 voters can vote, and a leader needs 3:\n" +
				"  c has not answered a for 1s\n  d has not answered a for 1s\n  e has not answered a for 1s\n" +
				"next: start at least 1 of these agents: c, d, e\n" + recovery("b", "c or d or e"),
		},
		"a majority can vote": {
			[]client.Peer{voting("a", 9), voting("b", 9), silent("c", "1s")},
			"2 of 3 voters can vote, which is enough. An election takes a few seconds.\n" +
				"If there is still no leader then, the lines above say which nodes do not reach each other.\n",
		},
		"the node has not joined": {nil, "a is no member of the deployment yet. Ask another node with --addr.\n"},
	} {
		var out strings.Builder
		if printQuorum(term.NewScreen(&out), client.Status{Node: "a"}, test.peers); out.String() != "\n"+test.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, out.String(), test.want)
		}
	}
	// The first node of a new deployment has no other node that could be asked.
	var out strings.Builder
	printQuorum(term.NewScreen(&out), client.Status{Node: "a", NotStarted: "1 of 3 expected nodes are here, start 2 more agents"}, nil)
	if want := "\na has not joined a deployment yet: 1 of 3 expected nodes are here, start 2 more agents\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
