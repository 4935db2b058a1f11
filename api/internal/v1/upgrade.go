package v1

import (
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Upgrade says which log format the deployment uses, and whether it can use a newer one.
type Upgrade struct {
	Finalized uint8         // the format that the deployment uses
	Next      uint8         // the newest format that a node reads
	Due       time.Duration // until the leader finalizes Next by itself; 0: it does not, or not yet
	Nodes     []client.NodeFormat
}

// showUpgrade answers GET /v1/upgrade.
func (h *Handlers) showUpgrade(x *web.Exchange) error {
	u, err := h.Node.Upgrade(x.Context())
	if err != nil {
		return err
	}
	view := client.Upgrade{
		Finalized: u.Finalized, Next: u.Next, Nodes: append([]client.NodeFormat{}, u.Nodes...),
		CanFinalize: u.Next > u.Finalized && !slices.ContainsFunc(u.Nodes, func(n client.NodeFormat) bool { return n.Problem != "" }),
	}
	if u.Due > 0 {
		view.AutomaticIn = u.Due.Round(time.Second).String()
	}
	return x.JSON(http.StatusOK, view)
}

// finalizeUpgrade answers POST /v1/upgrade/finalize.
func (h *Handlers) finalizeUpgrade(x *web.Exchange) error {
	var asked client.Finalization
	if err := x.Decode(h.schemas, "upgrade_finalize", &asked); err != nil {
		return err
	}
	if err := h.Node.FinalizeFormat(x.Context(), asked.Format); err != nil {
		return err
	}
	h.Log.Warn("log format finalized", "format", asked.Format, "user", x.User)
	return h.showUpgrade(x)
}
