package backup_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestARestoreNeedsAnIdleVolumeThatIsLargeEnough(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	own, small := obj{"volume_id": c.volume}, obj{"volume_id": c.newVolume(c.alice, 1)}
	apitest.WantAnswers(t, []apitest.Answered{
		{"too small", c.restore(c.alice, small), 400, "volume size 1 is too small to restore backup of size 2"},
		{"a new one too small", c.fromBackup(c.alice, obj{"size": 1}), 400, "cannot be smaller"},
		{"two sources", c.fromBackup(c.alice, obj{"source_volid": c.volume}), 400, "only one of"},
		{"its own", c.restore(c.alice, own), 202, c.volume},
		{"the backup", c.alice.Do(get, c.path, nil), 200, `"status":"restoring"`},
		{"again", c.restore(c.alice, own), 400, "Volume to be restored to must be available"},
		{"a new one meanwhile", c.fromBackup(c.alice, obj{}), 202, `"size":2`},
		{"with a name", c.restore(c.alice, obj{"name": "copy"}), 202, `"volume_name":"copy"`},
		{"reset", c.reset(c.path, "error"), 202, ""},
		{"a failed backup", c.restore(c.alice, small), 400, "Backup status must be available"},
		{"into a new one", c.restore(c.alice, obj{}), 400, "Backup status must be available"},
	})
}

func TestANewVolumeGoesToAClusterWithTheStore(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.n.Report(t, apitest.ClusterAA, fsm.Abilities{Blocks: true})
	once := c.alice.With("Idempotency-Key", "k")
	id := fmt.Sprint(c.restore(once, obj{}).At(t, "restore", "volume_id"))
	c.n.Work(t)
	if v, _ := c.n.Known().Volume(id); v.Host != "solo@bb" || v.Status != fsm.StatusRestoringBackup || v.Name != fsm.RestoredNamePrefix+c.backup {
		t.Errorf("got %+v", v)
	}
	c.n.Report(t, "solo@bb", fsm.Abilities{Blocks: true})
	apitest.WantAnswers(t, []apitest.Answered{
		{"a repeat", c.restore(once, obj{}), 202, id},
		{"without a store", c.restore(c.alice, obj{}), 400, "cannot restore the backup"},
	})
}
