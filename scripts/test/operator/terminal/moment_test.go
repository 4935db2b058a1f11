//go:build terminal

package terminal_test

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// moment is a point in a story at which the operator looks at the screen.
type moment struct {
	name    string
	command string                   // typed again and again until the moment has come; empty while another one runs
	when    func(now truth) bool     // whether it has come
	shows   func(now truth) []string // what a screen that tells the truth shows; see shown
}

// see waits for a moment, and then for a screen that shows the truth.
func (d *deployment) see(m moment) truth {
	d.Helper()
	end := time.After(patience)
	tick := time.NewTicker(look)
	defer tick.Stop()
	for {
		now, text, problem := d.compare(m)
		if problem == "" {
			d.Logf("%s\n\n%s\n\n", m.name, text)
			return now
		}
		if m.command != "" && strings.HasSuffix(text, prompt) {
			d.screen.enter(m.command)
		}
		select {
		case <-tick.C:
		case <-end:
			d.Fatalf("%s: after %v %s\n%s", m.name, patience, problem, text)
		}
	}
}

// compare returns the truth, the screen, and why the screen is not the one to wait for. It
// accepts a screen only if the truth was the same before and after it looked.
func (d *deployment) compare(m moment) (now truth, text, problem string) {
	d.Helper()
	before, err := d.truth()
	text = d.screen.text()
	now, errAfter := d.truth()
	if err = errors.Join(err, errAfter); err != nil {
		return truth{}, text, err.Error()
	}
	if before.String() != now.String() || !m.when(now) {
		return now, text, fmt.Sprintf("the moment has not come: %v", now)
	}
	if missing := missingOn(text, m.shows(now)); missing != "" {
		return now, text, fmt.Sprintf("the screen does not show %q, which is true: %v", missing, now)
	}
	return now, text, ""
}

// missingOn returns the first of the texts that a screen does not show. A text with a newline
// at its end is the end of a line. Spaces and other ends of lines do not count.
func missingOn(screen string, texts []string) string {
	var lines strings.Builder
	for line := range strings.Lines(screen) {
		lines.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
	}
	flat := strings.ReplaceAll(lines.String(), "\n", " ")
	for _, text := range texts {
		words := strings.Join(strings.Fields(text), " ")
		if strings.HasSuffix(text, "\n") && !strings.Contains(lines.String(), words+"\n") || !strings.Contains(flat, words) {
			return text
		}
	}
	return ""
}

// promoting returns what a terminal shows that waits for a promotion.
func promoting(now truth) []string {
	f := now.failover
	all := []string{fmt.Sprintf("%s makes %s writable, attempt %d\n", f.Executor, f.SiteName(f.Target), f.Attempt)}
	for _, m := range f.Members {
		if m.Up != nil && !*m.Up {
			all = append(all, m.Host+" down ")
		} else {
			all = append(all, m.Host+" waiting ")
		}
	}
	return all
}

// switched returns what a terminal shows after a failover.
func switched(now truth) []string {
	f := now.failover
	all := []string{fmt.Sprintf("%s switched to %s, epoch %d, ", f.Cluster, now.activeSite(), now.cluster.Epoch), prompt}
	for _, m := range f.Members {
		if m.State == client.MemberSwitched {
			all = append(all, m.Host+" told active at "+f.SiteName(f.Target))
		} else {
			all = append(all, m.Host+" is down; it switches before it serves again\n")
		}
	}
	if now.cluster.Disabled {
		all = append(all, "to allow them, type: lockstep cluster enable "+f.Cluster+"\n")
	}
	return all
}

// activeSite returns the active site as a sentence names it.
func (t truth) activeSite() string { return t.cluster.SiteName(t.cluster.ActiveBackendID) }

func isPromoting(now truth) bool {
	return now.leader != "" && now.failover.Phase == client.PhasePromoting
}

// promotesAfter returns whether a later attempt promotes. On a busy machine, it may not be the
// next one.
func promotesAfter(before truth) func(truth) bool {
	return func(now truth) bool { return isPromoting(now) && now.failover.Attempt > before.failover.Attempt }
}

func isDone(now truth) bool { return now.failover.Phase == client.PhaseDone }

// whole waits until everything works again, and the status says so.
func (d *deployment) whole() truth {
	d.Helper()
	return d.see(moment{
		name: "Everything works again.", command: "lockstep status --verbose",
		when: func(now truth) bool {
			return now.leader != "" && len(now.alive) == len(d.Nodes) && now.cluster.Settled()
		},
		shows: func(now truth) []string {
			all := []string{
				"leader " + now.leader + " (term", "voters 1 more may be lost\n", "failovers 0 unfinished\n",
				fmt.Sprintf("%s at %s, epoch %d, ", d.Name, now.activeSite(), now.cluster.Epoch),
			}
			for _, m := range now.cluster.Members {
				all = append(all, m.Host+" yes current ")
			}
			return all
		},
	})
}
