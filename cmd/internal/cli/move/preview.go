package move

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// preview adds to the summary what the finish would find in each cluster.
func (p *pass) preview(ctx context.Context, of *plan.Plan) error {
	backends := of.Backends
	p.summary.Blockers = of.LastingBlockers()
	p.summary.Checks, p.summary.Findings = make([]client.ImportCheck, len(backends)), []client.ImportFinding{}
	for i, b := range backends {
		p.summary.Checks[i] = client.ImportCheck{Cluster: b.Cluster, Total: uint64(b.Volumes)} //nolint:gosec // a count
	}

	shown := newProgress(p.app.Err)
	for i := range p.summary.Checks {
		sum := &p.summary.Checks[i]
		for marker, more := "", true; more; {
			page, err := p.PreviewImport(ctx, sum.Cluster, marker)
			if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusNotFound {
				page.Check.Unchecked, page.Check.Done, err = "all of it, because the nodes are of an earlier release", true, nil
			}
			if err != nil {
				return err
			}
			addPage(sum, page.Check)
			p.summary.Findings = append(p.summary.Findings, page.Findings...)
			marker, more = page.Next, page.Next != ""
			shown.update(barsOf(p.summary.Checks)...)
		}
	}

	shown.end(barsOf(p.summary.Checks)...)
	return p.findWithoutPolicy(ctx, of)
}

func addPage(sum *client.ImportCheck, page client.ImportCheck) {
	sum.Checked += page.Checked
	sum.OutOfReach += page.OutOfReach
	sum.Findings += page.Findings
	sum.Problem, sum.Done = page.Problem, page.Done
	sum.Unchecked = fsm.JoinUnchecked(sum.Unchecked, page.Unchecked)
}

// printOutlook ends an early pass by saying what must be fixed before the cut-over.
func (s *summary) printOutlook(w *term.Screen) {
	if len(s.Blockers) > 0 {
		w.Blank()
		printFindings(w, s.Blockers)
	}
	if problem := s.policyProblem(); problem != "" {
		w.Say(problem)
	}
	switch stopped := slices.ContainsFunc(s.Checks, func(c client.ImportCheck) bool { return c.Problem != "" }); {
	case stopped || len(s.WithoutPolicy) > 0 || len(s.Blockers) > 0:
		w.Say("Do not stop Cinder yet: the finish would fail. Fix what is named above, and repeat this command.")
	case s.blockingFindings() > 0:
		w.Say(fmt.Sprintf("Do not stop Cinder yet: the finish would stop at %s. Fix them, and repeat this with a new dump. "+
			"A volume that Cinder has changed since this dump needs no fix.", explain.Count(s.blockingFindings(), "finding")))
	default:
		w.Say("Cinder can continue. To cut over, stop it, and give a new dump to 'lockstep import finish'.")
	}
}
