package ui

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// departed is a cluster that works at a site, or has just left it.
type departed struct {
	Say  advice.Sentence
	Link string // the page with the details
}

func (l *look) knownSite(site string) error {
	if sites := departure.Sites(l.clusters); !departure.HasSite(l.clusters, site) {
		return web.NewFault(http.StatusNotFound, "There is no site %s. The sites are: %s.", web.Cut(site), strings.Join(sites, ", "))
	}
	return nil
}

// clustersAt returns the clusters that work at a site, as a whole or with a group.
func (l *look) clustersAt(site string) []client.Cluster {
	return slices.DeleteFunc(slices.Clone(l.clusters), func(cl client.Cluster) bool { return !advice.WorksAt(cl, site) })
}

// lastFailovers returns the newest failover of each cluster, except those to the site in use.
func (l *look) lastFailovers(ctx context.Context) (map[string]client.Failover, error) {
	last := map[string]client.Failover{}
	lacks := func(cl client.Cluster) bool { return cl.LastFailover != "" && last[cl.Name].ID == "" }
	for f, err := range l.api.Failovers(ctx, "") {
		if err != nil || !slices.ContainsFunc(l.clusters, lacks) {
			return last, faultOf(err)
		}
		if name := f.Cluster + f.Host; last[name].ID == "" && !advice.Unneeded(f) {
			last[name] = f
		}
	}
	return last, nil
}

// departureOf says how far a cluster has left a site. It is zero for one that has nothing to do with the site.
func departureOf(cl client.Cluster, site string, last client.Failover) departed {
	site = cl.SiteID(site)
	here, r := advice.WorksAt(cl, site), cl.Run
	switch running := last.From == site && !last.Finished(); {
	case !here && last.From != site:
		return departed{}
	case !running && r != nil && (!r.Finished() || !r.RequestedAt.Before(last.RequestedAt) && advice.Run(*r).Level != advice.Good):
		return departed{Say: advice.Run(*r), Link: runPath(r.ID)}
	case last.From == site && (!here || last.Phase != client.PhaseDone):
		return departed{Say: advice.Failover(last), Link: failoverPath(last.ID)}
	}
	return departed{Say: advice.Sentence{Level: advice.Warn, Text: fmt.Sprintf("%s still uses %s.", cl.Name, cl.SiteName(site))}, Link: clusterPath(cl.Name)}
}

// showSite follows the failover of a site. It needs only the state, so every node can show it.
func showSite(x *web.Exchange, l *look) (sheet, error) {
	site := x.Param("site")
	if err := l.knownSite(site); err != nil {
		return sheet{}, err
	}
	last, err := l.lastFailovers(x.Context())
	if err != nil {
		return sheet{}, err
	}

	var rows []departed
	for _, cl := range l.clusters {
		if d := departureOf(cl, site, last[cl.Name]); d.Link != "" {
			rows = append(rows, d)
		}
	}
	slices.SortStableFunc(rows, func(a, b departed) int { return advice.CompareUrgency(a.Say.Level, b.Say.Level) })

	staying := len(l.clustersAt(site))
	naming := advice.CommonNaming(l.clusters)
	s := sheet{Title: capital(naming.SitePhrase(site)), Here: root + "/failovers", Say: departures(naming.SiteName(site), rows, staying), Next: l.next(l.clusters...), Body: rows}
	if staying > 0 && s.Say.Level != advice.Busy {
		s.offer(l.leaveButton(site))
	}
	s.Say = l.headline(s.Say)
	return s, nil
}

// departures sums up the rows of a site. The most urgent one must be the first.
func departures(site string, rows []departed, staying int) advice.Sentence {
	if len(rows) == 0 {
		return advice.Sentence{Level: advice.Good, Text: fmt.Sprintf("No cluster is active at %s.", site)}
	}
	left, worst := len(rows)-staying, rows[0].Say
	s := advice.Sentence{Level: worst.Level, Text: fmt.Sprintf("%d of %s %s left %s.", left, explain.Count(len(rows), "cluster"), verb(cmp.Or(left, len(rows)), "has", "have"), site)}
	if worst.Level != advice.Good {
		s.More = worst.Text
	}
	return s
}
