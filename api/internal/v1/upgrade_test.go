package v1_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestUpgradeIsFinalizedOnceAllNodesReadIt(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Previous = true
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	got := c.Do(http.MethodGet, "/v1/upgrade", nil)
	if got.At(t, "finalized") != float64(fsm.PreviousFormat) || got.At(t, "next") != float64(fsm.Format) || got.At(t, "can_finalize") != false || got.At(t, "nodes", 1, "problem") != "install the new release" {
		t.Errorf("during the upgrade: %s", got.Body)
	}
	got = c.Do(http.MethodPost, "/v1/upgrade/finalize", obj{"format": fsm.Format})
	apitest.WantStatus(t, got, http.StatusConflict)
	if got.At(t, "value") != "vol2" {
		t.Errorf("the refusal names no node: %s", got.Body)
	}
	n.Previous = false
	if got := c.Do(http.MethodGet, "/v1/upgrade", nil); got.At(t, "can_finalize") != true || got.At(t, "automatic_in") != "1h0m0s" {
		t.Errorf("after the upgrade: %s", got.Body)
	}
	for _, body := range []obj{{}, {"format": 0}, {"format": "2"}, {"format": 256}} {
		apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/upgrade/finalize", body), http.StatusBadRequest)
	}
	got = c.Do(http.MethodPost, "/v1/upgrade/finalize", obj{"format": fsm.Format})
	apitest.WantStatus(t, got, http.StatusOK)
	if got.At(t, "finalized") != float64(fsm.Format) || got.At(t, "can_finalize") != false || got.At(t, "automatic_in") != "" {
		t.Errorf("after it was finalized: %s", got.Body)
	}
}
