package ui

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// card is a cluster as a page shows it.
type card struct {
	client.Cluster

	Say      advice.Sentence
	Faults   []advice.Fault
	Away     []advice.Sentence // how the groups at other sites are protected
	Active   place             // the committed site
	Others   []place           // where it could go
	Failover *story            // the unfinished one

	Lags []lagChart // only on the cluster's own page
}

func (l *look) card(cl client.Cluster) card {
	c := card{Cluster: cl, Say: advice.Cluster(cl), Faults: advice.Faults(cl)}
	f, running := l.running[cl.Name]
	if running {
		c.Failover = new(tell(f, l.at))
		c.Say = c.Failover.Say
	}
	if !l.led {
		c.Say = advice.Sentence{Level: advice.Warn, Text: fmt.Sprintf("%s was on %s.", cl.Name, cl.ActiveBackendID)}
	}
	for _, r := range cl.GroupReplication {
		c.Away = append(c.Away, advice.Group(r))
	}
	for _, s := range advice.Sites(cl) {
		p := placeOf(cl, s)
		if running {
			p.during(f)
		}
		if !l.led {
			p.inThePast()
		}
		if s.InUse {
			c.Active = p
		} else {
			c.Others = append(c.Others, p)
		}
	}
	return c
}

func showCluster(x *web.Exchange, l *look) (sheet, error) {
	cl, err := l.cluster(x.Param("name"))
	if err != nil {
		return sheet{}, err
	}
	c := l.card(cl)
	history, err := l.api.LagHistory(x.Context(), cl.Name)
	if err != nil {
		return sheet{}, faultOf(err)
	}
	c.Lags = chartsOf(history)
	say := c.Say
	if !l.led {
		say = l.withoutLeader()
	}
	s := sheet{Title: cl.Name, Here: root, Say: say, Next: l.next(cl), Body: c}
	if c.Failover == nil && len(c.Others) > 0 {
		s.offer(l.button("Fail over", mayFailOver, clusterPath(cl.Name)+"/failover"))
		for _, t := range tasksOf(cl) {
			s.offer(l.taskButton(t))
		}
	}
	return s, nil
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
		add(advice.TaskReprotect, site)
	}
	add(advice.TaskDrill, "")
	add(advice.TaskPromise, "")
	return all
}
