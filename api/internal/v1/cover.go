package v1

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// showProtection answers GET /v1/protection.
func (h *Handlers) showProtection(x *web.Exchange) (any, error) {
	text := cmp.Or(x.Query.Get("nova_wait"), novaPatience.String())
	wait, err := time.ParseDuration(text)
	if err != nil || wait <= 0 || wait > client.ServerListTime {
		return nil, web.FieldFault("nova_wait", text, fmt.Sprintf("nova_wait %q must be a duration above 0 and up to %s, such as 30s", web.Cut(text), client.ServerListTime))
	}
	var c *cover.Census
	err = x.Within(h.Timeout, func() (err error) {
		c, err = h.census(x)
		return err
	})
	if err != nil {
		return nil, err
	}
	if wait <= novaPatience && c.KnowsServers(h.cloud()) {
		wait = min(wait, h.patienceBeforeKnown())
	}
	ctx, cancel := context.WithTimeout(x.Context(), wait)
	defer cancel()
	return c.Take(ctx, h.cloud()), nil
}

// listProtection answers GET /v1/protection/volumes.
func (h *Handlers) listProtection(x *web.Exchange) (any, error) {
	text := cmp.Or(x.Query.Get("marker"), "0")
	marker, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return nil, web.FieldFault("marker", text, fmt.Sprintf("marker %q must be the next_volumes of the previous page", web.Cut(text)))
	}
	if x.Allowed("lockstep:clusters:get") != nil {
		return h.listOwnProtection(x, marker)
	}
	c, err := h.census(x)
	if err != nil {
		return nil, err
	}
	return c.Volumes(marker), nil
}

// listOwnProtection serves a caller who may not see the clusters. It leaves out their names, and the
// details of causes, which may quote a driver.
func (h *Handlers) listOwnProtection(x *web.Exchange, marker uint64) (any, error) {
	if cluster := x.Query.Get("cluster"); cluster != "" {
		return nil, web.FieldFault("cluster", cluster, "cluster is a filter for operators: omit it")
	}

	// Run one such query at a time, because each can look at all volumes.
	select {
	case h.ownersTurn <- struct{}{}:
		defer func() { <-h.ownersTurn }()
	case <-x.Context().Done():
		return nil, fmt.Errorf("wait for other protection queries: %w", x.Context().Err())
	}

	c, err := h.census(x)
	if err != nil {
		return nil, err
	}
	page := c.Volumes(marker)
	for i := range page.Volumes {
		v := &page.Volumes[i]
		v.Cluster = ""
		v.Cause.Cluster = ""
		v.Cause.Detail = ""
		cover.HideDeployment(v.ID, v.Conditions)
	}
	return page, nil
}

// census parses the query, and gathers the evidence about the clusters that it selects. The allowed sort orders
// default to those of volumes.
func (h *Handlers) census(x *web.Exchange, orders ...string) (*cover.Census, error) {
	all, badFlag := x.Flag("all")
	limit, badLimit := x.Number("limit", 0)
	if err := cmp.Or(badFlag, badLimit); err != nil {
		return nil, err
	}

	if len(orders) == 0 {
		orders = cover.Orders()
	}
	order := x.Query.Get("sort")
	if order != "" && !slices.Contains(orders, strings.TrimPrefix(order, "-")) {
		message := fmt.Sprintf("sort %q must be one of %s; a leading - reverses the order", web.Cut(order), strings.Join(orders, ", "))
		return nil, web.FieldFault("sort", order, message, orders...)
	}

	t, err := h.fresh(x)
	if err != nil {
		return nil, err
	}

	q := client.ProtectionQuery{
		Cluster: x.Query.Get("cluster"), Project: x.Query.Get("project_id"), Cause: x.Query.Get("cause"), Search: x.Query.Get("search"),
		All: all, Limit: limit, Marker: x.Query.Get("marker"), Volume: x.Query.Get("volume_id"), Sort: order,
	}
	c, private := &cover.Census{State: t.State, Covers: map[string]*preflight.Cover{}, Query: q, Sees: x.Sees, Led: t.live != nil}, x.Private()

	for cl := range t.Clusters() {
		if q.Cluster == "" || q.Cluster == cl.Name {
			c.Covers[cl.Name] = preflight.NewCover(t.State, private, &cl, x.Evidence(cl.Name, t.live))
		}
	}
	if q.Cluster != "" && len(c.Covers) == 0 {
		return nil, noCluster(t.State, "cluster", web.Cut(q.Cluster))
	}
	return c, nil
}
