package ui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// words describes the history of a site. The first sentence lacks its subject, and the last its full stop.
func (p lagPlot) words(steps []lagStep) string {
	sentences := []string{p.peakWords(steps)}
	if verdict := p.targetWords(steps); verdict != "" {
		sentences = append(sentences, verdict)
	}

	counts := map[string]int{}
	for _, step := range steps {
		counts[step.state]++
	}
	for _, fault := range []struct{ state, words string }{
		{client.LagStateInterrupted, "It was unreachable or not replicating in "},
		{client.LagStateSourceDown, "The active site was down in "},
		{client.LagStateUnmeasured, "Measurements are missing in "},
	} {
		if n := counts[fault.state]; n > 0 {
			sentences = append(sentences, fault.words+explain.Count(n, p.unit))
		}
	}
	return strings.Join(sentences, ". ")
}

func (p lagPlot) peakWords(steps []lagStep) string {
	peak := slices.MaxFunc(steps, func(a, b lagStep) int { return cmp.Compare(a.lag, b.lag) })
	if peak.lag < 0 {
		return "has no measured lag"
	}
	peakAt := p.end.Add(time.Duration(slices.Index(steps, peak)-p.Steps) * p.step)
	text := fmt.Sprintf("was up to %s behind, in the %s from %s", advice.Duration(peak.lag), p.unit, peakAt.UTC().Format(minuteLayout))

	hasBlindSpot := slices.ContainsFunc(steps, func(s lagStep) bool {
		return s.state == client.LagStateInterrupted || s.state == client.LagStateUnmeasured
	})
	if hasBlindSpot {
		text += ", as far as it was measured"
	}
	return text
}

// targetWords counts the steps that have met the RPO target of their time. It is empty if none had a target.
func (p lagPlot) targetWords(steps []lagStep) string {
	var targets []time.Duration
	met := 0
	for _, step := range steps {
		if step.target == 0 || step.state == client.LagStateInUse {
			continue
		}
		targets = append(targets, step.target)
		if step.state == client.LagStateOK {
			met++
		}
	}
	if len(targets) == 0 {
		return ""
	}

	target := "the time"
	if slices.Min(targets) == slices.Max(targets) {
		target = explain.Span(targets[0])
	}
	return fmt.Sprintf("It was within the RPO target of %s in %d of %s", target, met, explain.Count(len(targets), p.unit))
}
