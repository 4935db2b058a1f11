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

// AskEvery is how often a node asks a peer again while gossip reports no change of it.
const AskEvery = 5 * time.Second

// retryAfter is the pause after a first failed question. Each further one is twice as
// long, up to AskEvery.
const retryAfter = 500 * time.Millisecond

// maxIntroduction is the maximum size of an identity answer in bytes.
const maxIntroduction = 2048

// Introduction is a node's answer to the question for its identity.
type Introduction struct {
	Node  string        `cbor:"1,keyasint"`
	Meta  identity.Meta `cbor:"2,keyasint"`
	Start uint64        `cbor:"3,keyasint,omitempty"` // Start and Nonce identify the run of its data directory
	Nonce string        `cbor:"4,keyasint,omitempty"`
	Short string        `cbor:"7,keyasint,omitempty"` // describes the free space if the disk is nearly full; Answer uses the keys 5 and 6
	Log   LogEnd        `cbor:"8,keyasint,omitzero"`

	Follows string `cbor:"9,keyasint,omitempty"`  // the leader that it knows; empty without one
	Proven  bool   `cbor:"10,keyasint,omitempty"` // the node has taken part for at least a minute

	TakesMany bool `cbor:"13,keyasint,omitempty"` // its release takes several commands in one message

	SlowSync time.Duration `cbor:"14,keyasint,omitempty"` // how long a sync of its disk takes; 0 unless that is slow

	Finalized uint8         `cbor:"11,keyasint,omitempty"` // log format of the deployment; 0: from a release that reads only the first
	Finalizes time.Duration `cbor:"12,keyasint,omitempty"` // when this leader finalizes the next format by itself; 0: it does not
}

// LogEnd is the position of the last entry of a log, committed or not.
type LogEnd struct {
	Term  uint64 `cbor:"1,keyasint"`
	Index uint64 `cbor:"2,keyasint"`
}

// Newer reports whether a log that ends at e holds more than one that ends at o.
func (e LogEnd) Newer(o LogEnd) bool { return e.Term > o.Term || e.Term == o.Term && e.Index > o.Index }

// Directory returns the run of the data directory that the node works on.
func (i Introduction) Directory() fsm.Directory {
	return fsm.Directory{ID: i.Meta.Directory, Start: i.Start, Nonce: i.Nonce}
}

// Read decodes and checks the answer of the named node.
func Read(raw []byte, node, deployment string) (Answer, error) {
	var i Answer
	if len(raw) > maxIntroduction {
		return i, fmt.Errorf("it answered %d bytes, at most %d are allowed", len(raw), maxIntroduction)
	}
	if err := cbor.Unmarshal(raw, &i); err != nil {
		return i, fmt.Errorf("its answer cannot be read: %w", err)
	}
	i.Refuses, i.Short = identity.ShortText(i.Refuses), identity.ShortText(i.Short)
	return i, i.check(node, deployment)
}

// check returns an error if the answer is invalid, or from another node or deployment.
func (i Introduction) check(node, deployment string) error {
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
	nodes map[string]*acquaintance
}

// acquaintance is the record of one other node.
type acquaintance struct {
	stranger bool // not in the Raft configuration

	verdict  Answer        // what the node said about this one with its last proof since this process started
	hint     identity.Peer // what gossip said at the last question
	proof    Introduction  // the newest answer with the known data directory
	claim    Introduction  // the last answer, if it had another directory
	alive    bool          // whether the node answered the last question
	failure  string        // why it did not
	absent   bool          // nothing listens at any of its addresses
	first    bool          // it has answered like the release df4a9ef
	asked    time.Time
	answered time.Time
	heard    fsm.Time      // last answer to an earlier process of this node
	next     time.Time     // time of the next question, unless gossip reports a change
	wait     time.Duration // pause after a failed attempt

	incarnation uint64 // in its last answer to this process
}

// New returns an empty roster that is not saved.
func New() *Roster { return &Roster{nodes: make(map[string]*acquaintance)} }

