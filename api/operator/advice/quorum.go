package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Quorum is the voters of a deployment, as the answering node sees them.
type Quorum struct {
	Voters  int
	Up      int // voters that can vote
	Needed  int // votes that elect a leader
	Missing []Absence

	status client.Status
	peers  []client.Peer
	votes  preflight.Votes
}

// Absence is a voter that cannot vote.
type Absence struct {
	Node string
	Why  string // a clause that begins with the node
}

// QuorumOf judges the status and the peers that one node has reported.
func QuorumOf(status client.Status, peers []client.Peer) Quorum {
	votes := votesOf(peers)
	q := Quorum{Voters: len(votes), Up: votes.Able(), Needed: votes.Needed(), status: status, peers: peers, votes: votes}
	for _, p := range peers {
		if why := q.whyCannotVote(p); why != "" {
			q.Missing = append(q.Missing, Absence{Node: p.ID, Why: p.ID + " " + why})
		}
	}
	return q
}

func votesOf(peers []client.Peer) preflight.Votes {
	var nodes []preflight.Node
	for _, p := range peers {
		nodes = append(nodes, preflight.Node{
			ID:        p.ID,
			Site:      SiteOf(p),
			Voter:     p.Suffrage == "voter",
			Alive:     p.Alive,
			LastIndex: p.LastIndex,

			Incompatible: p.Vote == string(preflight.Incompatible),
		})
	}
	return preflight.CountVotes(nodes)
}

// whyCannotVote says why a voter cannot vote. It returns "" for every other node.
func (q Quorum) whyCannotVote(p client.Peer) string {
	switch q.votes.Of(p.ID) {
	case preflight.Incompatible:
		return "runs a release that is too old to work with the others"
	case preflight.Emptied:
		return "answers, but its data directory was emptied, so it has lost its vote"
	case preflight.Silent:
		if elapsed, err := time.ParseDuration(p.LastContact); err == nil {
			return fmt.Sprintf("has not answered %s for %v", q.status.Node, elapsed.Round(time.Second))
		}
		return fmt.Sprintf("has not answered %s since %[1]s started", q.status.Node) // a restart forgets the last contact
	case preflight.CanVote:
	}
	return ""
}

// Holds reports whether enough voters can vote to elect a leader.
func (q Quorum) Holds() bool { return q.votes.Quorum() }

// margin returns how many more voters may be lost. It is negative without a quorum.
func (q Quorum) margin() int {
	margin := q.votes.Margin()
	// Only the node knows whether a returned voter's data directory counts yet.
	if q.status.Node != "" {
		margin = min(margin, max(q.status.FailureTolerance, 0))
	}
	return margin
}

// Count says how many voters can vote. More says how many more may be lost.
func (q Quorum) Count() Sentence {
	if q.Voters == 0 {
		return say(Warn, "no voter is known yet")
	}
	s := say(Good, "%d of %s can vote", q.Up, explain.Count(q.Voters, "voter"))
	margin := q.margin()
	if len(q.Missing) > 0 || (margin == 0 && q.Voters > 1) {
		s.Level = Warn
	}
	switch {
	case margin < 0:
		s.Level = Bad
		s.More = fmt.Sprintf("a leader needs %d", q.Needed)
	case margin == 0:
		s.More = "none may be lost: the next loss stops all changes"
	default:
		s.More = fmt.Sprintf("%d more may be lost", margin)
	}
	return s
}

// Node says in a few words which part a node has in the quorum.
func (q Quorum) Node(p client.Peer) Sentence {
	vote := q.votes.Of(p.ID)
	switch {
	case vote == preflight.Incompatible:
		return say(Bad, "runs an old release")
	case !p.Alive:
		return say(Bad, "does not answer")
	case vote == preflight.Emptied:
		return say(Bad, "lost its data")
	case slowSync(p) >= slowSyncThreshold:
		return say(Warn, "has a slow disk").with("A sync takes " + p.SlowSync + ".")
	case p.Leader:
		return say(Good, "leads")
	case vote == preflight.CanVote:
		return say(Good, "votes")
	}
	return say(Unknown, "does not vote").with(p.NoVote)
}

