package ui

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
)

// step is an entry in the list of what to do next.
type step struct {
	advice.Step

	Link   string  // a page with the details
	Button *button // nil unless a form can do what the command does
}

// next returns what the deployment and some of its clusters need from an operator.
func (l *look) next(clusters ...client.Cluster) (all []step) {
	for _, s := range l.quorum.Next(clusters...) {
		b := cmp.Or(l.taskButton(s.Task), l.failoverButton(s.Failover))
		if b != nil {
			b.Main = len(buttonsOf(all)) == 0
		}
		all = append(all, step{Step: s, Button: b})
	}
	if len(l.stale) > 0 && len(clusters) > 0 {
		problem := lead(len(l.stale)) + " to a former primary"
		all = append(all, step{Step: advice.Step{Level: advice.Warn, Problem: problem}, Link: root + "/attachments"})
	}
	return all
}
