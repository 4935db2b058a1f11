package membership

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

var update = flag.Bool("update", false, "write the decisions in testdata anew")

// node is a line of a case: the name of a node and what is known about it. A name with a
// number of copies, as in n*64, stands for n0 to n63.
//
//	voter, nonvoter   its role in the Raft configuration, at the address name:1; default: none
//	down, unseen      it does not answer, or gossip does not know it
//	new               it has no log
//	at=, dir=, format=, expect=   what it says about itself
//	registered=       its registered data directory
//	kept=, unheard=, silent=   for how long it has kept up, was never heard, or has not answered
//	site=             where it stands
//	stuck             a driver process on it could not be ended
//	never, preferred  whether an operator wants it to vote
type node struct {
	peer    identity.Peer
	role    string
	unseen  bool
	stuck   bool
	known   string
	kept    time.Duration
	unheard time.Duration
	silent  time.Duration
	site    string
	vote    fsm.Vote
}

func parseNodes(t *testing.T, line string) (all []node) {
	t.Helper()
	words := strings.Fields(line)
	n := node{peer: identity.Peer{Alive: true, Meta: identity.Meta{Format: 1, HasState: true}}}
	address := ""
	for _, word := range words[1:] {
		key, value, _ := strings.Cut(word, "=")
		number, _ := strconv.Atoi(value)
		length, _ := time.ParseDuration(value)
		switch key {
		case "voter", "nonvoter":
			n.role = key
		case "down":
			n.peer.Alive = false
		case "unseen":
			n.unseen = true
		case "new":
			n.peer.Meta.HasState = false
		case "at":
			address = value
		case "dir":
			n.peer.Meta.Directory = value
		case "format":
			n.peer.Meta.Format = number
		case "expect":
			n.peer.Meta.Expect = number
		case "registered":
			n.known = value
		case "kept":
			n.kept = length
		case "unheard":
			n.unheard = length
		case "silent":
			n.silent, n.peer.Alive = length, false
		case "site":
			n.site = value
		case "stuck":
			n.stuck = true
		case "never":
			n.vote = fsm.VoteNever
		case "preferred":
			n.vote = fsm.VotePreferred
		default:
			t.Fatalf("%q in %q", word, line)
		}
	}
	name, copies, several := strings.Cut(words[0], "*")
	count, _ := strconv.Atoi(copies)
	for i := range max(count, 1) {
		one := n
		one.peer.ID = name
		if several {
			one.peer.ID = fmt.Sprint(name, i)
		}
		one.peer.Meta.Raft = cmp.Or(address, one.peer.ID+":1")
		all = append(all, one)
	}
	return all
}

// decisions compares each case of a file in testdata with what decide returns now. A case
// consists of its name after #, options and nodes, and the decision after =>.
func decisions(t *testing.T, path string, decide func(nodes []node, options map[string]int) string) {
	t.Helper()
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var now strings.Builder
	for text := range strings.SplitSeq(strings.TrimSpace(string(before)), "\n\n") {
		var nodes []node
		options := map[string]int{}
		for line := range strings.Lines(text + "\n") {
			option, value, ok := strings.Cut(strings.TrimSpace(line), ": ")
			switch {
			case strings.HasPrefix(line, "=>"):
				continue
			case strings.HasPrefix(line, "#"):
			case ok:
				options[option], _ = strconv.Atoi(value)
			default:
				nodes = append(nodes, parseNodes(t, line)...)
			}
			now.WriteString(line)
		}
		for line := range strings.Lines(decide(nodes, options)) {
			now.WriteString("=> " + strings.TrimSpace(line) + "\n")
		}
		now.WriteString("\n")
	}
	got := strings.TrimSpace(now.String()) + "\n"
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	want := strings.Split(string(before), "\n")
	for i, line := range strings.Split(got, "\n") {
		if i >= len(want) || line != want[i] {
			t.Fatalf("%s:%d: the decision is now %q; if that is right, run the test with -update and review the difference", path, i+1, line)
		}
	}
}

// inputOf returns what a leader named a sees.
func inputOf(nodes []node, options map[string]int) Input {
	in := Input{
		Leader: "a", Format: options["format"], VoterLimit: options["voter limit"], RemoveAfter: time.Duration(options["remove after hours"]) * time.Hour,
		CaughtUpFor: map[raft.ServerID]time.Duration{}, UnreachableUnregistered: map[raft.ServerID]time.Duration{}, Registered: map[raft.ServerID]string{},
		Stuck: map[raft.ServerID]bool{}, Unreachable: map[raft.ServerID]time.Duration{}, Sites: map[raft.ServerID]string{}, Votes: map[raft.ServerID]fsm.Vote{},
	}
	for _, n := range nodes {
		id := raft.ServerID(n.peer.ID)
		if n.role != "" {
			server := raft.Server{ID: id, Address: raft.ServerAddress(id + ":1")}
			if n.role == "nonvoter" {
				server.Suffrage = raft.Nonvoter
			}
			in.Servers = append(in.Servers, server)
		}
		if !n.unseen {
			in.Peers = append(in.Peers, n.peer)
		}
		in.Registered[id] = n.known
		in.Unreachable[id] = n.silent
		in.Sites[id] = n.site
		in.Votes[id] = n.vote
		in.Stuck[id] = n.stuck
		if n.kept > 0 {
			in.CaughtUpFor[id] = n.kept
		}
		if n.unheard > 0 {
			in.UnreachableUnregistered[id] = n.unheard
		}
	}
	return in
}

