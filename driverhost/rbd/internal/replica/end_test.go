package replica_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

func TestAReplicaPrecedesOneWithALaterCopy(t *testing.T) {
	copyAt := func(id uint64, second int64) cls.Snapshot {
		return cls.Snapshot{ID: id, Namespace: cls.NamespaceMirror, NonPrimary: true, Complete: true, Created: time.Unix(second, 0)}
	}
	demotion := copyAt(12, 100)
	demotion.Demoted = true
	cephsOrphan := copyAt(13, 200)
	cephsOrphan.SourceID = cls.Head
	driversOrphan := cephsOrphan
	driversOrphan.Name = ".mirror.non_primary.lockstep.13"
	other := replica.EndOfCopies([]cls.Snapshot{copyAt(11, 160)})

	for name, test := range map[string]struct {
		snapshots []cls.Snapshot
		want      bool
	}{
		"same round":    {[]cls.Snapshot{copyAt(11, 100), copyAt(12, 157), cephsOrphan}, false},
		"earlier round": {[]cls.Snapshot{copyAt(11, 100), cephsOrphan}, true},
		"rolled back":   {[]cls.Snapshot{copyAt(11, 100), copyAt(12, 160), driversOrphan}, true},
		"all writes":    {[]cls.Snapshot{demotion}, false},
	} {
		end := replica.EndOfCopies(test.snapshots)
		if got := end.Precedes([]replica.End{end, other}); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
