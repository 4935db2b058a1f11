package v1_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type presumed struct{}

// deposed is a node that commits a presumed change, but cannot tell that it has.
type deposed struct{ *apitest.Node }

func (n deposed) Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error) {
	index, err := n.Node.Propose(ctx, request, cmd)
	if ctx.Value(presumed{}) != nil {
		return 0, fsm.ErrNotLeader
	}
	return index, err
}

// A leader between far sites proves its state only if a forced failover does not simply commit.
func TestAForcedFailoverPresumesTheLeadersState(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		body            obj
		deposed         bool
		status          int
		proofs, commits int
	}{
		"forced":          {obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}, false, http.StatusAccepted, 0, 1},
		"planned":         {obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "planned"}, false, http.StatusAccepted, 1, 1},
		"refused":         {obj{"cluster": "nope@aa", "backend_id": "site-b"}, false, http.StatusNotFound, 1, 0},
		"unknown outcome": {obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}, true, http.StatusAccepted, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			before := n.Count()
			c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
				cfg.Presume = func(ctx context.Context) (context.Context, bool) {
					return context.WithValue(ctx, presumed{}, true), true
				}
				if tt.deposed {
					cfg.Node = deposed{n}
				}
			}))
			apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/failovers", tt.body), tt.status)
			if proofs, commits := int(n.Linearized.Load()), n.Count()-before; proofs != tt.proofs || commits != tt.commits {
				t.Errorf("%d proofs and %d commits, want %d and %d", proofs, commits, tt.proofs, tt.commits)
			}
		})
	}
}
