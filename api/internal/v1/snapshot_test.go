package v1_test

import (
	"bytes"
	"fmt"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The snapshot holds the state of the node, and works without a leader if it may be stale.
func TestSnapshotHoldsTheState(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}})
	for _, path := range []string{"/v1/snapshot", "/v1/snapshot?consistency=stale"} {
		answer := c.Do(http.MethodGet, path, nil)
		apitest.WantStatus(t, answer, http.StatusOK)
		about, state, err := fsm.ReadBackup(bytes.NewReader(answer.Body))
		if err != nil {
			t.Fatal(err)
		}
		if state.VolumeCount() != 1 || about.Index != state.Index() || about.Deployment == "" {
			t.Errorf("%s: %+v with %d volumes", path, about, state.VolumeCount())
		}
	}
}

// A backup brings back what a user has deleted. The record of the change says who asked for
// it and why, and parts that change nothing have no record.
func TestRestoringABackup(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	var records []api.Decision
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Audit = func(d api.Decision) { records = append(records, d) } }))
	id := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}).At(t, "volume", "id")
	n.Locate(t)
	backup := c.Do(http.MethodGet, "/v1/snapshot", nil).Body
	apitest.WantStatus(t, c.Do(http.MethodDelete, fmt.Sprint("/v3/volumes/", id), nil), http.StatusAccepted)
	n.Locate(t)
	apitest.WantStatus(t, c.Do(http.MethodGet, fmt.Sprint("/v3/volumes/", id), nil), http.StatusNotFound)

	records = nil
	half := len(backup) / 2
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/restores/r1/parts", obj{"offset": 0, "part": backup[:half]}), http.StatusNoContent)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/restores/r1/parts", obj{"offset": half, "part": backup[half:]}), http.StatusNoContent)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/restores/r1/parts", obj{"offset": half, "part": "no Base64"}), http.StatusBadRequest)
	whole := obj{"confirm": apitest.Deployment, "size": len(backup), "reason": "a script deleted all"}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/restores/r1", obj{"confirm": "west", "size": len(backup)}), http.StatusBadRequest)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/restores/r1", whole), http.StatusOK)
	apitest.WantStatus(t, c.Do(http.MethodGet, fmt.Sprint("/v3/volumes/", id), nil), http.StatusOK)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/restores/r1", whole), http.StatusConflict) // its parts are gone

	if len(records) != 4 {
		t.Fatalf("%d records: %+v", len(records), records)
	}
	if last := records[2]; last.User != "admin" || last.Reason != "a script deleted all" || last.Path != "/v1/restores/r1" || last.Status != http.StatusOK {
		t.Errorf("the record is %+v", last)
	}
}
