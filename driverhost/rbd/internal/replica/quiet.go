package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

const (
	// quietTime is how long an image's snapshots must stay unchanged to show that no other client
	// is taking one. Each step of a mirror snapshot waits for one commit of the monitors.
	quietTime = 4 * time.Second
	quietPoll = time.Second
	// quietPolls bounds the wait. It counts polls and not time, because a slow cluster may need longer
	// for one answer than a healthy one for all.
	quietPolls = 30
)

// ErrNeverQuiet means that another client adds one snapshot after the other.
var ErrNeverQuiet = errors.New("another client keeps taking snapshots of the image: try again later")

// SnapshotPoll is the state of an image at one poll.
type SnapshotPoll struct {
	Shared    bool     // another client that may take a snapshot has the image open
	Snapshots []uint64 // their ids
}

// AwaitQuiet returns when no other client has an image open, or when it no longer gains snapshots.
func AwaitQuiet(ctx context.Context, poll func() (SnapshotPoll, error)) error {
	var previous []uint64
	changedAt := time.Now()
	lastAddition := 0
	for number := range quietPolls {
		now, err := poll()
		if err != nil || !now.Shared {
			return err
		}

		isNew := func(id uint64) bool { return !slices.Contains(previous, id) }
		if slices.ContainsFunc(now.Snapshots, isNew) {
			lastAddition = number
		}
		if !slices.Equal(now.Snapshots, previous) {
			previous = now.Snapshots
			changedAt = time.Now()
		}

		if time.Since(changedAt) >= quietTime {
			return nil
		}
		if err := sleep.For(ctx, quietPoll); err != nil {
			return err
		}
	}

	if lastAddition < quietPolls/2 {
		return nil // the mirror daemon is working off a backlog, and removes what it has copied
	}
	return ErrNeverQuiet
}
