package ui

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// card is a cluster as a page shows it.
type card struct {
	client.Cluster

	Say      advice.Sentence
	Facts    []tile
	Map      siteMap
	Away     []advice.Sentence // how the groups at other sites are protected
	Failover *story            // the unfinished one
	Charts   []lagChart        // only for a card with a picture
}

// tile is a fact, with a link to its details.
type tile struct {
	advice.Fact

	Link string
}

func (l *look) card(cl client.Cluster) card {
	c := card{Cluster: cl, Map: l.mapOf(cl)}
	state := advice.Cluster(cl)
	if f, running := l.running[cl.Name]; running {
		c.Failover = new(tell(f, l.at))
		state = c.Failover.Say
	}
	if !l.led {
		state = advice.StatementAbout(cl.Name, advice.Warn, "was active at %s", cl.SiteName(cl.ActiveBackendID))
	}
	glance := advice.GlanceAt(cl, state, l.status.Auto)
	c.Say = glance.Verdict
	for _, fact := range glance.Facts {
		c.Facts = append(c.Facts, tile{Fact: fact, Link: detailsOf(cl.Name, fact)})
	}
	for _, r := range cl.GroupReplication {
		c.Away = append(c.Away, advice.Group(r))
	}
	return c
}

// detailsOf returns the path of the page that says more about a fact.
func detailsOf(cluster string, fact advice.Fact) string {
	switch {
	case fact.Name == advice.FactVolumes:
		return linkTo("volumes", client.ProtectionQuery{Cluster: cluster, All: true})
	case fact.Name == advice.FactConditions:
		return linkTo("volumes", client.ProtectionQuery{Cluster: cluster, Cause: fact.Task.ID})
	case fact.Task.Kind == advice.TaskShowAllProtection:
		return linkTo("protection", client.ProtectionQuery{})
	case fact.Name == advice.FactInstances, fact.Name == advice.FactVerification:
		return linkTo("protection", client.ProtectionQuery{Cluster: cluster})
	case fact.Name == advice.FactPolicy:
		return root + "/auto"
	case fact.Name == advice.FactDrill && fact.ID != "":
		return drillPath(fact.ID)
	case fact.Name == advice.FactFailover && fact.ID != "":
		return failoverPath(fact.ID)
	case fact.Name == advice.FactFailover:
		return root + "/failovers"
	}
	return clusterPath(cluster)
}

// ofCluster returns the show of a [view] about the cluster in its path.
func ofCluster(show func(*web.Exchange, *look, client.Cluster) (sheet, error)) func(*web.Exchange, *look) (sheet, error) {
	return func(x *web.Exchange, l *look) (sheet, error) {
		cl, err := l.cluster(x.Param("name"))
		if err != nil {
			return sheet{}, err
		}
		return show(x, l, cl)
	}
}

func showCluster(x *web.Exchange, l *look, cl client.Cluster) (sheet, error) {
	charts, err := l.allCharts(x.Context(), cl.Name)
	if err != nil {
		return sheet{}, err
	}
	c := l.card(cl)
	c.Charts = charts

	s := sheet{Title: cl.Name, Here: root, Say: l.headline(c.Say), Next: l.next(cl), Body: c}

	if c.Failover == nil && len(c.Map.Targets) > 0 {
		s.offer(l.button("Fail over", mayFailOver, clusterPath(cl.Name)+"/failover"))
		for _, t := range tasksOf(cl) {
			s.offer(l.taskButton(t))
		}
	}

	l.offerMoves(&s, cl)
	return l.asSummary(s), nil
}

// tasksOf returns what a user may want to do with a cluster, even if it is not the next step.
func tasksOf(cl client.Cluster) (all []advice.Task) {
	add := func(kind advice.TaskKind, site string) {
		all = append(all, advice.Task{Kind: kind, Cluster: cl.Name, Site: site})
	}
	due := advice.DueSites(cl)
	if len(due) > 0 {
		add(advice.TaskLostWrites, "")
	}
	for _, site := range due {
		if advice.WhyNotReprotect(cl, site) == "" {
			add(advice.TaskReprotect, site)
		}
	}
	add(advice.TaskDrill, "")
	add(advice.TaskPromise, "")
	return all
}
