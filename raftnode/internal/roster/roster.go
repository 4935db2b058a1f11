package roster

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// ProbeInterval is how often a node probes a peer while gossip reports no change of that peer.
const ProbeInterval = 5 * time.Second

// minProbeBackoff is the pause after the first failed probe. The pause doubles with each further
// failure, up to ProbeInterval.
const minProbeBackoff = 500 * time.Millisecond

// Roster holds the results of this node's probes. Over TLS, only the node with the right name
// can respond to a probe. Without TLS, a verified response must at least name the registered
// data directory. Gossip only determines when and where to probe.
type Roster struct {
	file *file // nil: the roster is not saved

	mu    sync.Mutex
	nodes map[string]*peerState
}

// peerState is what this node knows about one other node.
type peerState struct {
	nonMember bool // the node is not in the Raft configuration

	// The last probe.
	probedAt     time.Time
	hint         identity.Peer // what gossip reported at that time
	reachable    bool
	failure      string   // why the node was unreachable
	notListening bool     // nothing listened at any of its addresses
	outdated     bool     // it runs a release before [identity.OldestPeerRelease]
	tooOld       Identity // what such a node reported, if it knows the question

	// The last successful probe of this process.
	answeredAt time.Time
	response   Response // zero unless it was verified
	unverified Identity // zero unless it named another data directory

	verified     Identity // the newest verified identity, which may come from the file
	savedContact fsm.Time // when the node last responded to an earlier process of this node
	incarnation  uint64   // from its last response to this process, with any data directory

	nextProbe time.Time     // unless gossip reports a change before
	backoff   time.Duration // the current pause after a failed probe
}

// lastIdentity returns the identity in the node's last response, verified or not.
func (p *peerState) lastIdentity() Identity {
	if p.outdated && p.tooOld.Node != "" {
		return p.tooOld
	}
	if p.unverified.Node != "" {
		return p.unverified
	}
	return p.verified
}

// lastContact returns when the node last responded. While the node is reachable, the time is
// rounded down, so that the file need not be written after each probe.
func (p *peerState) lastContact() fsm.Time {
	switch {
	case p.answeredAt.IsZero():
		return p.savedContact
	case p.reachable:
		return fsm.TimeOf(p.answeredAt.Truncate(lastContactResolution))
	}
	return fsm.TimeOf(p.answeredAt)
}

// New returns an empty roster that is not saved.
func New() *Roster { return &Roster{nodes: make(map[string]*peerState)} }

// Record records the result of a probe, and schedules the next probe of that node.
func (r *Roster) Record(hint identity.Peer, result ProbeResult, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	peer, ok := r.nodes[hint.ID]
	if !ok {
		peer = &peerState{}
		r.nodes[hint.ID] = peer
	}

	peer.hint = hint
	peer.probedAt = now
	peer.reachable = result.Answered()
	peer.failure = result.failure
	peer.notListening = result.notListening
	peer.outdated = result.outdated
	peer.tooOld = result.tooOld
	if reported := cmp.Or(result.verified, result.unverified, result.olderCopy, result.tooOld); reported.Node != "" { //mutant:later-incarnation-forgotten,recovered-copy-unheard
		peer.incarnation = reported.Meta.Incarnation
	}

	if !peer.reachable {
		peer.backoff = min(max(2*peer.backoff, minProbeBackoff), ProbeInterval)
		peer.nextProbe = now.Add(peer.backoff)
		return
	}

	peer.answeredAt = now
	peer.backoff = 0
	peer.nextProbe = now.Add(ProbeInterval)
	peer.unverified = result.unverified
	peer.response = result.response
	if result.verified.Node != "" {
		peer.verified = result.verified
	}
}

// Retain drops all nodes but the given ones. The members are those in the Raft configuration.
func (r *Roster) Retain(members, nonMembers []identity.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, peer := range r.nodes {
		hasID := func(p identity.Peer) bool { return p.ID == id }
		peer.nonMember = !slices.ContainsFunc(members, hasID)
		if peer.nonMember && !slices.ContainsFunc(nonMembers, hasID) {
			delete(r.nodes, id)
		}
	}
}

