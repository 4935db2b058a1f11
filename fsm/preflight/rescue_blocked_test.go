package preflight_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestABlockedVolumeFallsBackOnABackupFromAfterItsRestore(t *testing.T) {
	t.Parallel()
	for laterSite, want := range map[string]string{"site-b": "later", "default": "restored"} {
		s := newScene(t)
		s.do(fsm.FinalizeFormat{Format: fsm.Format})
		s.create(fsm.Volume{ID: "logs", Replicated: true})
		s.backUp("restored", "p", "site-b")
		s.backUp("overwritten", "p", "site-b")
		s.done(fsm.RestoreVolume{ID: "logs", BackupID: "restored"})
		s.backUp("later", "p", laterSite)

		s.loseSiteWithLag()
		f, _ := preflight.RescueStranded.FallbackOf(s.state, cluster, "logs")
		if got := f.Backup.ID; got != want {
			t.Errorf("with a later backup at %s: got %q, want %q", laterSite, got, want)
		}
	}
}
