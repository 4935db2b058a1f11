package raftnode

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Commands that come to a follower at the same time share messages. Each still has its own
// result, also if the answer to a whole message is lost.
func TestManyCommandsAtAFollower(t *testing.T) {
	t.Parallel()
	story(t, "share messages", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		host := f.service(n)
		var alone, shared atomic.Int64
		queued := make(chan struct{}) // closed once every command waits
		f.tamper(func(_, _, method string, answer []byte) ([]byte, error) {
			switch method {
			case methodApply:
				<-queued
				alone.Add(1)
			case methodApplyAll:
				<-queued
				if shared.Add(1) == 1 {
					return nil, errUnreachable
				}
			}
			return answer, nil
		})
		const commands = 300
		var clients sync.WaitGroup
		for i := range commands {
			clients.Go(func() {
				id := fmt.Sprint("v", i)
				if i%10 == 0 {
					id = "same"
				}
				err := f.submit(n, time.Minute, fmt.Sprint("request-", i), fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: host}})
				if err != nil && (id != "same" || !errors.Is(err, fsm.ErrExists)) {
					t.Errorf("volume %d: %v", i, err)
				}
			})
		}
		synctest.Wait()
		close(queued)
		clients.Wait()
		if got := n.Applied().VolumeCount(); got != commands-commands/10+1 {
			t.Errorf("there are %d volumes", got)
		}
		if messages := alone.Load() + shared.Load(); shared.Load() == 0 || messages > commands/4 {
			t.Errorf("%d commands took %d messages, %d of them shared", commands, messages, shared.Load())
		}
	})
}

func TestAMessageHoldsAFewCommands(t *testing.T) {
	t.Parallel()
	story(t, "a message with too many", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		if _, err := leader.handleApplyBatch(t.Context(), f.follower().id, make([][]byte, maxForwarded+1)); !errors.Is(err, fsm.ErrInvalid) {
			t.Errorf("got %v", err)
		}
		outcomes, err := leader.handleApplyBatch(t.Context(), f.follower().id, [][]byte{nil, []byte("no entry")})
		if err != nil || len(outcomes) != 2 || outcomes[0].Failed == nil || outcomes[1].Failed == nil {
			t.Errorf("entries that cannot be read: %+v, %v", outcomes, err)
		}
	})
}
