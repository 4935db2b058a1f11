package ui

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
)

// step is an entry in the list of what to do next.
type step struct {
	advice.Step

	Link   string  // a page with the details
	Button *button // nil unless the form can do what the command does
}

// button leads to the form for a failover, with the target and the mode filled in.
type button struct {
	Cluster string
	To      advice.Site
}

// next returns what the deployment and some of its clusters need from an operator.
func (l *look) next(clusters ...client.Cluster) (all []step) {
	for _, s := range l.quorum.Next(clusters...) {
		all = append(all, step{Step: s, Button: l.buttonFor(s.Failover)})
	}
	for _, cl := range clusters {
		for _, old := range advice.OldSites(cl) {
			at := len(all)
			if old.Level == advice.Bad {
				at = 0
			}
			all = slices.Insert(all, at, step{Step: advice.Step{Level: old.Level, Problem: old.Text}})
		}
	}
	if len(l.stale) > 0 && len(clusters) > 0 {
		problem := lead(len(l.stale)) + " to an old site"
		all = append(all, step{Step: advice.Step{Level: advice.Warn, Problem: problem}, Link: root + "/attachments"})
	}
	return all
}

// buttonFor returns the button for a failover, or nil. The form moves only whole clusters, and
// only to another site.
func (l *look) buttonFor(f *client.FailoverRequest) *button {
	if f == nil || f.Group != "" {
		return nil
	}
	cl, _ := l.cluster(f.Cluster) // the advice is about one of l.clusters
	for _, s := range advice.Sites(cl) {
		if s.Name == f.BackendID && !s.InUse {
			return &button{Cluster: cl.Name, To: s}
		}
	}
	return nil
}