// Proven returns a node's newest answer with the known data directory.
func (r *Roster) Proven(id string) (proof Introduction, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok {
		return a.proof, a.proof.Node != ""
	}
	return Introduction{}, false
}

// Reached reports whether a node answered the last question, when it last answered, and
// why it failed to.
func (r *Roster) Reached(id string) (alive bool, answered time.Time, failure string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok {
		return a.alive, a.answered, a.failure
	}
	return false, time.Time{}, ""
}

// Heard returns when a node last answered this one, also before the last restart. It is zero
// if that is not known.
func (r *Roster) Heard(id string) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok {
		return a.lastHeard().Time()
	}
	return time.Time{}
}

// HeardBefore returns the latest time at which a node may have answered that was heard at a
// given time. Before a peer falls silent, the file holds only the minute of its last answer.
func HeardBefore(heard time.Time) time.Time {
	if heard.IsZero() || !heard.Equal(heard.Truncate(heardEvery)) {
		return heard
	}
	return heard.Add(heardEvery)
}

func (a *acquaintance) lastHeard() fsm.Time {
	switch {
	case a.answered.IsZero():
		return a.heard
	case a.alive:
		return fsm.TimeOf(a.answered.Truncate(heardEvery))
	}
	return fsm.TimeOf(a.answered)
}

// Settled reports whether the last question to a node found out if it is there.
func (r *Roster) Settled(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok := r.nodes[id]
	return ok && (a.alive || a.absent)
}

// FirstRelease reports whether a node has answered the last question like the release df4a9ef.
func (r *Roster) FirstRelease(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok := r.nodes[id]
	return ok && a.first
}

// Said returns the last answer of a node, with whatever data directory.
func (r *Roster) Said(id string) (answer Introduction, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok {
		return a.said(), a.said().Node != ""
	}
	return Introduction{}, false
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

// Answering returns the nodes that answered the last question, each with its own answer.
func (r *Roster) Answering() (peers []identity.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, a := range r.nodes {
		if a.alive {
			peers = append(peers, identity.Peer{ID: id, Addr: a.hint.Addr, Meta: a.said().Meta, Alive: true})
		}
	}
	return peers
}

// said returns the node's last answer.
func (a *acquaintance) said() Introduction {
	if a.claim.Node != "" {
		return a.claim
	}
	return a.proof
}

// Due reports whether it is time to ask a node again.
func (r *Roster) Due(hint identity.Peer, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok := r.nodes[hint.ID]
	return !ok || hint != a.hint || !now.Before(a.next)
}

// OldestFirst sorts nodes by the time of the last question.
func (r *Roster) OldestFirst(hints []identity.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	when := func(p identity.Peer) (t time.Time) {
		if a, ok := r.nodes[p.ID]; ok {
			t = a.asked
		}
		return t
	}
	slices.SortStableFunc(hints, func(a, b identity.Peer) int { return when(a).Compare(when(b)) })
}

// Keep drops the records of all other nodes.
func (r *Roster) Keep(peers, strangers []identity.Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.nodes, func(id string, a *acquaintance) bool {
		is := func(p identity.Peer) bool { return p.ID == id }
		a.stranger = !slices.ContainsFunc(peers, is)
		return a.stranger && !slices.ContainsFunc(strangers, is)
	})
}

// Verdict returns what a node last said about this one. It is empty if the node did not
// answer the last question, answered before then, or has an unknown data directory.
func (r *Roster) Verdict(id string, then time.Time) Answer {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.nodes[id]; ok && a.alive && !a.answered.Before(then) {
		return a.verdict
	}
	return Answer{}
}

// RaftAddress returns the newest Raft address that a node has proved.
func (r *Roster) RaftAddress(id string) (address string, ok bool) {
	proof, ok := r.Proven(id)
	return proof.Meta.Raft, ok
}

