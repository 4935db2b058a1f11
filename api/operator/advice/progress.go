package advice

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// RunProgress says how many instances of a run are back, and how long the others will take. It is empty for a run
// without instances, and for one that has given up its failover.
func RunProgress(r client.Run) string {
	p := r.Progress
	if p == nil || p.Total == 0 || (r.State != client.RunRunning && !Switched(r)) {
		return ""
	}
	text := fmt.Sprintf("%d of %s back", p.Back, explain.Count(p.Total, "instance"))
	if p.TimeLeft == nil {
		return text
	}
	text += ", about " + roughly(p.TimeLeft.Seconds) + " left"
	if !p.TimeLeft.WithFailover && !Switched(r) {
		text += " after the switch"
	}
	if p.AwaitingTier > 0 {
		text += " plus the wait of " + explain.Count(p.AwaitingTier, "instance") + " for a higher priority"
	}
	if p.TimeLeft.Run != r.ID {
		text += ", judging by " + measuredRun(p.TimeLeft)
	}
	return text
}

// RecoveryTime says how long the recovery of a dry run would take, and how that is known. It is empty if no
// instance would move.
func RecoveryTime(p client.ServerPlan) string {
	e := p.RecoveryTime
	switch {
	case !MovesServers(p):
		return ""
	case e == nil:
		return "The recovery time is unknown, because no run or drill on record has started an instance. " +
			"A switchover measures it, and so does a drill with --boot."
	}
	scope := "not counting a fence or a promotion"
	if e.WithFailover {
		scope = "including the failover"
	}
	return fmt.Sprintf("The recovery would take about %s, %s. That is scaled from %s, which started %s.",
		roughly(e.Seconds), scope, measuredRun(e), explain.Count(e.Servers, "instance"))
}

// MovesServers reports whether a run would try to move any instance of a plan.
func MovesServers(p client.ServerPlan) bool {
	return slices.ContainsFunc(p.Servers, func(s client.PlannedServer) bool {
		return s.Outlook == client.ServerFollows || s.Outlook == client.ServerUnknown
	})
}

// measuredRun names the run or drill of an estimate.
func measuredRun(e *client.Estimate) string {
	kind := map[string]string{client.KindFailover: e.Mode + " failover", client.KindFollow: "instance recovery", client.KindDrill: "drill"}
	return fmt.Sprintf("the %s of %s (%.8s)", kind[e.Kind], e.RequestedAt.UTC().Format(time.DateOnly), e.Run)
}

// roughly shows no more digits than an estimate has.
func roughly(seconds float64) string {
	const longestInSeconds = 90
	if seconds < longestInSeconds {
		return fmt.Sprintf("%.0f s", seconds)
	}
	return fmt.Sprintf("%.0f min", seconds/60)
}
