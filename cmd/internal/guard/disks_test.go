package guard_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// newLogWithDisk returns a guarded log in which the instance db has a replicated root disk on c1.
func newLogWithDisk(t *testing.T) *memoryLog {
	l := newGuardedLog(t)
	root := fsm.FoundDisk{ID: "root", Name: "db_disk", Size: 1, Replicated: true}
	l.do(fsm.RecordDisks{Host: member, Epoch: 1, Owner: fsm.DiskOwner{ID: "db", Host: "c1"}, Disks: []fsm.FoundDisk{root}})
	return l
}

func TestG24_AnOlderGuardNeverCountsForDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLogWithDisk(t)
		v := newVoter(l, &raftnode.Logged{State: l.Applied(), Counts: true})
		go func() { _ = v.Run(t.Context()) }()

		report := lease.Report{Enforcing: true}
		var order *lease.Order
		renew := func() fsm.GuardGap {
			for range 3 {
				if order = askAsC1(t, v, report).Order; order != nil {
					report.Obeyed = order.Version
				}
				time.Sleep(lease.RenewInterval)
			}
			return l.Applied().GuardCoverage([]string{member}, "default").Writers[0].Gap
		}
		if gap := renew(); gap != fsm.GapIgnoresDisks || order == nil || !order.Disks {
			t.Errorf("an older guard has the gap %q, and gets the order %+v", gap, order)
		}
		report.Disks = true
		if gap := renew(); gap != "" || order != nil {
			t.Errorf("an upgraded guard has the gap %q, and gets the order %+v", gap, order)
		}
	})
}

func TestG24_AVoterRefusesTheDisksOfAnInstanceOnAnotherHost(t *testing.T) {
	l := newLogWithDisk(t)
	v := newVoter(l, &raftnode.Logged{State: l.Applied(), Counts: true})
	uses := []lease.Use{{Guest: "db", Volume: lease.NovaDisks}, {Guest: "unselected", Volume: lease.NovaDisks}}
	if answer := ask(t, v, lease.Request{Host: "c2", Token: "token of c2", Uses: uses}); !slices.Equal(answer.Refused, uses[:1]) {
		t.Errorf("the voter refuses %v", answer.Refused)
	}
}

func TestG24_TheFenceFindsAnInstanceThatHasJustMigrated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLogWithDisk(t)
		for _, host := range []string{"c1", "c1", "c2", "c2"} { // one report gives the order, and the next confirms it
			g, _ := l.Applied().Guard(host)
			l.do(fsm.ReportGuard{Host: host, Version: g.Version, Enforcing: true, Disks: true, StopsDisks: g.Disks})
		}
		fence := guard.Fence{
			Log: l, Logger: hclog.NewNullLogger(),
			Hook: func(context.Context, fsm.StepTask) (steps.Result, error) { return steps.Result{}, errors.New("exit 1") },
			Running: func(context.Context) ([]fsm.RunningServer, error) {
				return []fsm.RunningServer{{ID: "db", Host: "c2"}}, nil
			},
		}
		if result, err := fence.Run(t.Context(), l.beginFence()); err != nil || !slices.Equal(result.Fenced, []string{"c1", "c2"}) {
			t.Errorf("got %v and %v, want both hosts", result, err)
		}
	})
}
