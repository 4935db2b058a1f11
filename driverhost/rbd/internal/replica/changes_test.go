package replica_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// objectMaps has one letter for each object: '.' is absent, 'x' changed, 'p' pending and 'c' clean.
type objectMaps map[uint64]string

func (all objectMaps) load(snapshot uint64) (cls.ObjectMap, error) {
	letters, ok := all[snapshot]
	if !ok {
		return cls.ObjectMap{}, nil
	}
	var states []cls.ObjectState
	for _, letter := range letters {
		states = append(states, cls.ObjectState(strings.IndexRune(".xpc", letter)))
	}
	return cls.NewObjectMap(states...), nil
}

func findChanges(t *testing.T, snapshots []cls.Snapshot, load replica.MapLoader) (replica.Changes, error) {
	t.Helper()
	plan, err := replica.PlanRollback(snapshots)
	if err != nil {
		t.Fatal(err)
	}
	return replica.RollbackChanges(plan, snapshots, load)
}

func TestG17_RollbackVisitsEveryObjectThatMayHaveChanged(t *testing.T) {
	type snapshots = []cls.Snapshot
	const head = cls.Head
	all := []uint64{0, 1, 2, 3}
	plain := snapshots{copied(1, head), copying(3, head)}
	withUser := snapshots{copied(2, head), {ID: 3}, copying(4, head, 3)}
	afterUser := snapshots{{ID: 1}, copied(2, head, 1), {ID: 3}, copying(4, head, 1, 3)}
	cephsOrphan := cls.Snapshot{ID: 9, Namespace: cls.NamespaceMirror, NonPrimary: true, Complete: true, SourceID: head}
	driversOrphan := cephsOrphan
	driversOrphan.Name = ".mirror.non_primary.lockstep.9"

	for name, tc := range map[string]struct {
		has  snapshots
		maps objectMaps
		want []uint64
	}{
		"nothing written yet":            {plain, objectMaps{3: "xxc.", head: "ccc."}, nil},
		"overwritten and new":            {plain, objectMaps{3: "xxc.", head: "cxcx"}, []uint64{1, 3}},
		"removed and being removed":      {plain, objectMaps{3: "xxc.", head: ".cp."}, []uint64{0, 2}},
		"grown":                          {plain, objectMaps{3: "xx", head: "cc.x"}, []uint64{3}},
		"written to a user snapshot":     {withUser, objectMaps{2: "xxx.", 3: "x..x", 4: "ccc.", head: "ccc."}, []uint64{0, 3}},
		"written by the complete copy":   {withUser, objectMaps{2: "xxx.", 3: "....", 4: "cxc.", head: "ccc."}, []uint64{1}},
		"removed by the complete copy":   {afterUser, objectMaps{1: "...x", 2: "cc..", 3: "....", 4: "cc..", head: "cc.."}, []uint64{3}},
		"rollback that crashed":          {append(plain, driversOrphan), objectMaps{3: "xxc.", head: "cxc."}, []uint64{1}},
		"Ceph's promotion that crashed":  {append(plain, cephsOrphan), objectMaps{3: "xxc.", 9: "cxc.", head: "ccc."}, all},
		"no map of the image":            {plain, objectMaps{3: "xxc."}, all},
		"no map of the target":           {plain, objectMaps{head: "xxxx"}, all},
		"no map of a user snapshot":      {withUser, objectMaps{2: "xxx.", 4: "ccc.", head: "ccc."}, all},
		"earlier user snapshot is gone":  {afterUser[1:], objectMaps{2: "cc..", 3: "....", 4: "cc..", head: "cc.."}, all},
		"user snapshot of a smaller one": {withUser, objectMaps{2: "xxx.", 3: "..", 4: "ccc.", head: "ccc."}, all},
	} {
		changes, err := findChanges(t, tc.has, tc.maps.load)
		got := slices.DeleteFunc(slices.Clone(all), func(object uint64) bool { return !changes.Include(object) })
		if err != nil || !slices.Equal(got, tc.want) {
			t.Errorf("%s: got the objects %v, %v; want %v", name, got, err, tc.want)
		}
	}
}

func TestAnUnreadableObjectMapStopsTheRollback(t *testing.T) {
	timeout := errors.New("timeout")
	has := []cls.Snapshot{copied(1, cls.Head), copying(3, cls.Head)}
	_, err := findChanges(t, has, func(uint64) (cls.ObjectMap, error) { return cls.ObjectMap{}, timeout })
	if !errors.Is(err, timeout) {
		t.Errorf("got %v, want %v", err, timeout)
	}
}

func TestG17_OnlyAUserSnapshotPutsDataIntoTheSnapshotOfAFirstCopy(t *testing.T) {
	maps := objectMaps{1: "x.", 2: "..", 3: "x.", 4: "xx", cls.Head: "cc"}
	for want, first := range map[bool]cls.Snapshot{true: copied(2, cls.Head), false: copied(2, cls.Head, 1)} {
		changes, err := findChanges(t, []cls.Snapshot{first, {ID: 3}, copying(4, cls.Head, 3)}, maps.load)
		if got := changes.EmptiesImage(); err != nil || got != want {
			t.Errorf("with the destinations %v: got %t, %v; want %t", first.Destinations, got, err, want)
		}
	}
}

func TestARollbackDoesNotEmptyAVolumeThatNobodyHasWrittenTo(t *testing.T) {
	maps := objectMaps{2: "..", 3: "..", 4: "..", cls.Head: ".."}
	changes, err := findChanges(t, []cls.Snapshot{copied(2, cls.Head), {ID: 3}, copying(4, cls.Head, 3)}, maps.load)
	if err != nil || !changes.Known() || changes.EmptiesImage() {
		t.Errorf("got %+v, %v; want known changes that empty nothing", changes, err)
	}
}

func TestG17_AnEarlierSnapshotProvesThatAnEmptyStateIsReal(t *testing.T) {
	interrupted := []cls.Snapshot{copied(2, cls.Head), {ID: 3}, copying(4, cls.Head, 3)}
	for name, earlier := range map[string][]cls.Snapshot{"none": nil, "a point": {{ID: 1}}, "a copy": {copied(1, cls.Head)}} {
		plan, err := replica.PlanRollback(slices.Concat(earlier, interrupted))
		if err != nil || plan.To != 2 || plan.BeforeFirstCopy != (earlier == nil) {
			t.Errorf("%s: got %+v, %v", name, plan, err)
		}
	}
}
