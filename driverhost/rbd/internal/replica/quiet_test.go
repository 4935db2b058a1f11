package replica_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

func TestOnlyEndlessNewSnapshotsKeepAnImageFromBecomingQuiet(t *testing.T) {
	t.Parallel()
	ids := func(first, last uint64) (all []uint64) {
		for id := first; id <= last; id++ {
			all = append(all, id)
		}
		return all
	}
	for name, tt := range map[string]struct {
		answerTime time.Duration
		snapshots  func(poll uint64) []uint64
		wantPolls  uint64
		wantErr    error
	}{
		"no change":                    {snapshots: func(uint64) []uint64 { return ids(1, 2) }, wantPolls: 5},
		"a backlog is removed":         {snapshots: func(poll uint64) []uint64 { return ids(poll, 100) }, wantPolls: 30},
		"new snapshots without an end": {snapshots: func(poll uint64) []uint64 { return ids(1, poll) }, wantPolls: 30, wantErr: replica.ErrNeverQuiet},
		"one new snapshot on a slow cluster": {
			answerTime: 20 * time.Second,
			snapshots:  func(poll uint64) []uint64 { return ids(1, min(poll, 2)) },
			wantPolls:  3,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var polls uint64
				err := replica.AwaitQuiet(t.Context(), func() (replica.SnapshotPoll, error) {
					time.Sleep(tt.answerTime)
					polls++
					return replica.SnapshotPoll{Shared: true, Snapshots: tt.snapshots(polls)}, nil
				})
				if !errors.Is(err, tt.wantErr) || polls != tt.wantPolls {
					t.Errorf("got %v after %d polls, want %v after %d", err, polls, tt.wantErr, tt.wantPolls)
				}
			})
		})
	}
}
