package move

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// preview adds to the summary what `lockstep import finish` would find in each cluster.
func (p *pass) preview(ctx context.Context, importPlan *plan.Plan) error {
	p.summary.Blockers = importPlan.LastingBlockers()
	p.summary.Findings = []client.ImportFinding{}
	p.summary.Checks = make([]client.ImportCheck, len(importPlan.Backends))
	for i, b := range importPlan.Backends {
		p.summary.Checks[i] = client.ImportCheck{Cluster: b.Cluster, Total: uint64(b.Volumes)} //nolint:gosec // a count
	}

	// Check each cluster page by page, and show the progress.
	bars := newProgress(p.app.Err)
	for i := range p.summary.Checks {
		sum := &p.summary.Checks[i]
		marker := ""
		for {
			page, err := p.PreviewImport(ctx, sum.Cluster, marker)
			if err != nil {
				return err
			}

			addPage(sum, page.Check)
			p.summary.Findings = append(p.summary.Findings, page.Findings...)
			bars.update(barsOf(p.summary.Checks)...)
			if page.Next == "" {
				break
			}
			marker = page.Next
		}
	}
	bars.end(barsOf(p.summary.Checks)...)

	return p.findWithoutPolicy(ctx, importPlan)
}

// addPage adds the result of one page to that of its cluster.
func addPage(sum *client.ImportCheck, page client.ImportCheck) {
	sum.Checked += page.Checked
	sum.OutOfReach += page.OutOfReach
	sum.Findings += page.Findings
	sum.Problem = page.Problem
	sum.Done = page.Done
	sum.Unchecked = fsm.JoinUnchecked(sum.Unchecked, page.Unchecked)
}

// printReadiness ends a pass before the cut-over, and says what must be fixed until then.
func (s *summary) printReadiness(w *term.Screen) {
	if len(s.Blockers) > 0 {
		w.Blank()
		printFindings(w, s.Blockers)
	}
	if problem := s.policyProblem(); problem != "" {
		w.Say(problem)
	}

	checkFailed := slices.ContainsFunc(s.Checks, func(c client.ImportCheck) bool { return c.Problem != "" })
	switch {
	case checkFailed || len(s.WithoutPolicy) > 0 || len(s.Blockers) > 0:
		w.Say("Do not stop Cinder yet: the finish would fail. Fix what is named above, and repeat this command.")
	case s.blockingFindings() > 0:
		w.Say(fmt.Sprintf("Do not stop Cinder yet: the finish would stop at %s. Fix them, and repeat this with a new dump. "+
			"A volume that Cinder has changed since this dump needs no fix.", explain.Count(s.blockingFindings(), "finding")))
	default:
		w.Say("Cinder can continue. To cut over, stop it, and give a new dump to 'lockstep import finish'.")
	}
}
