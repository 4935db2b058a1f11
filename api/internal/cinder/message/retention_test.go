package message_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestOwnersLearnThatADeletedVolumeIsRetained(t *testing.T) {
	t.Parallel()
	const retained, recovered = "is retained until 2", "recovery point"
	n := apitest.NewNode(t)
	n.Upgraded(t)
	live, dismissed, restored, purged := uuidOf(1), uuidOf(2), uuidOf(3), uuidOf(4)
	n.Do(t, fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetainAll}},
		volumeOf(live, "ours"), volumeOf(dismissed, "ours"), volumeOf(restored, "ours"), volumeOf(purged, "ours"))
	n.Work(t)
	switchTo(t, n, "site-b", fsm.Forced)
	n.Do(t, fsm.DeleteVolume{ID: dismissed}, fsm.DeleteVolume{ID: restored}, fsm.DeleteVolume{ID: purged})
	c := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin))
	alice := c.With("X-Auth-Token", "alice:ours")
	bob := c.With("X-Auth-Token", "bob:theirs")

	ids := wantTexts(t, alice, "", map[string]string{live: recovered, dismissed: retained, restored: retained, purged: retained})
	path := "/v3/messages/" + ids[dismissed]
	wantTexts(t, bob, "", nil)
	apitest.WantStatus(t, bob.Do(http.MethodGet, path, nil), http.StatusNotFound)

	apitest.WantStatus(t, alice.Do(http.MethodDelete, path, nil), http.StatusNoContent)
	n.Do(t, fsm.UndeleteVolume{ID: restored}, fsm.PurgeVolume{ID: purged})
	wantTexts(t, alice, "", map[string]string{live: recovered, restored: recovered})
}