// Note records the result of asking a node.
func (r *Roster) Note(hint identity.Peer, m Meeting, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, ok := r.nodes[hint.ID]
	if !ok {
		a = &acquaintance{}
		r.nodes[hint.ID] = a
	}
	a.hint, a.asked = hint, now
	a.alive, a.failure, a.absent, a.first = m.failure == "", m.failure, m.absent, m.first
	if said := cmp.Or(m.proof, m.claim, m.older); said.Node != "" { //mutant:later-incarnation-forgotten,recovered-copy-unheard
		a.incarnation = said.Meta.Incarnation
	}
	if !a.alive {
		a.wait = min(max(2*a.wait, retryAfter), AskEvery)
		a.next = now.Add(a.wait)
		return
	}
	a.answered, a.wait, a.next = now, 0, now.Add(AskEvery)
	a.claim, a.verdict = m.claim, m.verdict
	if m.proof.Node != "" {
		a.proof = m.proof
	}
}

// Answer identifies the node that answers, and says whether it accepts the node that
// asked.
type Answer struct {
	Introduction

	Refuses string `cbor:"5,keyasint,omitempty"` // why it rejects Raft messages from the node that asked
	Leads   bool   `cbor:"6,keyasint,omitempty"`
}

// Meeting is the result of asking a node for its identity.
type Meeting struct {
	proof   Introduction // the answer with the known data directory, if any
	verdict Answer       // the whole answer that contains proof
	claim   Introduction // an answer with another directory, if no address gave a proof
	failure string       // why there is neither proof nor claim
	absent  bool         // nothing listens at any address
	first   bool         // the failure is [identity.ErrFirstRelease]

	older Introduction // an answer from an older copy of the known data directory

	untrusted bool // an answer came with a certificate of another authority, or an invalid one
}

// Answered reports whether the node has answered.
func (m Meeting) Answered() bool { return m.failure == "" }

// Untrusted reports whether the node did not prove to be of this deployment.
func (m Meeting) Untrusted() bool { return !m.Answered() && m.untrusted }

// Hear returns the result of asking a node at every address that it may have. Each error
// is the reason why the answer at the same position is missing. The node has the data
// directory known, or a later start of it.
func Hear(known fsm.Directory, answers []Answer, errs []error) (m Meeting) {
	for i, answer := range answers {
		if errs[i] == nil {
			errs[i] = m.add(answer, known)
		}
	}
	switch {
	case m.proof.Node != "":
		m.claim = Introduction{} //mutant:impostor-beside-a-node-that-answers
	case m.claim.Node == "":
		m.failure = "no address of it is known"
		if err := errors.Join(errs...); err != nil {
			m.absent = !slices.ContainsFunc(errs, func(err error) bool { return !absent(err) })
			if m.untrusted = slices.ContainsFunc(errs, untrusted); m.untrusted {
				err = fmt.Errorf("the certificates of the two nodes are not from one CA, or one has expired: %w", err)
			}
			if m.first = errors.Is(err, identity.ErrFirstRelease); m.first {
				err = identity.ErrFirstRelease
			}
			m.failure = identity.ShortText(err.Error())
		}
	}
	return m
}

// absent reports whether an error says that nothing listens at an address. After any other
// error, such as a timeout, the node may be there.
func absent(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

func untrusted(err error) bool {
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	_, invalid := errors.AsType[x509.CertificateInvalidError](err)
	return unknown || invalid
}

// add records an answer as a proof or a claim, depending on its data directory.
func (m *Meeting) add(answer Answer, known fsm.Directory) error {
	is := answer.Directory()
	switch {
	case is.Follows(known):
		if m.proof.Node == "" || answer.Start > m.proof.Start {
			m.proof, m.verdict = answer.Introduction, answer
		}
	case is.ID == known.ID: //mutant:impostor-is-dialled
		m.older = answer.Introduction
		return fmt.Errorf("node %s works on an older copy of its data directory (start %d)", answer.Node, is.Start)
	default:
		m.claim = answer.Introduction
	}
	return nil
}
