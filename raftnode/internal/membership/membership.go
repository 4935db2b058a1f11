package membership

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

const (
	// DefaultVoterLimit is the default maximum number of voters. Seven voters tolerate
	// the loss of three; each further voter slows down every commit.
	DefaultVoterLimit = 7
	// promotionStable is how long a non-voter must keep up before the leader promotes it.
	promotionStable = 3 * time.Second
	// promotionLag is how many entries a non-voter may be behind and still keep up. Under
	// load every follower is some entries behind the leader.
	promotionLag = 256
	// MaxNonvoters is the maximum number of non-voters in a deployment. The limit bounds
	// the leader's work: it replicates to each one and polls its progress.
	MaxNonvoters = 64
	// unregisteredTimeout is how long a non-voter that has never registered itself may be
	// unreachable before the leader removes it.
	unregisteredTimeout = 10 * time.Minute
)

// Input is everything on which the leader bases a change of the Raft configuration.
type Input struct {
	Leader     raft.ServerID
	Servers    []raft.Server   // the latest Raft configuration
	Peers      []identity.Peer // nodes that answer the leader, with their own answers
	Format     int             // the log format that is finalized
	VoterLimit int             // 0: DefaultVoterLimit

	// CaughtUpFor is how long each non-voter has kept up without a break. Non-voters that do
	// not keep up are absent.
	CaughtUpFor map[raft.ServerID]time.Duration
	Registered  map[raft.ServerID]string // the registered data directory id of each node

	// UnreachableUnregistered is how long each server that has never registered itself has been
	// unreachable without a break. A peer registers itself as soon as it has the log.
	UnreachableUnregistered map[raft.ServerID]time.Duration

	// Unreachable is how long each server has not answered without a break. After ReplaceAfter,
	// another node takes the vote of a voter.
	Unreachable  map[raft.ServerID]time.Duration
	ReplaceAfter time.Duration // 0: DefaultReplaceAfter

	// RemoveAfter is the silence after which a node without a vote is removed. 0: never.
	RemoveAfter time.Duration

	// Stuck lists the nodes on which a driver process could not be ended. Only an operator can
	// say that it has ended since.
	Stuck map[raft.ServerID]bool

	Sites map[raft.ServerID]string   // where each node stands, if that is known
	Votes map[raft.ServerID]fsm.Vote // the wishes of operators
}

// Change is the kind of an [Action].
type Change int

// Changes of the Raft configuration, with the calls that make them.
const (
	Keep              Change = iota
	Add                      // AddNonvoter: a new peer
	Promote                  // AddVoter: a non-voter that keeps up
	Demote                   // DemoteVoter: a voter that is dead or not needed
	Remove                   // RemoveServer: a peer that has lost its data directory
	RegisterDirectory        // registers the new data directory of a node that is not a peer
	Forget                   // RemoveServer: a non-voter that never registered itself; deletes its registration, too
	Retire                   // what 'lockstep node remove' does: a node without a vote that has been silent for RemoveAfter
)

// String returns the change as a verb for the log.
func (c Change) String() string {
	switch c {
	case Keep:
		return "keep"
	case Add:
		return "add"
	case Promote:
		return "promote"
	case Demote:
		return "demote"
	case Remove:
		return "remove"
	case RegisterDirectory:
		return "renew"
	case Forget:
		return "forget"
	case Retire:
		return "retire"
	}
	return fmt.Sprintf("change %d", int(c))
}

// NeedsProbe reports whether the change relies on a node's own answer. The leader must
// then ask that node again right before the change.
func (c Change) NeedsProbe() bool { return c != Keep && c != Promote }

// Action is the next change that the leader should make. The leader makes one change at a
// time and then looks again, so no change relies on stale input.
type Action struct {
	Change Change
	Server raft.Server // as it will be after the change

	// Blocked says why a live node cannot join, so that an operator can fix it.
	Blocked map[raft.ServerID]string
}

// Step decides which node the leader adds, promotes, demotes or removes next. It never changes the
// address of a server. Raft dials the address that the node has proved, and
// hashicorp/raft reads the configured one without a lock while it replicates.
//
// It keeps a node that is down as a member, because only an operator knows whether the node
// will return. There are two exceptions. A non-voter that has never registered itself holds
// no data, and may be an invented name. And an operator may have set RemoveAfter. A node that
// returns with an empty data directory is removed and then added as new. A removed node can
// join again only with an empty data directory.
func Step(in Input) Action {
	m := newMembers(in)
	action := Action{Blocked: m.blocked}

	// The changes are in the order of their priority. The first one that has a candidate is made.
	for _, candidates := range []struct {
		change  Change
		servers []raft.Server
	}{
		{Remove, m.emptiedServers()},
		{RegisterDirectory, m.unregisteredDirectories()},
		{Forget, m.neverRegistered()},
		{Add, m.joinable()},
		{Demote, m.deadVotersToDemote()}, // before a promotion, so that no more nodes must stay up than now
		{Promote, m.promotable()},
		{Demote, m.liveVotersToDemote()},
		{Retire, m.abandoned()}, // last, because it may not be possible for a long time
	} {
		if action.Change == Keep && len(candidates.servers) > 0 {
			action.Change = candidates.change
			action.Server = candidates.servers[0]
		}
	}
	return action
}

