package ui

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// step is an entry in the list of what to do next.
type step struct {
	advice.Step

	Link   string  // a page with the details
	Button *button // nil unless a page can do what the command does
	Where  string  // where to type the command otherwise
}

// stepOf adds to a step the way to take it.
func (l *look) stepOf(s advice.Step) step {
	next := step{Step: s, Button: l.taskButton(s.Task), Where: s.Task.Where()}
	if s.Task.Kind == advice.TaskServers {
		next.Link = root + "/attachments"
	}
	return next
}

// stepsOf returns steps to which [look.equip] has yet to add the way.
func stepsOf(advised []advice.Step) (all []step) {
	for _, s := range advised {
		all = append(all, step{Step: s})
	}
	return all
}

// next returns what the deployment and some of its clusters need from an operator.
func (l *look) next(clusters ...client.Cluster) (all []step) {
	steps := l.quorum.Next(clusters...)
	if l.led {
		steps = append(steps, advice.Unprotected(clusters...)...)
	}
	hasMain := false
	for _, s := range steps {
		next := l.stepOf(s)
		if b := next.Button; b != nil && !b.Page && !hasMain {
			b.Main = true
			hasMain = true
		}
		all = append(all, next)
	}
	return all
}

// equip adds the way to each step that a page has made itself, and removes the buttons that lead to that page.
func (l *look) equip(x *web.Exchange, steps []step) {
	here := strings.Replace(x.Request.URL.EscapedPath(), root+"/live", root, 1)
	for i := range steps {
		next := &steps[i]
		if next.Button == nil {
			way := l.stepOf(next.Step)
			next.Button = way.Button
			next.Where = way.Where
		}
		if next.Button != nil && next.Button.URL == here {
			next.Button = nil
		}
	}
}

// asSummary gives a page's headline the level of its most urgent step, as in the terminal. It also shows
// the countdowns of policies in place of their steps.
func (l *look) asSummary(s sheet) sheet {
	var steps []advice.Step
	for _, next := range s.Next {
		steps = append(steps, next.Step)
	}
	s.Say = advice.Escalate(s.Say, steps)
	s.Countdowns = l.countdowns()
	if len(s.Countdowns) > 0 {
		s.Next = slices.DeleteFunc(s.Next, func(next step) bool { return next.Code == advice.CodeCountdown })
	}
	return s
}
