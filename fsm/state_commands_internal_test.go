package fsm

import (
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// Every kind of command has a declaration of its own, which says who may propose it.
func TestEveryCommandIsDeclared(t *testing.T) {
	t.Parallel()
	for k, d := range commands {
		if k == 0 {
			continue // marks a command that is not declared
		}
		if d.decode == nil {
			t.Errorf("kind %d is not declared", k)
			continue
		}
		cmd, err := d.decode([]byte{0xa0}, Format) // an empty map
		if err != nil {
			t.Fatal(err)
		}
		if got := kindOf(cmd); got != Kind(k) {
			t.Errorf("%T is declared as kind %d and as kind %d", cmd, got, k)
		}
		if err := NewState().MayPropose(Proposer{Leads: true}, cmd); !errors.Is(err, ErrInvalid) {
			t.Errorf("MayPropose accepts %T from a node without a name: %v", cmd, err)
		}
		_, service := cmd.(interface{ service() string })
		_, node := cmd.(interface{ node() string })
		_, executor := cmd.(interface{ attempt() (string, uint64) })
		if (service || node || executor) && NewState().MayPropose(Proposer{Node: "n1"}, cmd) == nil {
			t.Errorf("%T reports on one node, but any node may propose it", cmd)
		}
	}
}

// unheardOf is a command without a declaration.
type unheardOf struct{}

func (unheardOf) apply(*State, Meta) error { return nil }

func TestCommandThatIsNotDeclaredIsNotAllowed(t *testing.T) {
	t.Parallel()
	if err := NewState().MayPropose(Proposer{Node: "n1", Leads: true}, unheardOf{}); !errors.Is(err, ErrInvalid) {
		t.Errorf("a node may propose an undeclared command: %v", err)
	}
	if !Grows(unheardOf{}) {
		t.Error("an undeclared command may use the reserved space")
	}
	if _, _, err := Decode([]byte{Format, byte(len(commands)), 0xa0, 0xa0}); !errors.Is(err, ErrInvalid) {
		t.Errorf("Decode accepts an undeclared command: %v", err)
	}
	var d declaration
	if d.decode != nil || d.by != nil || d.bounded {
		t.Errorf("the zero declaration allows something: %+v", d)
	}
}

func TestWhoMayPropose(t *testing.T) {
	t.Parallel()
	s := NewState()
	s.failovers.Set("f1", &Failover{ID: "f1", Attempt: 2, Executor: "n1@aa"})
	const user, node, leader, executor = "user", "node", "leader", "executor"
	for _, tc := range []struct {
		cmd Command
		who string
	}{
		{RegisterNode{Node: Node{ID: "n1"}}, node},
		{RegisterNode{Node: Node{ID: "n1"}, Replaces: "old"}, leader},
		{RemoveNode{ID: "n1"}, leader},
		{SetVote{Node: "n1"}, leader},
		{RegisterService{Host: "n1@aa", Node: "n1"}, node},
		{DeleteService{Host: "n1@aa"}, leader},
		{FreezeReported{Host: "n1@aa"}, node},
		{MemberDrained{Host: "n1@aa"}, node},
		{MemberSwitched{Host: "n1@aa"}, node},
		{EndOperation{Host: "n1@aa"}, node},
		{Claim{Failover: "f1", Attempt: 2, Host: "n1@aa"}, node},
		{StageResults{Failover: "f1", Attempt: 2}, executor},
		{FailoverCompleted{Failover: "f1", Attempt: 2}, executor},
		{FailoverRefused{Failover: "f1", Attempt: 2}, executor},
		{AttemptEnded{Failover: "f1", Attempt: 2}, executor},
		{Assign{Failover: "f1"}, leader},
		{GiveUp{Failover: "f1"}, leader},
		{FinishFailover{Failover: "f1"}, leader},
		{SettleResults{}, leader},
		{MoveOperations{}, leader},
		{RequestFailover{}, user},
		{CreateVolume{}, user},
	} {
		for _, p := range []Proposer{{Node: "n1"}, {Node: "n2"}, {Node: "n3", Leads: true}, {Node: "n1@aa"}, {Node: "n"}} {
			want := tc.who == user || tc.who == leader && p.Leads || (tc.who == node || tc.who == executor) && p.Node == "n1"
			if err := s.MayPropose(p, tc.cmd); (err == nil) != want || err != nil && !errors.Is(err, ErrInvalid) {
				t.Errorf("%+v proposes %+v: %v", p, tc.cmd, err)
			}
		}
	}
	for _, p := range []Proposer{{Node: "n1"}, {Node: "n3", Leads: true}} {
		if err := s.MayPropose(p, ReportStuck{Host: "n1@aa"}); err != nil {
			t.Errorf("%+v reports that a driver hangs: %v", p, err)
		}
	}
	if err := s.MayPropose(Proposer{Node: "n2"}, ReportStuck{Host: "n1@aa"}); !errors.Is(err, ErrInvalid) {
		t.Errorf("another node reports that a driver hangs: %v", err)
	}
	s.nodes.Set("n2", &Node{ID: "n2", Vote: VoteNever})
	for p, want := range map[Proposer]error{
		{Node: "n2"}: ErrConflict, {Node: "n2", Leads: true}: nil, {Node: "n1"}: nil, {Node: "n1", Behind: true}: ErrNotLeader,
	} {
		if err := s.MayPropose(p, RequestFailover{}); !errors.Is(err, want) {
			t.Errorf("%+v asks for a failover after n2 was demoted: %v, want %v", p, err, want)
		}
	}
	if err := s.MayPropose(Proposer{Node: "n2", Behind: true}, Claim{Failover: "f1", Attempt: 2, Host: "n2@aa"}); err != nil {
		t.Errorf("a demoted node may not act for its own service: %v", err)
	}
	for _, cmd := range []Command{AttemptEnded{Failover: "f1", Attempt: 1}, AttemptEnded{Failover: "f2", Attempt: 2}} {
		if err := s.MayPropose(Proposer{Node: "n1"}, cmd); !errors.Is(err, ErrStale) {
			t.Errorf("%+v: %v", cmd, err)
		}
	}
}

// records counts the records that requests leave in a state.
func (s *State) records() int {
	return s.quotas.Len() + s.services.Len() + s.volumes.Len() + s.snapshots.Len() + s.attachments.Len() + s.volumeTypes.Len() + s.groupTypes.Len() + s.groups.Len()
}

// A command that is declared bounded adds no record, and no text to an existing one. The
// golden log has every kind.
func TestBoundedCommandsAddNoRecord(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(fmt.Sprintf("testdata/log-%d.txt", Format))
	if err != nil {
		t.Fatal(err)
	}
	s, index, grown := NewState(), uint64(0), map[Kind]bool{}
	for line := range strings.Lines(string(text)) {
		term, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if term == "digest" {
			break
		}
		entry, err := hex.DecodeString(rest)
		if err != nil {
			t.Fatal(err)
		}
		m, cmd, err := Decode(entry)
		if err != nil {
			t.Fatal(err)
		}
		index++
		m.Index = index
		if _, err := fmt.Sscan(term, &m.Term); err != nil {
			t.Fatal(err)
		}
		before := s.records()
		_ = s.Apply(m, cmd) // a refusal adds nothing either
		if s.records() <= before {
			continue
		}
		if grown[kindOf(cmd)] = true; !Grows(cmd) {
			t.Errorf("%T is declared bounded, but adds a record", cmd)
		}
	}
	for _, cmd := range []Command{
		RegisterService{}, CreateVolume{}, ManageVolume{}, CreateSnapshot{}, CreateAttachment{}, CreateVolumeType{}, CreateGroupType{}, CreateGroup{}, SetQuota{},
	} {
		if !grown[kindOf(cmd)] {
			t.Errorf("no %T in the golden log adds a record", cmd)
		}
	}
	// These commands put a user's text into a record.
	for _, cmd := range []Command{
		EditVolume{}, EditSnapshot{}, UpdateAttachment{}, SetExtraSpecs{}, EditVolumeType{}, EditGroupType{}, EditGroup{}, ExtendVolume{}, RetypeVolume{},
	} {
		if !Grows(cmd) {
			t.Errorf("%T is declared bounded, but adds text to a record without limit", cmd)
		}
	}
}
