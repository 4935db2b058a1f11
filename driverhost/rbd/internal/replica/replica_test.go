package replica_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// copying returns the mirror snapshot of a running copy, with the destination of its own data, and
// the user snapshots that the replica has received so far.
func copying(id, destination uint64, users ...uint64) cls.Snapshot {
	const sourceOffset = 100
	s := cls.Snapshot{ID: id, Namespace: cls.NamespaceMirror, NonPrimary: true, SourceID: sourceOffset + id}
	s.Destinations = map[uint64]uint64{s.SourceID: destination}
	for _, user := range users {
		s.Destinations[sourceOffset+user] = user
	}
	return s
}

func copied(id, destination uint64, users ...uint64) cls.Snapshot {
	s := copying(id, destination, users...)
	s.Complete = true
	return s
}

func TestG17_RollbackLeadsToTheNewestCompleteState(t *testing.T) {
	type snapshots = []cls.Snapshot
	const head = cls.Head
	user := cls.Snapshot{ID: 2, Name: "user"}
	demotion := cls.Snapshot{ID: 1, Namespace: cls.NamespaceMirror, Complete: true}
	orphan := cls.Snapshot{ID: 9, Namespace: cls.NamespaceMirror, NonPrimary: true, Complete: true, SourceID: head}
	for name, tc := range map[string]struct {
		has     snapshots
		to      uint64
		older   bool
		partial []string
	}{
		"no copy under way":                      {has: snapshots{copied(1, head)}, to: head},
		"interrupted copy":                       {has: snapshots{copied(1, head), copying(3, head)}, to: 3},
		"promotion that crashed":                 {has: snapshots{copied(1, head), copying(3, head), orphan}, to: 3},
		"finished rollback":                      {has: snapshots{copied(1, head), copied(3, head), orphan}, to: head},
		"user snapshot of an earlier copy":       {has: snapshots{user, copied(3, head, 2), copying(4, head, 2)}, to: 4},
		"user snapshot in the copy":              {has: snapshots{copied(1, head), user, copying(3, head, 2)}, to: 1, older: true, partial: []string{"user"}},
		"crash after removing the user snapshot": {has: snapshots{copied(1, head), copying(3, head, 2), orphan}, to: 1, older: true},
		"user snapshot before its copy":          {has: snapshots{copied(1, head), user}, to: head, partial: []string{"user"}},
		"first copy after a switchover":          {has: snapshots{demotion, user, copying(3, head, 2)}, to: 1, partial: []string{"user"}},
		"daemon that copies into its snapshots":  {has: snapshots{copied(1, 1), copying(3, 3)}, to: 1},
		"first copy of such a daemon":            {has: snapshots{copied(1, head), copying(3, 3)}, to: 1, older: true},
	} {
		got, err := replica.PlanRollback(tc.has)
		if err != nil || got.To != tc.to || got.Older != tc.older || !slices.Equal(got.Partial, tc.partial) {
			t.Errorf("%s: got %+v, %v; want snapshot %d, older %t, partial %q", name, got, err, tc.to, tc.older, tc.partial)
		}
	}
	if _, err := replica.PlanRollback(snapshots{copying(1, head)}); !errors.Is(err, replica.ErrIncomplete) {
		t.Errorf("first copy: got %v, want %v", err, replica.ErrIncomplete)
	}
}

// The volume gets one entry a second, so the replica's position is its real recovery point.
func TestRecoveryPointIsTrueUnderContinuousWrites(t *testing.T) {
	const every = 10
	at := func(second int64) cls.Position {
		return cls.Position{Tag: uint64(second / 500), Entries: uint64(second%500 + 1)}
	}
	random := rand.New(rand.NewPCG(1, 1))
	var history replica.JournalHistory
	var reported, arrived int64
	for now := int64(every); now < 20_000; now += every {
		linkIsDown := now > 1000 && now < 9000 // longer than the history has samples for
		if !linkIsDown {
			arrived = min(arrived+random.Int64N(6*every), now-1)
		}
		if point := history.Add(time.Unix(now, 0), at(now), at(arrived)); !point.IsZero() {
			reported = point.Unix()
		}
		if reported > arrived {
			t.Fatalf("at %d s: the reported recovery point %d is after the real one, %d", now, reported, arrived)
		}
		if now-arrived < 100 && arrived-reported > every {
			t.Fatalf("at %d s: the reported recovery point %d is far behind the real one, %d", now, reported, arrived)
		}
		if history.Idle() {
			t.Fatalf("at %d s: the volume counts as idle", now)
		}
	}
}

func TestNewJournalStartsANewHistory(t *testing.T) {
	var history replica.JournalHistory
	history.Add(time.Unix(1, 0), cls.Position{Tag: 7}, cls.Position{Tag: 6})
	if got := history.Add(time.Unix(2, 0), cls.Position{Tag: 1}, cls.Position{Tag: 1}); got.Unix() != 2 {
		t.Errorf("got the recovery point %d, want 2", got.Unix())
	}
}