// members is an [Input] with indexes for the decisions below.
type members struct {
	Input
	servers map[raft.ServerID]raft.Server
	holder  map[raft.ServerAddress]raft.ServerID // the server at each configured address
	alive   []identity.Peer                      // sorted by id
	blocked map[raft.ServerID]string
}

func newMembers(in Input) *members {
	in.VoterLimit = cmp.Or(in.VoterLimit, DefaultVoterLimit)
	in.ReplaceAfter = cmp.Or(in.ReplaceAfter, DefaultReplaceAfter)
	m := &members{
		Input:   in,
		servers: make(map[raft.ServerID]raft.Server, len(in.Servers)),
		holder:  make(map[raft.ServerAddress]raft.ServerID, len(in.Servers)),
		blocked: make(map[raft.ServerID]string),
	}
	for _, server := range in.Servers {
		m.servers[server.ID] = server
		m.holder[server.Address] = server.ID
	}
	m.alive = livePeers(in.Peers)
	return m
}

// livePeers returns the live peers, sorted by id.
func livePeers(peers []identity.Peer) []identity.Peer {
	alive := slices.Clone(peers)
	alive = slices.DeleteFunc(alive, func(p identity.Peer) bool { return !p.Alive })
	slices.SortFunc(alive, func(a, b identity.Peer) int { return strings.Compare(a.ID, b.ID) })
	return alive
}

// hasEmptiedDirectory reports whether a node has returned with an empty data directory in place of
// the registered one.
func (m *members) hasEmptiedDirectory(peer identity.Peer) bool {
	return !m.hasRegisteredDirectory(peer) && !peer.Meta.HasState
}

// hasRegisteredDirectory reports whether a node still has the data directory that it registered.
func (in Input) hasRegisteredDirectory(peer identity.Peer) bool {
	return !identity.OtherDirectory(in.Registered[raft.ServerID(peer.ID)], peer.Meta.Directory)
}

// emptiedServers returns the servers that have lost their data directory. It leaves out a server
// if the other voters have no live majority without it.
func (m *members) emptiedServers() (emptied []raft.Server) {
	for _, peer := range m.alive {
		lost, ok := m.servers[raft.ServerID(peer.ID)]
		if !ok || !m.hasEmptiedDirectory(peer) || lost.ID == m.Leader {
			continue
		}
		if down, others := m.OtherVotersDown(lost.ID); 2*len(down) >= others {
			m.blocked[lost.ID] = fmt.Sprintf("its data directory was emptied, "+
				"and only %d of the %d other voters are up: start %s first",
				others-len(down), others, strings.Join(down, ", "))
			continue
		}
		emptied = append(emptied, lost)
	}
	return emptied
}

// OtherVotersDown returns the voters that are down or have another data directory than they
// registered. It also returns the number of all voters. Both leave out id.
func (in Input) OtherVotersDown(id raft.ServerID) (down []string, others int) {
	alive := livePeers(in.Peers)
	for _, server := range in.Servers {
		if server.ID == id || server.Suffrage != raft.Voter {
			continue
		}
		others++
		peer := findPeer(alive, server.ID)
		up := server.ID == in.Leader || (peer != nil && in.hasRegisteredDirectory(*peer))
		if !up {
			down = append(down, string(server.ID))
		}
	}
	return down, others
}

// CountVoters returns the number of voters, and how many of them are up.
func (in Input) CountVoters() (all, up int) {
	down, all := in.OtherVotersDown("")
	return all, all - len(down)
}

// unregisteredDirectories returns the nodes that are not peers and have a new data directory.
func (m *members) unregisteredDirectories() (renewed []raft.Server) {
	for _, peer := range m.alive {
		id := raft.ServerID(peer.ID)
		if _, ok := m.servers[id]; !ok && m.hasEmptiedDirectory(peer) {
			renewed = append(renewed, raft.Server{
				ID:       id,
				Address:  raft.ServerAddress(peer.Meta.Raft),
				Suffrage: raft.Nonvoter,
			})
		}
	}
	return renewed
}

// neverRegistered returns the non-voters to remove because they never registered themselves and
// have been unreachable for unregisteredTimeout.
func (m *members) neverRegistered() (unheard []raft.Server) {
	for _, server := range m.Servers {
		silent, ok := m.UnreachableUnregistered[server.ID]
		if ok && server.Suffrage == raft.Nonvoter && silent >= unregisteredTimeout && !m.isReachable(server.ID) { //mutant:answering-node-forgotten
			unheard = append(unheard, server)
		}
	}
	return unheard
}

