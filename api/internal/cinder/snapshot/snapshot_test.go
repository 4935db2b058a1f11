package snapshot_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

type obj = map[string]any

func TestSnapshots(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	volume := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	created := c.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": volume, "name": "s"}})
	apitest.WantStatus(t, created, http.StatusAccepted)
	path := fmt.Sprint("/v3/snapshots/", created.At(t, "snapshot", "id"))
	if got := c.Do(http.MethodDelete, path, nil); got.Status != http.StatusBadRequest || !strings.Contains(got.Message(t), "Invalid snapshot:") {
		t.Errorf("delete while creating: got %d %s", got.Status, got.Body)
	}
	n.Work(t)
	if got := c.Do(http.MethodGet, path, nil); got.At(t, "snapshot", "status") != "available" {
		t.Errorf("got %s", got.Body)
	}
	if got := c.Do(http.MethodGet, "/v3/snapshots/detail?volume_id="+volume, nil); got.At(t, "snapshots", 0, "name") != "s" {
		t.Errorf("got %s", got.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodDelete, path, nil), http.StatusAccepted)
	n.Work(t)
	apitest.WantStatus(t, c.Do(http.MethodGet, path, nil), http.StatusNotFound)
}