// ProbeDue reports whether a node must be probed: it is new, gossip reports a change, or the
// time for its next probe has come.
func (r *Roster) ProbeDue(hint identity.Peer, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	peer, ok := r.nodes[hint.ID]
	return !ok || hint != peer.hint || !now.Before(peer.nextProbe)
}

// SortByLastProbe sorts nodes by the time of their last probe, the oldest first.
func (r *Roster) SortByLastProbe(hints []identity.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	probedAt := func(hint identity.Peer) time.Time {
		if peer, ok := r.nodes[hint.ID]; ok {
			return peer.probedAt
		}
		return time.Time{}
	}
	slices.SortStableFunc(hints, func(a, b identity.Peer) int { return probedAt(a).Compare(probedAt(b)) })
}

// Verified returns a node's newest identity with the registered data directory.
func (r *Roster) Verified(id string) (_ Identity, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if peer, ok := r.nodes[id]; ok {
		return peer.verified, peer.verified.Node != ""
	}
	return Identity{}, false
}

// RaftAddress returns the Raft address in a node's newest verified identity.
func (r *Roster) RaftAddress(id string) (address string, ok bool) {
	verified, ok := r.Verified(id)
	return verified.Meta.Raft, ok
}

// LastIdentity returns the identity in a node's last response, verified or not.
func (r *Roster) LastIdentity(id string) (_ Identity, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if peer, ok := r.nodes[id]; ok {
		last := peer.lastIdentity()
		return last, last.Node != ""
	}
	return Identity{}, false
}

// ResponseSince returns a node's response to the last probe. It is zero if that probe failed,
// was before since, or found another data directory than the registered one.
func (r *Roster) ResponseSince(id string, since time.Time) Response {
	r.mu.Lock()
	defer r.mu.Unlock()
	if peer, ok := r.nodes[id]; ok && peer.reachable && !peer.answeredAt.Before(since) {
		return peer.response
	}
	return Response{}
}

// Incarnation returns the incarnation of the deployment that a node last reported to this
// process, or 0. The node may be unreachable by now. It may also run on any data directory,
// because an operator can recover from an older copy.
func (r *Roster) Incarnation(id string) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if peer, ok := r.nodes[id]; ok {
		return peer.incarnation
	}
	return 0
}

// Reachability reports whether the last probe of a node succeeded, and if not, why. It also
// returns when a probe last succeeded.
func (r *Roster) Reachability(id string) (reachable bool, answeredAt time.Time, failure string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if peer, ok := r.nodes[id]; ok {
		return peer.reachable, peer.answeredAt, peer.failure
	}
	return false, time.Time{}, ""
}

// ReachablePeers returns the nodes whose last probe succeeded. Their metadata comes from their
// own responses, not from gossip.
func (r *Roster) ReachablePeers() (peers []identity.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, peer := range r.nodes {
		if peer.reachable {
			meta := peer.lastIdentity().Meta
			peers = append(peers, identity.Peer{ID: id, Addr: peer.hint.Addr, Meta: meta, Alive: true})
		}
	}
	return peers
}

// ProbeConclusive reports whether the last probe showed if a node runs: it responded, or nothing
// listens at its addresses. A timeout is not conclusive.
func (r *Roster) ProbeConclusive(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	peer, ok := r.nodes[id]
	return ok && (peer.reachable || peer.outdated || peer.notListening)
}

// IsOutdated reports whether the last probe of a node failed with [identity.ErrOutdated].
func (r *Roster) IsOutdated(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	peer, ok := r.nodes[id]
	return ok && peer.outdated
}

// LastContact returns when a node last responded to this one, even before a restart of this
// node. It is zero if that is not known.
func (r *Roster) LastContact(id string) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if peer, ok := r.nodes[id]; ok {
		return peer.lastContact().Time()
	}
	return time.Time{}
}

// LatestPossibleContact returns the upper bound for a result of [Roster.LastContact], which may
// have been rounded down to the minute.
func LatestPossibleContact(lastContact time.Time) time.Time {
	if lastContact.IsZero() || !lastContact.Equal(lastContact.Truncate(lastContactResolution)) {
		return lastContact
	}
	return lastContact.Add(lastContactResolution)
}
