package v1

import (
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// showLag answers GET /v1/clusters/{name}/lag.
func (h *Handlers) showLag(x *web.Exchange) (any, error) {
	if err := knownCluster(x, x.Param("name")); err != nil {
		return nil, err
	}
	cl, _ := x.State.Cluster(x.Param("name"))
	history := client.LagHistory{Until: time.Now().UTC().Truncate(time.Minute), MaxLoss: explain.Span(cl.Promise.MaxLoss), Sites: []client.SiteLag{}}
	lags := h.Lags(cl.Name, history.Until)
	for _, id := range x.State.BackendIDs(cl.Name) {
		if id == cl.ActiveBackendID && len(lags[id]) == 0 {
			continue
		}
		site := client.SiteLag{BackendID: id, Seconds: make([]*float64, len(lags[id]))}
		for i, lag := range lags[id] {
			if lag >= 0 {
				site.Seconds[i] = new(float64(lag.Milliseconds()) / 1000)
			}
		}
		history.Sites = append(history.Sites, site)
	}
	return history, nil
}
