package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// listDrills answers GET /v1/drills. Its marker is a position, so it stays valid after its drill is removed.
func listDrills(x *web.Exchange) error {
	limit, badLimit := x.Number("limit", web.MaxLimit)
	since, badSince := instantOf(x, "since")
	before, badBefore := instantOf(x, "before")
	reports, badReports := x.Flag("reports")
	if err := cmp.Or(badLimit, badSince, badBefore, badReports); err != nil {
		return err
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	q := client.DrillQuery{Cluster: x.Query.Get("cluster"), Since: since, Before: before, Reports: reports}
	page, err := drillPage(drillAudience{state: x.State, sees: x.Sees}, q, x.Query.Get("marker"), min(limit, web.MaxLimit))
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, page)
}

func drillPage(audience drillAudience, q client.DrillQuery, marker string, limit int) (page client.DrillPage, err error) {
	page.Drills = []client.Run{}
	last := ""
	for r := range audience.state.DrillsOnRecord(marker) {
		if !q.Selects(r.Cluster, r.RequestedAt.Time()) {
			continue
		}
		if len(page.Drills) == limit {
			page.Next = last
			break
		}

		var v client.Run
		if !q.Reports {
			v = runView(audience.state, &r)
		} else if v, err = wholeRun(audience.state, r.Abridged()); err != nil {
			return page, err
		}
		audience.restrict(&v)
		page.Drills, last = append(page.Drills, v), r.Position()
	}
	return page, nil
}

// instantOf returns a parameter of the query, or zero without it.
func instantOf(x *web.Exchange, name string) (time.Time, error) {
	text := x.Query.Get(name)
	at, err := time.Parse(time.RFC3339, text)
	if err != nil && text != "" {
		return at, web.FieldFault(name, text, fmt.Sprintf("%s %q must be a time such as 2026-01-31T00:00:00Z", name, web.Cut(text)))
	}
	return at, nil
}