// NoLeader says why the answering node hears from no leader. Missing has the details.
func (q Quorum) NoLeader() Sentence {
	node := q.status.Node
	votes := q.Count()
	leader := slices.IndexFunc(q.peers, q.isRemoteLeader)

	switch {
	case q.status.Expelled:
		return Statement(Bad, "The other nodes refuse %s", node).with("They may have a leader: ask another node.")
	case leader >= 0 && q.status.Ready:
		return Statement(Busy, "The leader, %s, is slow to answer %s", q.peers[leader].ID, node).
			with("If this lasts, check the load and the disk of the leader.")
	case leader >= 0:
		return Statement(Busy, "%s follows %s, and has yet to catch up", node, q.peers[leader].ID).
			with("To see the deployment at once, ask another node.")
	case q.Voters == 0 && q.status.NotStarted != "":
		return Statement(Bad, "%s has not joined a deployment yet", node).with(q.status.NotStarted)
	case q.Voters == 0:
		return Statement(Bad, "%s does not belong to the deployment yet", node).with("Ask another node.")
	case q.Holds() && q.slowDisks(0) != "":
		return Statement(Busy, "There is no leader yet: %s, which is enough", votes.Text).
			with("An election may take minutes, because " + q.slowDisks(0) + ".")
	case q.Holds():
		return Statement(Busy, "There is no leader yet: %s, which is enough", votes.Text).
			with("An election takes a few seconds. If it takes longer, the nodes do not all reach each other.")
	}
	return Statement(Bad, "There is no leader: %s, and %s", votes.Text, votes.More)
}

// slowSyncThreshold is the length of a sync from which operators notice a slow disk in every change.
const slowSyncThreshold = 500 * time.Millisecond

// slowSync returns how long a sync of a node's disk takes, or zero unless that is slow.
func slowSync(p client.Peer) time.Duration {
	took, _ := time.ParseDuration(p.SlowSync)
	return took
}

// slowDisks names the slow disks whose syncs take at least some time. It is empty without any.
func (q Quorum) slowDisks(least time.Duration) string {
	var slow []string
	for _, p := range q.peers {
		if took := slowSync(p); took > 0 && took >= least {
			slow = append(slow, fmt.Sprintf("the disk of %s is slow (a sync takes %v)", p.ID, took))
		}
	}
	return strings.Join(slow, ", and ")
}

// Steps returns how to bring the missing voters back, then how to do without them, and then
// what to do about slow disks.
func (q Quorum) Steps() []Step { return append(q.voterSteps(), q.Slow()...) }

// Slow returns the step for slow disks, or nil without any.
func (q Quorum) Slow() []Step {
	slow := q.slowDisks(slowSyncThreshold)
	if slow == "" {
		return nil
	}
	return []Step{{
		Code: "slow_disk", Level: Warn,
		Summary: slow + ", which can delay changes and elections",
		Action:  "take other load off the disk under data_dir, and leave the agent running",
	}}
}

// voterSteps returns how to bring the missing voters back, or else how to do without them.
func (q Quorum) voterSteps() (steps []Step) {
	isOutsider := q.status.Expelled || (q.Voters == 0 && q.status.NotStarted == "")
	mixesReleases := len(q.votersWith(preflight.Incompatible)) > 0
	unreachable := q.votersWith(preflight.Silent)
	switch {
	case isOutsider: // NoLeader says to ask another node
		return nil
	case q.Voters == 0:
		return q.bootstrapSteps()
	case mixesReleases: // it is unknown which node has the newest data
		return []Step{{Level: Bad, Action: "start every agent with the same release: see docs/upgrade.md"}}
	case q.Holds() && len(unreachable) == 0: // the leader re-adds an emptied node
		return nil
	case q.Holds():
		return []Step{{Level: Warn, Action: startAgentsAction(unreachable, len(unreachable))}}
	}

	// The quorum is lost. Restarting voters loses nothing, so it comes first if it can be enough.
	missingVotes := -q.votes.Margin()
	if missingVotes <= len(unreachable) {
		steps = append(steps, Step{Level: Bad, Action: startAgentsAction(unreachable, missingVotes)})
	}

	// A recovery needs a node with data, and would split a deployment that still has a leader.
	newest := q.Newest()
	if len(newest) == 0 || slices.ContainsFunc(q.peers, q.isRemoteLeader) {
		return steps
	}
	return append(steps, quorumRecoveryStep(newest[0].ID, unreachable))
}

