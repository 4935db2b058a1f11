package raftshim

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// fixedMembership gives all nodes the same standing, with some exceptions.
type fixedMembership struct {
	all  Role
	some map[string]Role
	term uint64

	follows string // a node that does not lead
	denied  string // a node that the others do not know as a voter
}

func (e fixedMembership) Role(_ context.Context, node string) Role {
	if is, ok := e.some[node]; ok {
		return is
	}
	return e.all
}

func (e fixedMembership) CurrentTerm() uint64 { return e.term }

func (e fixedMembership) MayLead(_ context.Context, node string) bool { return node != e.denied }

func (fixedMembership) HasRejoined(context.Context, string, fsm.Directory) bool { return false }

func (e fixedMembership) IsLeader(node string) bool { return node != e.follows }

// messages returns one message of each kind, from a sender in a term.
func messages(sender string, term uint64) map[string]any {
	by := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(sender), Addr: []byte(sender + ":1")}
	no := raft.EncodeConfiguration(raft.Configuration{})
	return map[string]any{
		"heartbeat": &raft.AppendEntriesRequest{RPCHeader: by, Term: term},
		"entries":   &raft.AppendEntriesRequest{RPCHeader: by, Term: term, Entries: []*raft.Log{{Index: 1, Term: 1, Type: raft.LogNoop}}},
		"vote":      &raft.RequestVoteRequest{RPCHeader: by, Term: term},
		"pre-vote":  &raft.RequestPreVoteRequest{RPCHeader: by, Term: term},
		"snapshot":  &raft.InstallSnapshotRequest{RPCHeader: by, Term: term, SnapshotVersion: 1, Configuration: no},
		"election":  &raft.TimeoutNowRequest{RPCHeader: by},
	}
}

func TestWhichMessagesOfRaftCount(t *testing.T) {
	t.Parallel()
	const term = 7
	all := func(string) bool { return true }
	none := func(string) bool { return false }
	for _, test := range []struct {
		name     string
		from     string // the node at the other end of the connection
		sender   string // the sender that the message names
		term     uint64
		admitted func(kind string) bool
	}{
		{name: "a voter", from: "v", sender: "v", term: term + 1, admitted: all},
		{
			name:     "a voter that does not lead",
			from:     "f",
			sender:   "f",
			term:     term,
			admitted: func(kind string) bool { return kind != "election" },
		},
		{name: "the furthest term", from: "v", sender: "v", term: term + maxTermJump, admitted: all},
		{
			name:     "a term beyond it",
			from:     "v",
			sender:   "v",
			term:     term + maxTermJump + 1,
			admitted: func(kind string) bool { return kind == "election" },
		},
		{
			name:     "the last term",
			from:     "v",
			sender:   "v",
			term:     math.MaxUint64,
			admitted: func(kind string) bool { return kind == "election" },
		},
		{name: "a voter in the name of another", from: "v", sender: "w", term: term, admitted: none},
		{name: "a voter that gives no name", from: "v", sender: "", term: term, admitted: none},
		{name: "a non-voter", from: "n", sender: "n", term: term, admitted: none},
		{name: "a non-voter in the name of a voter", from: "n", sender: "v", term: term, admitted: none},
		{name: "a stranger", from: "s", sender: "s", term: term, admitted: none},
		{name: "a stranger in the name of a voter", from: "s", sender: "v", term: term, admitted: none},
		{
			name:   "a leader that is not known here yet",
			from:   "l",
			sender: "l",
			term:   term,
			admitted: func(kind string) bool {
				return kind == "heartbeat" || kind == "entries" || kind == "snapshot"
			},
		},
		{name: "a node with an empty log is asked", from: "u", sender: "u", term: term, admitted: all},
		{name: "a node with an empty log is asked by a stranger", from: "d", sender: "d", term: term, admitted: none},
	} {
		guard := NewGuard(hclog.NewNullLogger())
		for kind, message := range messages(test.sender, test.term) {
			if guard.AdmitRequest(t.Context(), test.from, message) == nil {
				t.Errorf("%s: %s is admitted before the node knows its members", test.name, kind)
			}
		}
		guard.SetMembership(fixedMembership{term: term, follows: "f", denied: "d", some: map[string]Role{
			"v": Voter, "w": Voter, "f": Voter, "n": Nonvoter, "l": ConfirmedVoter, "u": UnknownRole, "d": UnknownRole,
		}})
		for kind, message := range messages(test.sender, test.term) {
			if err := guard.AdmitRequest(t.Context(), test.from, message); (err == nil) != test.admitted(kind) {
				t.Errorf("%s: %s: %v", test.name, kind, err)
			}
		}
	}
}

func TestConfigurationsThatRaftWouldPanicAt(t *testing.T) {
	t.Parallel()
	guard := NewGuard(hclog.NewNullLogger())
	guard.SetMembership(fixedMembership{all: Voter})
	for _, message := range []any{
		&raft.InstallSnapshotRequest{ID: []byte("v"), SnapshotVersion: 1, Configuration: []byte("garbage")},
		&raft.AppendEntriesRequest{ID: []byte("v"), Entries: []*raft.Log{{Type: raft.LogConfiguration, Data: []byte("garbage")}}},
	} {
		if err := guard.AdmitRequest(t.Context(), "v", message); err == nil {
			t.Errorf("%T is admitted", message)
		}
	}
}