func TestSnapshotsComeTwicePerRPOTarget(t *testing.T) {
	for target, want := range map[time.Duration]string{30 * time.Second: "1m", 5 * time.Minute: "2m", 4 * time.Hour: "2h", 48 * time.Hour: "1d"} {
		interval, ok := replica.ParseInterval(want)
		if got := replica.SnapshotInterval(target); !ok || got != interval {
			t.Errorf("target %v: got %v, want %s", target, got, want)
		}
	}
	for _, text := range []string{"", "m", "0m", "5", "5s", "-1m"} {
		if _, ok := replica.ParseInterval(text); ok {
			t.Errorf("%q counts as an interval", text)
		}
	}
}

func TestPeerHasLostItsClusterIfMostImagesAreStuck(t *testing.T) {
	stuck := cls.MirroredImage{Remote: cls.Status{Up: true, State: cls.StateStarting}}
	checked := cls.MirroredImage{Remote: cls.Status{Up: true, State: cls.StateStopped}}
	leftOver := cls.MirroredImage{Remote: cls.Status{State: cls.StateStarting}}
	for name, tc := range map[string]struct {
		images []cls.MirroredImage
		want   bool
	}{
		"no images":              {nil, false},
		"one image in its cycle": {[]cls.MirroredImage{checked, stuck, checked}, false},
		"reports of a dead one":  {[]cls.MirroredImage{leftOver}, false},
		"most are stuck":         {[]cls.MirroredImage{stuck, checked, stuck}, true},
	} {
		if got := replica.PeerLostItsCluster(tc.images); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestPeriodicCheckOfAPrimaryImageIsNoChange(t *testing.T) {
	report := func(local cls.State) cls.MirroredImage {
		return cls.MirroredImage{Local: cls.Status{State: local}, Remote: cls.Status{State: cls.StateReplaying}}
	}
	primary := replica.DaemonStates{}.Update(report(cls.StateStopped))
	for state, changes := range map[cls.State]bool{cls.StateStarting: false, cls.StateStopping: false, cls.StateUnknown: true, cls.StateReplaying: true} {
		if got := primary.Update(report(state)) != primary; got != changes {
			t.Errorf("state %d is a change: got %t", state, got)
		}
	}
}

// peerPool is the list of mirrored images at the target, in the order of their ids.
type peerPool []cls.MirroredImage

func (p *peerPool) add(count int, remote cls.Status) {
	for range count {
		*p = append(*p, cls.MirroredImage{ID: fmt.Sprintf("%06x", len(*p)), Remote: remote})
	}
}

func (p peerPool) sample(after string) []cls.MirroredImage {
	first := slices.IndexFunc(p, func(image cls.MirroredImage) bool { return image.ID > after })
	if first < 0 {
		return nil
	}
	return p[first:min(first+replica.SampleSize, len(p))]
}

// probe reads as many samples as one pass through the pool has, and returns where the next one begins.
func (p peerPool) probe(after string) string {
	for range len(p)/replica.SampleSize + 1 {
		after = replica.NextSampleAfter(after, p.sample(after))
	}
	return after
}

func TestSampleFindsThePeersPrimariesAnywhereInThePool(t *testing.T) {
	for name, other := range map[string]cls.Status{
		"mirrored in the other direction": {Up: true, State: cls.StateReplaying},
		"broken":                          {Up: true, State: cls.StateError},
		"never reported":                  {},
		"reported by a former daemon":     {State: cls.StateStopped},
	} {
		for _, before := range []int{0, replica.SampleSize - 1, replica.SampleSize, 2000} {
			var pool peerPool
			pool.add(before, other)
			pool.add(1, cls.Status{Up: true, State: cls.StateStopped})
			pool.add(40, other)
			after := pool.probe("")

			pool[before].Remote.State = cls.StateStarting
			for range 3 {
				if !replica.PeerLostItsCluster(pool.sample(after)) {
					t.Errorf("after %d images that are %s: the loss is not seen", before, name)
				}
				after = replica.NextSampleAfter(after, pool.sample(after))
			}
		}
	}
}

func TestSampleReturnsToTheFirstImageWhenItsPrimariesAreGone(t *testing.T) {
	for _, size := range []int{2 * replica.SampleSize, 2*replica.SampleSize + 1} {
		var pool peerPool
		pool.add(size, cls.Status{Up: true, State: cls.StateReplaying})
		pool.add(1, cls.Status{Up: true, State: cls.StateStopped})
		after := pool.probe("")

		pool = pool[:size]
		pool[0].Remote.State = cls.StateStarting
		if after = pool.probe(after); after != "" {
			t.Errorf("%d images: the sample begins after %q", size, after)
		}
	}
}
