package ui

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// stage is a line of the failback guide.
type stage struct {
	advice.Stage

	Next step
}

// guide is the content of the page that leads through a failback.
type guide struct {
	Stages []stage
	Hosts  string // the command that returns Nova's compute hosts to service; empty if there is no need
}

// showGuide shows what is left of a cluster's failback.
func showGuide(x *web.Exchange, l *look, cl client.Cluster) (sheet, error) {
	var rescues client.Rescues
	if l.allowed(mayListLost) == nil && len(advice.DueSites(cl)) > 0 {
		var err error
		if rescues, err = l.api.Rescues(x.Context(), cl.Name); err != nil {
			return sheet{}, faultOf(err)
		}
	}

	stages := advice.FailbackGuide(cl, l.status, rescues)
	s := sheet{Title: "Failback of " + cl.Name, Here: root, Say: l.headline(advice.Guidance(cl, stages))}
	var g guide
	for _, one := range stages {
		next := l.stepOf(one.Step)
		if next.Button != nil {
			next.Button.Main = one.Current
			s.Inner = append(s.Inner, *next.Button)
		}
		g.Stages = append(g.Stages, stage{Stage: one, Next: next})
	}
	if cl.Nova && advice.IsAway(cl) {
		g.Hosts = advice.TaskGuide.In(cl.Name).Command()
	}
	s.Body = g

	if s.Say.Level == advice.Bad { // the outage comes first
		s.Next = l.next(cl)
	}
	s.offer(l.taskButton(advice.Task{Kind: advice.TaskShowCluster, Cluster: cl.Name}))
	return s, nil
}

// offerMoves adds the planned moves of some clusters to a page: the failback guide, or else a switchover.
func (l *look) offerMoves(s *sheet, clusters ...client.Cluster) {
	if len(clusters) > fewClusters || !l.led {
		return
	}
	for _, cl := range clusters {
		target, _ := advice.Target(cl)
		switch {
		case advice.IsAway(cl), l.awaitsArming(cl):
			s.offer(l.taskButton(advice.Task{Kind: advice.TaskGuide, Cluster: cl.Name}))
		case cl.Failover == "" && advice.CanSwitchOver(cl, target.Name):
			if b := l.failoverButton(cl, target.Name); b != nil {
				s.offer(b)
			}
		}
	}
}

// awaitsArming reports whether a cluster's policy has failed it over, and was not armed since.
func (l *look) awaitsArming(cl client.Cluster) bool {
	return slices.ContainsFunc(l.status.Auto, func(p client.AutoPolicy) bool {
		return p.Failover != nil && slices.Contains(p.Clusters, cl.Name)
	})
}
