package schedules_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/schedules"
	"github.com/lockstep-storage/lockstep/fsm"
)

const host = "n@b"

// node is a log that fails the test if it must refuse a command.
type node struct {
	t     *testing.T
	leads atomic.Bool

	mu    sync.Mutex
	state *fsm.State
}

func (n *node) Leads() bool { return n.leads.Load() }

func (n *node) Applied() *fsm.State {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.state.Clone()
}

func (n *node) Propose(_ context.Context, _ string, cmd fsm.Command) (uint64, error) {
	n.commit(cmd)
	return 0, nil
}

func (n *node) commit(cmd fsm.Command) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.state.Apply(fsm.Meta{Index: n.state.Index() + 1, At: fsm.TimeOf(time.Now())}, cmd); err != nil {
		n.t.Errorf("%+v: %v", cmd, err)
	}
}

// workForAMinute ends the operations that are owed after a minute, and returns how many were backups.
func (n *node) workForAMinute() (backups int) {
	<-time.After(time.Minute)
	synctest.Wait()
	for op := range n.Applied().OwedBy(host) {
		n.commit(fsm.EndOperation{Operation: op.ID, Host: host, Epoch: 1})
		if op.BacksUp() {
			backups++
		}
	}
	return backups
}

func TestTheLeaderPacesBackupsAndStarvesNoVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const volumes = 10
		n := &node{t: t, state: fsm.NewState()}
		n.commit(fsm.FinalizeFormat{Format: fsm.Format})
		n.commit(fsm.RegisterService{Host: host, Node: "n"})
		n.commit(fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{{Name: "s"}}}})
		n.commit(fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: "s", ProjectID: "p", Every: time.Minute, Keep: 2, FullEvery: 1}})
		for i := range volumes {
			n.commit(fsm.CreateVolume{Volume: fsm.Volume{ID: fmt.Sprint("v", i), ProjectID: "p", Size: 1, Host: host}})
		}
		go func() { _ = (&schedules.Runner{Log: n, Now: time.Now, Logger: hclog.NewNullLogger()}).Run(t.Context()) }()

		n.workForAMinute()
		if started := n.workForAMinute(); started > 0 {
			t.Errorf("a follower has started %d backups", started)
		}
		n.leads.Store(true)
		for range 30 {
			if started := n.workForAMinute(); started != 4 {
				t.Errorf("%d backups ran at once, want 4", started)
			}
		}
		for i := range volumes {
			if kept := len(n.Applied().BackupsOf(fmt.Sprint("v", i))); kept < 2 || kept > 3 {
				t.Errorf("volume %d has %d backups", i, kept)
			}
		}
		n.commit(fsm.SetFrozen{Cluster: host, Frozen: true})
		if started := n.workForAMinute(); started > 0 {
			t.Errorf("%d backups ran in a frozen cluster", started)
		}
	})
}

// withSchedule returns a leader whose one volume has a schedule, and the number of checks that it has asked for.
func withSchedule(t *testing.T, every time.Duration) (*node, *atomic.Int64) {
	t.Helper()
	n := &node{t: t, state: fsm.NewState()}
	n.commit(fsm.FinalizeFormat{Format: fsm.Format})
	n.commit(fsm.RegisterService{Host: host, Node: "n"})
	n.commit(fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{{Name: "s"}}}})
	n.commit(fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: "s", ProjectID: "p", Every: every, Keep: 2, FullEvery: 1}})
	n.commit(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "p", Size: 1, Host: host}})
	n.leads.Store(true)

	checks := new(atomic.Int64)
	check := func(_ context.Context, _, id string) (string, error) {
		checks.Add(1)
		n.commit(fsm.ReportBackup{Host: host, ID: id, Quick: true})
		return "", nil
	}
	runner := &schedules.Runner{Log: n, Now: time.Now, CheckBackup: check, Logger: hclog.NewNullLogger()}
	go func() { _ = runner.Run(t.Context()) }()
	return n, checks
}

func (n *node) workFor(d time.Duration) {
	for range d / time.Minute {
		n.workForAMinute()
	}
}

func TestTheRetentionClockCountsOnlyTheTimeWithALeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, _ := withSchedule(t, 24*time.Hour)
		for _, leads := range []bool{true, false, true} {
			n.leads.Store(leads)
			n.workFor(10 * time.Minute)
		}
		if got := n.Applied().RetentionClock(); got < 18*time.Minute || got > 20*time.Minute {
			t.Errorf("the clock reads %s after 20 minutes with a leader", got)
		}
	})
}

func TestTheLeaderChecksTheBackupsOfAReplacedStoreOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, checks := withSchedule(t, 24*time.Hour)
		n.workFor(3 * time.Minute)
		first := n.Applied().BackupsOf("v")[0]
		n.commit(fsm.ResetBackupStore{Store: "s"})
		n.workFor(3 * time.Minute)
		if checks.Load() != 1 || n.Applied().BackupInDoubt(first.ID) {
			t.Errorf("after %d checks, the backup has the fault %v", checks.Load(), n.Applied().BackupFault(first.ID))
		}
	})
}

func TestTheLeaderExpiresTheBackupsOfADeletedVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, _ := withSchedule(t, time.Hour)
		n.workFor(3 * time.Minute)
		n.commit(fsm.DeleteVolume{ID: "v"})
		for _, step := range []struct {
			wait time.Duration
			want int
		}{{115 * time.Minute, 1}, {10 * time.Minute, 0}} {
			n.workFor(step.wait)
			if got := len(n.Applied().BackupsOf("v")); got != step.want {
				t.Errorf("%s later, %d backups are left, want %d", step.wait, got, step.want)
			}
		}
	})
}
