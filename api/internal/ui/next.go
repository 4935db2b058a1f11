package ui

import (
	"cmp"
	"slices"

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
		next := step{Step: s, Button: b}
		if s.Task.Kind == advice.TaskAttachments || s.Task.Kind == advice.TaskServers {
			next.Link = root + "/attachments"
		}
		all = append(all, next)
	}
	return all
}

// asSummary gives a page's headline the level of its most urgent step, as in the terminal. It also shows
// the countdowns of policies in place of their steps.
func (l *look) asSummary(s sheet) sheet {
	for _, next := range s.Next {
		s.Say = advice.Escalate(s.Say, []advice.Step{next.Step})
	}
	s.Countdowns = l.countdowns()
	if len(s.Countdowns) > 0 {
		s.Next = slices.DeleteFunc(s.Next, func(next step) bool { return next.Task.Kind == advice.TaskCountdown })
	}
	return s
}
