package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAPurgeQueuesTheKeysThatNothingNeeds(t *testing.T) {
	t.Parallel()
	l := withKeys(t)
	queued := func() []fsm.PurgedKey { return slices.Collect(restored(t, l.s).PurgedKeys()) }
	l.done(encrypted("ordinary", "k0"), fsm.DeleteVolume{ID: "ordinary"})
	l.done(retainAll(), encrypted("db", "former"), backUpWithKey("k1"))
	l.done(fsm.RestoreVolume{ID: "db", BackupID: "b", KeyID: "present"})
	l.done(fsm.DeleteVolume{ID: "db"}, fsm.DeleteVolume{ID: "v"})
	equal(t, "keys before the purge", len(queued()), 0)

	// The backup still needs the key of v.
	db, _ := l.s.Volume("db")
	l.done(fsm.PurgeVolume{ID: "db"}, fsm.PurgeVolume{ID: "v"})
	equal(t, "keys of the project", fmt.Sprint(l.s.PurgedKeysOf(db.ProjectID, 9)), "[former present]")
	equal(t, "keys of another project", len(l.s.PurgedKeysOf("other", 9)), 0)

	l.do(fsm.ForgetPurgedKey{Key: queued()[0]})
	equal(t, "remaining keys", len(queued()), 1)
}
