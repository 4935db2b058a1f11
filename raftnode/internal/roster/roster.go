package roster

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// ProbeInterval is how often a node asks a peer again while gossip reports no change of it.
const ProbeInterval = 5 * time.Second

// minProbeBackoff is the pause after a first failed question. Each further one is twice as
// long, up to ProbeInterval.
const minProbeBackoff = 500 * time.Millisecond

// maxResponseSize is the maximum size of an identity answer in bytes.
const maxResponseSize = 2048

// Identity is a node's answer to the question for its identity.
type Identity struct {
	Node     string        `cbor:"1,keyasint"`
	Meta     identity.Meta `cbor:"2,keyasint"`
	Start    uint64        `cbor:"3,keyasint,omitempty"` // Start and Nonce identify the run of its data directory
	Nonce    string        `cbor:"4,keyasint,omitempty"`
	LowSpace string        `cbor:"7,keyasint,omitempty"` // describes the free space if the disk is nearly full; Answer uses the keys 5 and 6
	Log      LogEnd        `cbor:"8,keyasint,omitzero"`

	Leader      string `cbor:"9,keyasint,omitempty"`  // the leader that it knows; empty without one
	Established bool   `cbor:"10,keyasint,omitempty"` // the node has taken part for at least a minute

	AcceptsBatches bool `cbor:"13,keyasint,omitempty"` // its release takes several commands in one message

	SlowSync time.Duration `cbor:"14,keyasint,omitempty"` // how long a sync of its disk takes; 0 unless that is slow

	FinalizedFormat uint8         `cbor:"11,keyasint,omitempty"` // log format of the deployment; 0: from a release that reads only the first
	FinalizesIn     time.Duration `cbor:"12,keyasint,omitempty"` // when this leader finalizes the next format by itself; 0: it does not
}

// LogEnd is the position of the last entry of a log, committed or not.
type LogEnd struct {
	Term  uint64 `cbor:"1,keyasint"`
	Index uint64 `cbor:"2,keyasint"`
}

// Newer reports whether a log that ends at e holds more than one that ends at o.
func (e LogEnd) Newer(o LogEnd) bool { return e.Term > o.Term || e.Term == o.Term && e.Index > o.Index }

// Directory returns the run of the data directory that the node works on.
func (i Identity) Directory() fsm.Directory {
	return fsm.Directory{ID: i.Meta.Directory, Start: i.Start, Nonce: i.Nonce}
}

// DecodeResponse decodes and checks the answer of the named node.
func DecodeResponse(raw []byte, node, deployment string) (Response, error) {
	var i Response
	if len(raw) > maxResponseSize {
		return i, fmt.Errorf("it answered %d bytes, at most %d are allowed", len(raw), maxResponseSize)
	}
	if err := cbor.Unmarshal(raw, &i); err != nil {
		return i, fmt.Errorf("its answer cannot be read: %w", err)
	}
	i.Rejection, i.LowSpace = identity.ShortText(i.Rejection), identity.ShortText(i.LowSpace)
	return i, i.validate(node, deployment)
}

// validate returns an error if the answer is invalid, or from another node or deployment.
func (i Identity) validate(node, deployment string) error {
	if _, err := i.Meta.Encode(); err != nil {
		return err
	}
	if i.Node != node || i.Meta.Deployment != deployment { //mutant:other-node-answers
		return fmt.Errorf("it is node %q of deployment %q", i.Node, i.Meta.Deployment)
	}
	return nil
}

// Roster holds what the other nodes have proved about themselves. This node asks each of
// them at its own API. Over TLS, only the node with the right name can answer. Without
// TLS, the answer must at least contain the known data directory. Gossip only determines
// when and where to ask.
type Roster struct {
	file *file // nil: the roster is not saved

	mu    sync.Mutex
	nodes map[string]*peerState
}

// peerState is the record of one other node.
type peerState struct {
	nonMember bool // not in the Raft configuration

	response     Response      // what the node said about this one with its last proof since this process started
	hint         identity.Peer // what gossip said at the last question
	verified     Identity      // the newest answer with the known data directory
	unverified   Identity      // the last answer, if it had another directory
	reachable    bool          // whether the node answered the last question
	failure      string        // why it did not
	notListening bool          // nothing listens at any of its addresses
	firstRelease bool          // it has answered like the release df4a9ef
	probedAt     time.Time
	answeredAt   time.Time
	savedContact fsm.Time      // last answer to an earlier process of this node
	nextProbe    time.Time     // time of the next question, unless gossip reports a change
	backoff      time.Duration // pause after a failed attempt

	incarnation uint64 // in its last answer to this process
}