// An entry in a format that this release does not read would keep the node from starting
// again, once it is in the log.
func TestEntriesOfANewerFormatStayOutOfTheLog(t *testing.T) {
	t.Parallel()
	guard := NewGuard(hclog.NewNullLogger())
	guard.SetMembership(fixedMembership{all: Voter})
	for format, admitted := range map[byte]bool{1: true, fsm.Format: true, fsm.Format + 1: false} {
		err := guard.AdmitRequest(t.Context(), "v", &raft.AppendEntriesRequest{
			ID: []byte("v"), Entries: []*raft.Log{{Index: 9, Type: raft.LogCommand, Data: []byte{format, 1, 0xa0, 0xa0}}},
		})
		if _, newer := errors.AsType[*fsm.FormatError](err); newer == admitted || (err == nil) != admitted {
			t.Errorf("an entry of format %d: %v", format, err)
		}
	}
}

// A command that no release reads would end every node that has it in the log, for good.
func TestUnreadableCommandsStayOutOfTheLog(t *testing.T) {
	t.Parallel()
	guard := NewGuard(hclog.NewNullLogger())
	guard.SetMembership(fixedMembership{all: Voter})
	for _, entry := range [][]byte{nil, {1}, {1, 255, 0xa0, 0xa0}, {1, 1, 0xa0, 0xff}} {
		if guard.AdmitRequest(t.Context(), "v", &raft.AppendEntriesRequest{
			ID: []byte("v"), Entries: []*raft.Log{{Index: 9, Type: raft.LogCommand, Data: entry}},
		}) == nil {
			t.Errorf("the entry %x is admitted", entry)
		}
	}
}

// Raft panics when it commits an entry of a type that it does not know. It stores the
// deprecated ones without reading them, and then does not start again.
func TestEntriesOfOtherTypesStayOutOfTheLog(t *testing.T) {
	t.Parallel()
	guard := NewGuard(hclog.NewNullLogger())
	guard.SetMembership(fixedMembership{all: Voter})
	for kind, admitted := range map[raft.LogType]bool{
		raft.LogNoop: true, raft.LogBarrier: true, raft.LogAddPeerDeprecated: false, raft.LogRemovePeerDeprecated: false, 99: false,
	} {
		err := guard.AdmitRequest(t.Context(), "v", &raft.AppendEntriesRequest{
			ID: []byte("v"), Entries: []*raft.Log{{Index: 9, Type: kind}},
		})
		if (err == nil) != admitted {
			t.Errorf("an entry of type %d: %v", kind, err)
		}
	}
}

// A node that was stopped during its own election, and lost its vote, has a higher term than
// the leader. It takes entries only after another election.
func TestANonVoterCausesAnElectionOnceAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard := NewGuard(hclog.NewNullLogger())
		guard.SetMembership(fixedMembership{all: Nonvoter})
		for _, answer := range []struct {
			term  uint64
			after time.Duration
			heard bool
		}{{
			term:  7,
			after: 0,
			heard: false,
		}, {
			term:  7,
			after: stepDownAfter - 1,
			heard: false,
		}, {
			term:  7,
			after: 1,
			heard: true,
		}, {
			term:  8,
			after: 0,
			heard: false,
		}, {
			term:  8,
			after: stepDownAfter,
			heard: true,
		}} {
			<-time.After(answer.after)
			if err := guard.CheckResponseTerm(t.Context(), "n", answer.term, 9); (err == nil) != answer.heard {
				t.Errorf("at %v: %v", time.Now(), err)
			}
		}
	})
}

// The guard must log only the first rejected message of a peer, count all of them, and
// remember a limited number of peers.
func TestRefusedPeersAreShown(t *testing.T) {
	t.Parallel()
	var log testkit.Buffer
	guard := NewGuard(hclog.New(&hclog.LoggerOptions{Output: &log}))
	guard.SetMembership(fixedMembership{all: Voter})
	for range 5 {
		_ = guard.AdmitRequest(t.Context(), "node2", &raft.RequestVoteRequest{ID: []byte("node2"), Term: math.MaxUint64})
	}
	shown := guard.RefusedPeers()
	if len(shown) != 1 || shown[0].Node != "node2" || shown[0].Count != 5 || !strings.Contains(shown[0].Reason, "term 18446744073709551615") || shown[0].At.IsZero() {
		t.Errorf("shown: %+v", shown)
	}
	if n := strings.Count(log.String(), "\n"); n != 1 {
		t.Errorf("%d lines: %s", n, log.String())
	}
	for i := range 2 * maxRefusedPeers {
		_ = guard.AdmitRequest(t.Context(), fmt.Sprint("x", i), &raft.TimeoutNowRequest{})
	}
	if n := len(guard.RefusedPeers()); n != maxRefusedPeers {
		t.Errorf("%d peers are kept", n)
	}
}

// Raft reads even a useless snapshot to its end, and does nothing else meanwhile. So the
// guard must reject such a snapshot first.
func TestSnapshotsThatRaftWouldReadForNothing(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		m    raft.InstallSnapshotRequest
		says string
	}{
		"of this term":   {raft.InstallSnapshotRequest{Term: 7, Size: 1 << 30}, ""},
		"of a later one": {raft.InstallSnapshotRequest{Term: 8}, ""},
		"of an old term": {raft.InstallSnapshotRequest{Term: 6}, "term 6"},
		"too large":      {raft.InstallSnapshotRequest{Term: 7, Size: maxSnapshot + 1}, "bytes"},
		"of no size":     {raft.InstallSnapshotRequest{Term: 7, Size: -1}, "bytes"},
	} {
		if err := checkSnapshotRequest(&tc.m, 7); (err == nil) != (tc.says == "") || (err != nil && !strings.Contains(err.Error(), tc.says)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