// bootstrapSteps returns the steps for a node without data that waits for others.
func (q Quorum) bootstrapSteps() []Step {
	steps := []Step{{
		Level:  Warn,
		Action: "if the deployment has run before, ask a node that has kept its data",
		Task:   Task{Kind: taskAskOtherNode},
	}}
	if !q.awaitsExpectedNodes() { // a deployment exists, or is about to
		return steps
	}
	steps[0].Summary = "only nodes with bootstrap_expect count as expected, and those from 'lockstep init --add' lack that key"
	const restore = "or, if all data directories are lost, restore the newest backup of any node"
	return append(steps, followUp(restore, Task{Kind: taskRestoreState}))
}

// awaitsExpectedNodes reports whether the answering node has found fewer nodes than bootstrap_expect.
func (q Quorum) awaitsExpectedNodes() bool {
	return q.status.AwaitedNodes != nil && *q.status.AwaitedNodes > 0
}

// thirdVoterSteps returns the step for two voters without a further node that could get a vote.
func (q Quorum) thirdVoterSteps() []Step {
	if q.Voters != 2 || len(q.peers) != 2 || !q.Holds() {
		return nil
	}
	return []Step{{
		Code: "two_voters", Level: Warn,
		Summary: "there are only 2 voters, and the loss of either stops all changes",
		Action:  "add a third node",
		Task:    Task{Kind: taskAddNode},
	}}
}

// isRemoteLeader reports whether a peer leads the answering node. Such a deployment has a quorum, even
// if this node does not reach it.
func (q Quorum) isRemoteLeader(p client.Peer) bool {
	return p.Leader && p.Alive && p.ID != q.status.Node
}

func quorumRecoveryStep(node string, unreachable []string) Step {
	s := Step{Level: Warn, Task: Task{Kind: taskRecoverState}}
	among := ""
	if len(unreachable) > 0 {
		among = " of the nodes that answer"
		s.Summary = fmt.Sprintf("a recovery loses the changes that only %s has, so start the others first if you can",
			strings.Join(unreachable, " or "))
	}
	s.Action = fmt.Sprintf("if too many data directories are lost for good, stop the agent of %s, "+
		"which has the newest data%s, and type there", node, among)
	return s
}

// startAgentsAction asks for as many agents of the nodes as are needed.
func startAgentsAction(nodes []string, needed int) string {
	list := strings.Join(nodes, ", ")
	switch len(nodes) {
	case 1:
		return "start the agent of " + list
	case needed:
		return "start the agents of " + list
	}
	return fmt.Sprintf("start at least %d of these agents: %s", needed, list)
}

func (q Quorum) votersWith(vote preflight.Vote) (ids []string) {
	for _, v := range q.votes {
		if v.Vote == vote {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

// Newest returns the voters that can vote, the one with the newest log first.
func (q Quorum) Newest() []client.Peer {
	able := filter(q.peers, func(p client.Peer) bool { return q.votes.Of(p.ID) == preflight.CanVote })
	slices.SortStableFunc(able, func(a, b client.Peer) int {
		return cmp.Or(cmp.Compare(b.LastTerm, a.LastTerm), cmp.Compare(b.LastIndex, a.LastIndex))
	})
	return able
}

// Led reports whether the answering node hears from a leader. A node remembers a lost leader
// for a while, but only a live one tells it which members are up.
func Led(status client.Status, clusters []client.Cluster) bool {
	for _, cl := range clusters {
		if len(cl.Members) > 0 {
			return cl.Members[0].Up != nil
		}
	}
	return status.Leader != ""
}
