package raftshim

import (
	"sync"

	"github.com/hashicorp/raft"
)

// announcer tells followers how far the log is committed. Raft tells them only with the next
// entry, or after its CommitTimeout. An announcement is the message without entries that Raft
// would send then, so it costs no write to a disk.
type announcer struct {
	transport raft.Transport
	sending   sync.WaitGroup

	mu        sync.Mutex
	raft      raftStatus // nil unless the transport serves
	wanted    uint64     // the followers should know that this entry is committed
	term      uint64
	followers map[raft.ServerID]*followerProgress // that have accepted entries in term
}

// raftStatus is what the announcer asks of Raft.
type raftStatus interface {
	CommitIndex() uint64
	State() raft.RaftState
	CurrentTerm() uint64
}

// followerProgress is what the leader knows of one follower. It has at most one announcement on its way.
type followerProgress struct {
	send    func(*raft.AppendEntriesRequest) // ignores errors, because Raft's own messages detect them
	last    raft.AppendEntriesRequest        // names its last entry, and the commit index that it was told
	sending bool
}

// Announce tells each follower that the entry at index is committed, as soon as it has the
// entry. It does not wait, and does not repeat a message that is lost.
func (p *Transport) Announce(index uint64) {
	a := &p.announcer
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wanted = max(a.wanted, index)
	for _, f := range a.followers {
		a.announceIfDue(f)
	}
}

// recordAccepted records that a follower has accepted an AppendEntries request of Raft.
func (a *announcer) recordAccepted(id raft.ServerID, address raft.ServerAddress, m *raft.AppendEntriesRequest) {
	a.recordSent(id, m, func(m *raft.AppendEntriesRequest) {
		_ = a.transport.AppendEntries(id, address, m, new(raft.AppendEntriesResponse))
	})
}

// recordSent records that a follower has received m, or will receive it before anything that is
// passed to send. It then sends an announcement if one is due.
func (a *announcer) recordSent(id raft.ServerID, m *raft.AppendEntriesRequest, send func(*raft.AppendEntriesRequest)) {
	// Turn m into a request without entries that follows m's last entry.
	last := *m
	if n := len(m.Entries); n > 0 {
		last.Entries = nil
		last.PrevLogEntry = m.Entries[n-1].Index
		last.PrevLogTerm = m.Entries[n-1].Term
	}
	commitOnlyCompared(&last)

	a.mu.Lock()
	defer a.mu.Unlock()
	if m.Term < a.term {
		return
	}
	if m.Term > a.term {
		a.term = m.Term
		a.followers = map[raft.ServerID]*followerProgress{}
	}

	f := a.followers[id]
	if f == nil {
		f = new(followerProgress)
		a.followers[id] = f
	}
	last.LeaderCommitIndex = max(last.LeaderCommitIndex, min(f.last.LeaderCommitIndex, last.PrevLogEntry))
	f.send = send
	f.last = last
	a.announceIfDue(f)
}

// announceIfDue sends an announcement if one is due. The caller holds a.mu.
func (a *announcer) announceIfDue(f *followerProgress) {
	hasEntry := f.last.PrevLogEntry >= a.wanted
	knowsCommit := f.last.LeaderCommitIndex >= a.wanted
	if a.raft == nil || f.sending || !hasEntry || knowsCommit {
		return
	}

	// The commit index of a later term says nothing about the entries of this one. So check
	// the term after reading the commit index.
	m := f.last
	send := f.send
	m.LeaderCommitIndex = min(a.raft.CommitIndex(), m.PrevLogEntry)
	if a.raft.State() != raft.Leader || a.raft.CurrentTerm() != m.Term { //mutant:commit-of-a-later-term-announced
		return
	}

	f.last.LeaderCommitIndex = max(m.LeaderCommitIndex, a.wanted)
	f.sending = true
	a.sending.Go(func() {
		send(&m)
		a.mu.Lock()
		defer a.mu.Unlock()
		f.sending = false
		a.announceIfDue(f)
	})
}

// serve allows announcements until the caller stops them.
func (a *announcer) serve(r raftStatus) (stop func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.raft = r
	return func() {
		a.mu.Lock()
		a.raft = nil
		a.mu.Unlock()
		a.sending.Wait()
	}
}