func TestStep(t *testing.T) {
	t.Parallel()
	decisions(t, "testdata/steps.txt", func(nodes []node, options map[string]int) string {
		action := Step(inputOf(nodes, options))
		text := fmt.Sprintln(action.Change)
		if s := action.Server; action.Change != Keep {
			text = fmt.Sprintf("%v %s at %s as %v\n", action.Change, s.ID, s.Address, s.Suffrage)
		}
		for _, id := range slices.Sorted(maps.Keys(action.Blocked)) {
			text += fmt.Sprintf("%s is blocked: %s\n", id, action.Blocked[id])
		}
		return text
	})
}

func TestBootstrap(t *testing.T) {
	t.Parallel()
	decisions(t, "testdata/bootstrap.txt", func(nodes []node, _ map[string]int) string {
		var peers []identity.Peer
		for _, n := range nodes {
			if !n.unseen {
				peers = append(peers, n.peer)
			}
		}
		self := nodes[0].peer // the first node decides
		decision, err := Bootstrap(BootstrapInput{
			ID: raft.ServerID(self.ID), Address: raft.ServerAddress(self.Meta.Raft), Expect: self.Meta.Expect, HasState: self.Meta.HasState, Peers: peers,
		})
		switch {
		case err != nil:
			return "error: " + err.Error()
		case decision.Servers != nil:
			text := "start with"
			for _, s := range decision.Servers {
				text += fmt.Sprintf(" %s at %s as %v,", s.ID, s.Address, s.Suffrage)
			}
			return strings.TrimSuffix(text, ",")
		case decision.Wait != "":
			return "wait: " + decision.Wait
		}
		return "join"
	})
}

// Of several nodes that expect each other, exactly one must start the deployment.
func TestOneNodeStartsTheDeployment(t *testing.T) {
	t.Parallel()
	var all []identity.Peer
	for _, n := range parseNodes(t, "n*5 new expect=5") {
		all = append(all, n.peer)
	}
	var starters []string
	for _, p := range all {
		decision, err := Bootstrap(BootstrapInput{ID: raft.ServerID(p.ID), Address: raft.ServerAddress(p.Meta.Raft), Expect: 5, Peers: all})
		if err != nil {
			t.Fatal(err)
		}
		if decision.Servers != nil {
			starters = append(starters, p.ID)
		}
	}
	if !slices.Equal(starters, []string{"n0"}) {
		t.Errorf("%v start, want n0 alone", starters)
	}
}

// Starting with one voter and eight new nodes, the leader's changes must come to an end.
func TestStepsComeToRest(t *testing.T) {
	t.Parallel()
	nodes := parseNodes(t, "a voter")
	nodes = append(nodes, parseNodes(t, "n*8 new kept=1h")...)
	in := inputOf(nodes, nil)
	for steps := 0; ; steps++ {
		action := Step(in)
		if action.Change == Keep {
			break
		}
		in.Servers = slices.DeleteFunc(slices.Clone(in.Servers), func(s raft.Server) bool { return s.ID == action.Server.ID })
		in.Servers = append(in.Servers, action.Server)
		if steps > 100 {
			t.Fatal("it never comes to rest")
		}
	}
	voting := 0
	for _, server := range in.Servers {
		if server.Suffrage == raft.Voter {
			voting++
		}
	}
	if len(in.Servers) != 9 || voting != DefaultVoterLimit {
		t.Errorf("ended with %d peers and %d voters", len(in.Servers), voting)
	}
}

func TestProgressStartsAgainAfterABreak(t *testing.T) {
	t.Parallel()
	var p Stopwatch
	now := time.Unix(0, 0)
	for i, step := range []struct {
		current []raft.ServerID
		want    map[raft.ServerID]time.Duration
	}{
		{[]raft.ServerID{"a"}, map[raft.ServerID]time.Duration{"a": 0}},
		{[]raft.ServerID{"a", "b"}, map[raft.ServerID]time.Duration{"a": time.Second, "b": 0}},
		{[]raft.ServerID{"b"}, map[raft.ServerID]time.Duration{"b": time.Second}},
		{[]raft.ServerID{"a", "b"}, map[raft.ServerID]time.Duration{"a": 0, "b": 2 * time.Second}},
	} {
		if got := p.Observe(now, step.current); !maps.Equal(got, step.want) {
			t.Errorf("step %d: got %v, want %v", i, got, step.want)
		}
		now = now.Add(time.Second)
	}
}

func TestCaughtUpAllowsForEntriesUnderWay(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		applied, commit uint64
		want            bool
	}{{
		applied: 0,
		commit:  5,
		want:    false,
	}, {
		applied: 1,
		commit:  5,
		want:    true,
	}, {
		applied: 10,
		commit:  5,
		want:    true,
	}, {
		applied: 1000,
		commit:  1000 + promotionLag,
		want:    true,
	}, {
		applied: 1000,
		commit:  1001 + promotionLag,
		want:    false,
	}, {
		applied: 0,
		commit:  10000,
		want:    false,
	}} {
		if got := CaughtUp(test.applied, test.commit); got != test.want {
			t.Errorf("CaughtUp(%d, %d) is %v", test.applied, test.commit, got)
		}
	}
}
