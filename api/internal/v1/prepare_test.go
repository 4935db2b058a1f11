package v1_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestPlannedFailoverIsPreparedBeforeTheGatesClose(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		query, mode string
		enable      bool // it opens a run
		unreached   error
		status      int
		prepared    bool
	}{
		"planned":   {mode: "planned", status: http.StatusAccepted, prepared: true},
		"in a run":  {mode: "planned", enable: true, status: http.StatusAccepted, prepared: true},
		"forced":    {mode: "forced", status: http.StatusAccepted},
		"a dry run": {query: "?dry_run=true", mode: "planned", status: http.StatusOK},
		"vetoed":    {mode: "planned", unreached: errors.New("no route"), status: http.StatusConflict},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			if tc.enable {
				n.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
			}
			before, id := n.State.Index(), ""
			c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
				cfg.Reaches = func(context.Context, string, string, string) error { return tc.unreached }
				cfg.Prepare = func(ctx context.Context, cmd fsm.RequestFailover, from string) {
					end, _ := ctx.Deadline()
					if id = cmd.ID; n.Known().Index() != before || from != "default" || cmd.Target != "site-b" || time.Until(end) > 3*time.Second {
						t.Errorf("prepared %+v from %s at index %d, until %v", cmd, from, n.Known().Index(), end)
					}
				}
			}))
			body := obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": tc.mode, "enable": tc.enable, "allow_working_site": true}
			got := c.Do(http.MethodPost, "/v1/failovers"+tc.query, body)
			if got.Status != tc.status || (id != "") != tc.prepared {
				t.Fatalf("got %d %s, and prepared %q", got.Status, got.Body, id)
			}
			if same := id == got.Header.Get("X-Lockstep-Failover-Id"); tc.prepared && same == tc.enable {
				t.Errorf("the preparation has the id of the failover: got %t", same)
			}
		})
	}
}