// New returns an empty roster that is not saved.
func New() *Roster { return &Roster{nodes: make(map[string]*peerState)} }

// Verified returns a node's newest answer with the known data directory.
func (r *Roster) Verified(id string) (proof Identity, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok {
		return a.verified, a.verified.Node != ""
	}
	return Identity{}, false
}

// Reachability reports whether a node answered the last question, when it last answered, and
// why it failed to.
func (r *Roster) Reachability(id string) (alive bool, answered time.Time, failure string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok {
		return a.reachable, a.answeredAt, a.failure
	}
	return false, time.Time{}, ""
}

// LastContact returns when a node last answered this one, also before the last restart. It is zero
// if that is not known.
func (r *Roster) LastContact(id string) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok {
		return a.lastContact().Time()
	}
	return time.Time{}
}

// LatestPossibleContact returns the latest time at which a node may have answered that was heard at a
// given time. Before a peer falls silent, the file holds only the minute of its last answer.
func LatestPossibleContact(heard time.Time) time.Time {
	if heard.IsZero() || !heard.Equal(heard.Truncate(lastContactResolution)) {
		return heard
	}
	return heard.Add(lastContactResolution)
}

func (a *peerState) lastContact() fsm.Time {
	switch {
	case a.answeredAt.IsZero():
		return a.savedContact
	case a.reachable:
		return fsm.TimeOf(a.answeredAt.Truncate(lastContactResolution))
	}
	return fsm.TimeOf(a.answeredAt)
}

// ProbeConclusive reports whether the last question to a node found out if it is there.
func (r *Roster) ProbeConclusive(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok := r.nodes[id]
	return ok && (a.reachable || a.notListening)
}

// RunsFirstRelease reports whether a node has answered the last question like the release df4a9ef.
func (r *Roster) RunsFirstRelease(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok := r.nodes[id]
	return ok && a.firstRelease
}

// LastIdentity returns the last answer of a node, with whatever data directory.
func (r *Roster) LastIdentity(id string) (answer Identity, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok {
		return a.lastIdentity(), a.lastIdentity().Node != ""
	}
	return Identity{}, false
}

// Incarnation returns the incarnation of the deployment that a node last named to this process,
// or 0. The node may be silent by now, and may work on any data directory: an operator can
// recover from an older copy.
func (r *Roster) Incarnation(id string) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok {
		return a.incarnation
	}
	return 0
}

// ReachablePeers returns the nodes that answered the last question, each with its own answer.
func (r *Roster) ReachablePeers() (peers []identity.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, a := range r.nodes {
		if a.reachable {
			peers = append(peers, identity.Peer{ID: id, Addr: a.hint.Addr, Meta: a.lastIdentity().Meta, Alive: true})
		}
	}
	return peers
}

// lastIdentity returns the node's last answer.
func (a *peerState) lastIdentity() Identity {
	if a.unverified.Node != "" {
		return a.unverified
	}
	return a.verified
}

// ProbeDue reports whether it is time to ask a node again.
func (r *Roster) ProbeDue(hint identity.Peer, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok := r.nodes[hint.ID]
	return !ok || hint != a.hint || !now.Before(a.nextProbe)
}

// SortByLastProbe sorts nodes by the time of the last question.
func (r *Roster) SortByLastProbe(hints []identity.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	when := func(p identity.Peer) (t time.Time) {
		if a, ok := r.nodes[p.ID]; ok {
			t = a.probedAt
		}
		return t
	}
	slices.SortStableFunc(hints, func(a, b identity.Peer) int { return when(a).Compare(when(b)) })
}

// Retain drops the records of all other nodes.
func (r *Roster) Retain(peers, strangers []identity.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.nodes, func(id string, a *peerState) bool {
		is := func(p identity.Peer) bool { return p.ID == id }
		a.nonMember = !slices.ContainsFunc(peers, is)
		return a.nonMember && !slices.ContainsFunc(strangers, is)
	})
}

// ResponseSince returns what a node last said about this one. It is empty if the node did not
// answer the last question, answered before then, or has an unknown data directory.
func (r *Roster) ResponseSince(id string, then time.Time) Response {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok && a.reachable && !a.answeredAt.Before(then) {
		return a.response
	}
	return Response{}
}

