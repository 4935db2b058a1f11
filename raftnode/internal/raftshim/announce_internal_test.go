package raftshim

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// played is a Raft whose progress a test sets, with a transport that records its messages.
type played struct {
	raft.Transport

	commit, term uint64
	state        raft.RaftState
	sent         chan string
	answer       chan struct{} // closed once followers answer
}

func (p *played) CommitIndex() uint64   { return p.commit }
func (p *played) State() raft.RaftState { return p.state }
func (p *played) CurrentTerm() uint64   { return p.term }

func (p *played) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, m *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) error {
	p.sent <- fmt.Sprintf("term %d: %d entries after %d/%d, commit %d", m.Term, len(m.Entries), m.PrevLogTerm, m.PrevLogEntry, m.LeaderCommitIndex)
	<-p.answer
	return nil
}

func TestG13_AnnouncementsSayWhatRaftWould(t *testing.T) {
	t.Parallel()
	// accept makes a follower accept the entry at index in term 2.
	accept := func(p *Transport, index, commit uint64) {
		p.announcer.recordAccepted("there", "there", &raft.AppendEntriesRequest{
			Term: 2, PrevLogEntry: index - 1, PrevLogTerm: 1, Entries: []*raft.Log{{Index: index, Term: 2}}, LeaderCommitIndex: commit,
		})
	}
	seven := "term 2: 0 entries after 2/7, commit 7"
	for name, test := range map[string]struct {
		story func(*Transport, *played)
		want  []string
	}{
		"once":                    {func(p *Transport, _ *played) { accept(p, 7, 6); p.Announce(7); p.Announce(7) }, []string{seven}},
		"when it has the entry":   {func(p *Transport, _ *played) { accept(p, 6, 5); p.Announce(7); accept(p, 7, 6) }, []string{seven}},
		"not what Raft has said":  {func(p *Transport, _ *played) { accept(p, 8, 7); p.Announce(7) }, nil},
		"not beyond the commit":   {func(p *Transport, _ *played) { accept(p, 8, 6); p.Announce(7) }, []string{"term 2: 0 entries after 2/8, commit 7"}},
		"not beyond its entries":  {func(p *Transport, r *played) { accept(p, 7, 6); r.commit = 9; p.Announce(7) }, []string{seven}},
		"not in a later term":     {func(p *Transport, r *played) { accept(p, 7, 6); r.term = 4; p.Announce(7) }, nil},
		"not after stepping down": {func(p *Transport, r *played) { accept(p, 7, 6); r.state = raft.Follower; p.Announce(7) }, nil},
		"one at a time": {func(p *Transport, r *played) {
			for r.commit = 7; r.commit < 20; r.commit++ {
				accept(p, r.commit, r.commit-1)
				p.Announce(r.commit)
			}
		}, []string{seven, "term 2: 0 entries after 2/19, commit 19"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := &played{commit: 7, term: 2, state: raft.Leader, sent: make(chan string, 100), answer: make(chan struct{})}
				p := NewTransport(r, nil, nil, freeVotes(), anyLeader)
				stop := p.announcer.serve(r)
				test.story(p, r)
				close(r.answer)
				synctest.Wait()
				stop()
				close(r.sent)
				var got []string
				for m := range r.sent {
					got = append(got, m)
				}
				if !slices.Equal(got, test.want) {
					t.Errorf("sent %q, want %q", got, test.want)
				}
			})
		})
	}
}
