package raftnode

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG7_RepeatIsNotRefusedForWhatHappenedSince(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(t *testing.T, leader, n *fleetNode){
		"its node is demoted": func(t *testing.T, leader, n *fleetNode) {
			if err := leader.SetVote(t.Context(), "", fsm.SetVote{Node: n.id, Vote: fsm.VoteNever}); err != nil {
				t.Fatal(err)
			}
		},
		"the disks fill up": func(t *testing.T, leader, n *fleetNode) {
			lead, err := leader.leading()
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait() // the next measurement comes only when time passes
			lead.space.mu.Lock()
			defer lead.space.mu.Unlock()
			lead.space.short = map[string]spaceResponse{n.id: {}}
			lead.space.withSpace = 0
			lead.space.voters = 3
		},
	} {
		story(t, name, 3, 3, func(t *testing.T, f *fleet) {
			leader, n := f.leader(), f.follower()
			f.registered(n, fleetLease().Span())
			create := func(request string) error {
				entry, err := fsm.Encode(fsm.Meta{Request: request}, fsm.CreateVolumeType{Type: fsm.VolumeType{ID: request, Name: request}})
				if err != nil {
					t.Fatal(err)
				}
				done, err := leader.apply(t.Context(), n.id, entry)
				if done.Refusal != nil {
					return done.Refusal
				}
				return err
			}
			if err := create("first"); err != nil {
				t.Fatal(err)
			}
			meanwhile(t, leader, n)
			if err := create("second"); err == nil {
				t.Error("a new request is accepted")
			}
			if err := create("first"); err != nil {
				t.Errorf("the repeat of a request that had its effect: %v", err)
			}
		})
	}
}

// A refusal says that nothing has changed, and the API may send the request anew. Neither is
// right while an earlier attempt may still arrive.
func TestG7_NoRefusalWhileAnAttemptIsInTransit(t *testing.T) {
	t.Parallel()
	story(t, "its node is demoted", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		f.registered(n, fleetLease().Span())
		if err := leader.SetVote(t.Context(), "", fsm.SetVote{Node: n.id, Vote: fsm.VoteNever}); err != nil {
			t.Fatal(err)
		}
		var lost atomic.Bool
		f.losing(func(_, _, method string) error {
			if strings.HasPrefix(method, methodApply) && !lost.Swap(true) {
				return errUnreachable
			}
			return nil
		})
		for _, want := range []fsm.Code{fsm.ErrNoLeader, fsm.ErrConflict} {
			if err := f.submit(n, time.Minute, "r", fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t"}}); fsm.CodeOf(err) != want {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}

// The answer to a repeat does not depend on whether the volume type exists by now.
func TestG7_RepeatIsAnsweredAlikeAfterItsTypeChanged(t *testing.T) {
	t.Parallel()
	story(t, "a refusal", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.until("the newest format is final", func() bool { return f.leader().finalizedFormat() == fsm.Format })
		create := fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, VolumeType: "t"}}
		first := f.submit(n, time.Minute, "r", create)
		f.propose(n, fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t"}})
		for _, err := range []error{first, f.submit(n, time.Minute, "r", create)} {
			if r, ok := errors.AsType[*fsm.Refusal](err); !ok || r.Reason != fsm.VolumeTypeNotFound {
				t.Errorf("got %v, want %s", err, fsm.VolumeTypeNotFound)
			}
		}
	})
}