// RaftAddress returns the newest Raft address that a node has proved.
func (r *Roster) RaftAddress(id string) (address string, ok bool) {
	proof, ok := r.Verified(id)
	return proof.Meta.Raft, ok
}

// Record records the result of asking a node.
func (r *Roster) Record(hint identity.Peer, m ProbeResult, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok := r.nodes[hint.ID]
	if !ok {
		a = &peerState{}
		r.nodes[hint.ID] = a
	}
	a.hint, a.probedAt = hint, now
	a.reachable, a.failure, a.notListening, a.firstRelease = m.failure == "", m.failure, m.notListening, m.firstRelease
	if said := cmp.Or(m.verified, m.unverified, m.olderCopy); said.Node != "" { //mutant:later-incarnation-forgotten,recovered-copy-unheard
		a.incarnation = said.Meta.Incarnation
	}
	if !a.reachable {
		a.backoff = min(max(2*a.backoff, minProbeBackoff), ProbeInterval)
		a.nextProbe = now.Add(a.backoff)
		return
	}
	a.answeredAt, a.backoff, a.nextProbe = now, 0, now.Add(ProbeInterval)
	a.unverified, a.response = m.unverified, m.response
	if m.verified.Node != "" {
		a.verified = m.verified
	}
}

// Response identifies the node that answers, and says whether it accepts the node that
// asked.
type Response struct {
	Identity

	Rejection string `cbor:"5,keyasint,omitempty"` // why it rejects Raft messages from the node that asked
	IsLeader  bool   `cbor:"6,keyasint,omitempty"`
}

// ProbeResult is the result of asking a node for its identity.
type ProbeResult struct {
	verified     Identity // the answer with the known data directory, if any
	response     Response // the whole answer that contains proof
	unverified   Identity // an answer with another directory, if no address gave a proof
	failure      string   // why there is neither proof nor claim
	notListening bool     // nothing listens at any address
	firstRelease bool     // the failure is [identity.ErrFirstRelease]

	olderCopy Identity // an answer from an older copy of the known data directory

	badCertificate bool // an answer came with a certificate of another authority, or an invalid one
}

// Answered reports whether the node has answered.
func (m ProbeResult) Answered() bool { return m.failure == "" }

// BadCertificate reports whether the node did not prove to be of this deployment.
func (m ProbeResult) BadCertificate() bool { return !m.Answered() && m.badCertificate }

// EvaluateProbe returns the result of asking a node at every address that it may have. Each error
// is the reason why the answer at the same position is missing. The node has the data
// directory known, or a later start of it.
func EvaluateProbe(known fsm.Directory, answers []Response, errs []error) (m ProbeResult) {
	for i, answer := range answers {
		if errs[i] == nil {
			errs[i] = m.addResponse(answer, known)
		}
	}
	switch {
	case m.verified.Node != "":
		m.unverified = Identity{} //mutant:impostor-beside-a-node-that-answers
	case m.unverified.Node == "":
		m.failure = "no address of it is known"
		if err := errors.Join(errs...); err != nil {
			m.notListening = !slices.ContainsFunc(errs, func(err error) bool { return !isNotListening(err) })
			if m.badCertificate = slices.ContainsFunc(errs, isCertificateError); m.badCertificate {
				err = fmt.Errorf("the certificates of the two nodes are not from one CA, or one has expired: %w", err)
			}
			if m.firstRelease = errors.Is(err, identity.ErrFirstRelease); m.firstRelease {
				err = identity.ErrFirstRelease
			}
			m.failure = identity.ShortText(err.Error())
		}
	}
	return m
}

// isNotListening reports whether an error says that nothing listens at an address. After any other
// error, such as a timeout, the node may be there.
func isNotListening(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

func isCertificateError(err error) bool {
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	_, invalid := errors.AsType[x509.CertificateInvalidError](err)
	return unknown || invalid
}

// addResponse records an answer as a proof or a claim, depending on its data directory.
func (m *ProbeResult) addResponse(answer Response, known fsm.Directory) error {
	is := answer.Directory()
	switch {
	case is.Follows(known):
		if m.verified.Node == "" || answer.Start > m.verified.Start {
			m.verified, m.response = answer.Identity, answer
		}
	case is.ID == known.ID: //mutant:impostor-is-dialled
		m.olderCopy = answer.Identity
		return fmt.Errorf("node %s works on an older copy of its data directory (start %d)", answer.Node, is.Start)
	default:
		m.unverified = answer.Identity
	}
	return nil
}
