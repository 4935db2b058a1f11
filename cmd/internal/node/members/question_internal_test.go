package members

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// withOtherNode is a deployment in which the node "other" has the only member of the cluster "c".
type withOtherNode struct {
	Deployment

	state   *fsm.State
	isAlive bool
	refusal error
}

func (d withOtherNode) Applied() *fsm.State { return d.state }

func (d withOtherNode) View(fn func(*fsm.State)) <-chan struct{} {
	fn(d.state)
	return nil
}

func (d withOtherNode) Peers() ([]raftnode.PeerStatus, error) {
	return []raftnode.PeerStatus{{ID: "other", Alive: d.isAlive}}, nil
}

func (d withOtherNode) Ask(context.Context, string, string, string, []byte) ([]byte, error) {
	return nil, d.refusal
}

func TestAMissingMemberIsNoMissingRecord(t *testing.T) {
	t.Parallel()
	state := fsm.NewState()
	if err := state.Apply(fsm.Meta{Index: 1, Term: 1}, fsm.RegisterService{Host: "other@b", Node: "other", Cluster: "c"}); err != nil {
		t.Fatal(err)
	}
	noMember := fmt.Errorf("no service here: %w", fsm.ErrNotFound)
	unavailable := fsm.CodeOf(api.NoMemberAnswers())
	for name, test := range map[string]struct {
		here, other error // nil for a node that is down
		want        fsm.Code
	}{
		"the member is down":                    {noMember, nil, unavailable},
		"its node has not started it":           {noMember, noMember, unavailable},
		"it refuses":                            {noMember, fsm.ErrHeld, fsm.ErrHeld},
		"a missing member hides no other error": {fsm.ErrHeld, noMember, fsm.ErrHeld},
	} {
		d := withOtherNode{state: state, isAlive: test.other != nil, refusal: test.other}
		m := &Members{node: "this", process: d, peers: d, handlers: map[string]handler{}}
		q := declare(m, "question", anyNode, func(context.Context, string) (string, error) { return "", test.here })
		if _, err := q.askAny(t.Context(), "c", ""); !errors.Is(err, test.want) || errors.Is(err, fsm.ErrNotFound) {
			t.Errorf("%s: got %v, want %v", name, err, test.want)
		}
	}
}
