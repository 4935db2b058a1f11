package message_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAnOwnerHearsOfAChangedSnapshotAfterTheFailover(t *testing.T) {
	t.Parallel()
	const snapshot = "4eced89d-35d6-4e54-8510-6556139e31bb"
	n := apitest.NewNode(t)
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format}, volumeOf("v", apitest.Project))
	n.Locate(t)
	n.Do(t, fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: snapshot, VolumeID: "v", ProjectID: apitest.Project}})
	n.Locate(t)
	n.Do(t, fsm.ReportChangedSnapshots{Host: "vol1@aa", Epoch: 1, Site: "site-b", Snapshots: []string{snapshot}})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	wantTexts(t, c, "", nil)

	switchTo(t, n, "site-b", fsm.Planned)
	wantTexts(t, c, "", map[string]string{snapshot: "data changed in a failover"})
	for path, want := range map[string]string{"/v1/failovers": `"changed_snapshots":["` + snapshot + `"]`, "/v1/protection": "a failover has changed the data"} {
		if got := c.Do(http.MethodGet, path, nil); !strings.Contains(string(got.Body), want) {
			t.Errorf("%s lacks %q: %s", path, want, got.Body)
		}
	}
}
