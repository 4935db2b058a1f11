package departure

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Check runs the preflight checks of the moves that are due.
func (moves Moves) Check(ctx context.Context, c *client.Client) {
	moves.inParallel(plansAtOnce, func(m *Move) {
		if !m.Due() {
			return
		}
		if p, err := c.PlanRun(ctx, m.runRequest()); err == nil {
			m.Checked = &p
		}
	})
}

// Obstacle reports whether a failover would be refused, and why.
func (m *Move) Obstacle() (why string, refused bool) {
	if m.Err != nil {
		return m.Err.Error(), true
	}
	if m.Checked == nil || m.Checked.Possible {
		return "", false
	}
	var failed []string
	for _, c := range m.Checked.Checks {
		if c.Result == client.CheckFailed {
			failed = append(failed, c.Message)
		}
	}
	return strings.Join(failed, "; "), true
}

func finding(level advice.Level, format string, args ...any) advice.Sentence {
	return advice.Sentence{Level: level, Text: fmt.Sprintf(format, args...)}
}

// whyUnchecked says why the preflight checks of a move are missing or do not matter. It is zero otherwise.
func (m *Move) whyUnchecked() advice.Sentence {
	run := m.Before.Run
	runStopped := run != nil && run.State == client.RunStopped
	switch {
	case m.hasBegun() && runStopped:
		return finding(advice.Bad, "its run has stopped, and this command only shows why; "+
			"to try again: lockstep history runs retry %s", run.ID)
	case m.hasBegun() && m.differsFromOpenRun():
		return finding(advice.Warn, "its run is open, and keeps its own flags: "+
			"repeat this command when that has stopped, or after: lockstep history runs cancel %s", run.ID)
	case m.hasBegun():
		return finding(advice.Busy, "failover %s is %s already", m.Begun.ID, m.Begun.Phase)
	case m.Err != nil:
		return finding(advice.Bad, "impossible: %s", m.Err)
	case m.serversOnly:
		return finding(advice.Busy, "it has switched already, and only its instances are recovered")
	case m.Checked == nil:
		return finding(advice.Unknown, "unknown: no node has checked it in time")
	}
	return advice.Sentence{}
}

// findings lists the failed preflight checks, and what a forced failover would lose.
func (m *Move) findings() (all []advice.Sentence) {
	if why := m.whyUnchecked(); why.Text != "" {
		return []advice.Sentence{why}
	}

	// A forced failover of a site that still works may be a mistake.
	working := len(advice.ServingMembers(m.Before))
	if working > 0 && m.Mode == client.Forced && m.Group == "" {
		all = append(all,
			finding(advice.Warn, "%s works, by the last report of %s", m.SitePhrase(m.From), explain.Count(working, "member")))
	}

	for _, c := range m.Checked.Checks {
		// These checks say what a forced failover would lose, so they are shown even if they have passed.
		showsLoss := (c.Name == "replication" || c.Name == "points") && m.Mode == client.Forced //mutant:site-plan-hides-a-loss
		switch {
		case c.Result == client.CheckFailed:
			all = append(all, finding(advice.Bad, "it would be refused: %s", c.Message))
		case c.Result != client.CheckOK || showsLoss:
			all = append(all, finding(advice.Warn, "%s: %s", c.Label(), c.Message))
		}
	}
	return all
}

// Findings holds the problems of some moves, with each refusal once.
type Findings struct {
	Own    map[*Move][]advice.Sentence
	Shared []advice.Sentence // of every move with a plan
	Causes Causes            // of the other refusals that several moves have in common
}

// Findings returns what [Moves.Check] has found.
func (moves Moves) Findings() Findings {
	f := Findings{Own: map[*Move][]advice.Sentence{}, Shared: moves.sharedFindings()}

	// Give each move the findings that not all moves have, and collect the refusals among them.
	for _, m := range moves {
		f.Own[m] = slices.DeleteFunc(m.findings(), func(s advice.Sentence) bool { return slices.Contains(f.Shared, s) })
		for _, s := range f.Own[m] {
			if s.Level == advice.Bad {
				f.Causes.Add(m, s.Text)
			}
		}
	}

	// A refusal that several moves have is listed once, and not with each move.
	f.Causes = f.Causes.Common()
	for m, own := range f.Own {
		f.Own[m] = slices.DeleteFunc(own, func(s advice.Sentence) bool { return f.Causes.Has(m, s.Text) })
	}
	return f
}

// sharedFindings returns the findings that all checked moves have, if there are at least two such moves.
func (moves Moves) sharedFindings() []advice.Sentence {
	planned := slices.DeleteFunc(slices.Clone(moves), func(m *Move) bool { return m.Checked == nil || m.serversOnly })
	if len(planned) < 2 {
		return nil
	}
	return slices.DeleteFunc(planned[0].findings(), func(s advice.Sentence) bool {
		return slices.ContainsFunc(planned, func(m *Move) bool { return !slices.Contains(m.findings(), s) })
	})
}