// abandoned returns the nodes to remove because they have been silent for RemoveAfter. It
// leaves out voters: a dead one loses its vote only to a live node. So the removals never
// change the quorum. It also leaves out a node whose vote an operator has taken, because
// somebody works on it.
func (m *members) abandoned() (abandoned []raft.Server) {
	for _, server := range m.Servers {
		if m.RemoveAfter > 0 && server.Suffrage != raft.Voter && m.Unreachable[server.ID] >= m.RemoveAfter && //mutant:clean-up-shrinks-the-quorum
			!m.isReachable(server.ID) && !m.Stuck[server.ID] && m.Votes[server.ID] != fsm.VoteNever {
			abandoned = append(abandoned, server)
		}
	}
	return abandoned
}

// nonvoters returns the number of servers without a vote.
func (m *members) nonvoters() (count int) {
	for _, server := range m.Servers {
		if server.Suffrage != raft.Voter {
			count++
		}
	}
	return count
}

// joinable returns the live nodes that the leader can add.
func (m *members) joinable() (joining []raft.Server) {
	full := m.nonvoters() >= MaxNonvoters //mutant:nonvoters-without-bound
	for _, peer := range m.alive {
		id := raft.ServerID(peer.ID)
		if _, ok := m.servers[id]; ok || m.hasEmptiedDirectory(peer) || m.addressTaken(peer) { //mutant:address-corrected-while-replicating
			continue
		}

		switch {
		case peer.Meta.HasState:
			// Raft would mix the two logs without an error: both begin with entry 1 of
			// term 1.
			m.blocked[id] = "it has a log although it is not a peer: " +
				"it was removed, or started a deployment of its own; " +
				"empty its data directory and start it again"
		case peer.Meta.Format < m.Format:
			m.blocked[id] = fmt.Sprintf("it reads log formats up to %d, and the deployment uses %d: "+
				"install the release of the other nodes on it",
				peer.Meta.Format, m.Format)
		case full:
			m.blocked[id] = fmt.Sprintf("the deployment has %d non-voters, which is the most: "+
				"remove those that are not needed with "+
				"'lockstep node remove NODE'", MaxNonvoters)
		default:
			joining = append(joining, raft.Server{
				ID:       id,
				Address:  raft.ServerAddress(peer.Meta.Raft),
				Suffrage: raft.Nonvoter,
			})
		}
	}
	return joining
}

// addressTaken reports whether the peer's address is configured for another server. If so, it also
// records that as the reason why the peer cannot join.
func (m *members) addressTaken(peer identity.Peer) bool {
	holder, ok := m.holder[raft.ServerAddress(peer.Meta.Raft)]
	if !ok || holder == raft.ServerID(peer.ID) {
		return false
	}
	m.blocked[raft.ServerID(peer.ID)] = fmt.Sprintf("its address %s is that of peer %s: "+
		"remove that peer or correct the address",
		peer.Meta.Raft, holder)
	return true
}

func (m *members) isReachable(id raft.ServerID) bool { return findPeer(m.alive, id) != nil }

// findPeer returns the peer with the given id, or nil.
func findPeer(peers []identity.Peer, id raft.ServerID) *identity.Peer {
	i := slices.IndexFunc(peers, func(p identity.Peer) bool { return p.ID == string(id) })
	if i < 0 {
		return nil
	}
	return &peers[i]
}

// CaughtUp reports whether a peer keeps up. The caller must read the leader's commit
// index before it asks the peer for its applied index.
//
// A peer without any entry never does, however young the deployment is. It takes its first
// ones only after the leader has committed something, see raftnode.Node.confirmOwnMembership. If the
// leader needed its vote for that, neither could continue.
func CaughtUp(applied, commit uint64) bool { return applied > 0 && applied+promotionLag >= commit } //mutant:vote-for-an-empty-log

// Stopwatch tracks how long each server has been in a certain condition. The zero value is
// ready to use. Each term starts with a new one.
type Stopwatch struct {
	since map[raft.ServerID]time.Time
}

// Observe records the servers that meet the condition now, and returns how long each has
// met it without a break. Servers that are not in current start over.
func (p *Stopwatch) Observe(now time.Time, current []raft.ServerID) map[raft.ServerID]time.Duration {
	since := make(map[raft.ServerID]time.Time, len(current))
	kept := make(map[raft.ServerID]time.Duration, len(current))
	for _, id := range current {
		start, ok := p.since[id]
		if !ok {
			start = now
		}
		since[id] = start
		kept[id] = now.Sub(start)
	}
	p.since = since
	return kept
}
