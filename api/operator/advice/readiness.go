package advice

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// The node decides whether a target is ready. This file only words the node's answer, whose code may
// be newer than this client.

// Entries of the READY column.
const (
	readyYes         = "yes"            // a failover can work in either mode
	readyAfterSync   = "after a sync"   // the target is not replicating or has no recent measurement, so a planned failover may have to copy data first
	readyAfterRepair = "after a repair" // another readiness condition holds, such as a broken replica or a missing witness
	readyForcedOnly  = "forced only"    // a planned failover is impossible; the status also shows what a forced failover would lose
	readyNo          = "no"             // no failover can work
)

// ReadyWord returns a site's entry in the READY column. Scripts wait for "yes" before a forced
// failover, so "yes" also means that the site fully protects the cluster.
func ReadyWord(cl client.Cluster, s Site) string {
	if s.InUse || s.Mode == client.Forced {
		return s.Ready.Text
	}
	readiness := s.readiness(cl)
	needsSync := []string{preflight.CodeNotReplicating, preflight.CodeNotReprotected, preflight.CodeHeld}
	switch {
	case s.Mode != client.Planned:
		return readyNo
	case readiness.State == client.TargetReady:
		return readyYes
	case readiness.State == client.TargetUnknown, slices.Contains(needsSync, readiness.Code):
		return readyAfterSync
	}
	return readyAfterRepair
}

// readiness returns the node's assessment of a target.
func (s Site) readiness(cl client.Cluster) client.Readiness {
	if r := s.outlook(cl).Readiness; r.State != "" {
		return r
	}

	// A cluster that was read without its outlook has only the measurement and the last reported readiness.
	replicates := s.State == client.SiteFollowing || (s.Measured != nil && s.Measured.Untold)
	switch {
	case slices.Contains(cl.NotReady, s.Name), s.Measured != nil && !s.Measured.Reachable:
		return client.Readiness{State: client.TargetNotReady, Code: preflight.CodeNotReplicating}
	case !replicates:
		return client.Readiness{State: client.TargetUnknown}
	}
	return client.Readiness{State: client.TargetReady}
}

// plannedWord describes a target to which a failover can start in either mode. It says "ready" only if the
// target would also do after the loss of the active site.
func plannedWord(r client.Readiness) string {
	switch r.State {
	case client.TargetNotReady:
		return "at risk"
	case client.TargetUnknown:
		return "not confirmed"
	}
	return "ready"
}

// canTakeOver reports whether a cluster could continue at a target if its active site were lost.
func (s Site) canTakeOver(cl client.Cluster) bool {
	if s.State == client.SiteStandby {
		return true // the active site is lost already, so there is nothing to replicate
	}
	readiness := s.readiness(cl)
	if readiness.State == client.TargetUnknown {
		// The node cannot tell now, so go by what a member has last reported.
		return s.State != client.SiteAway && !slices.Contains(cl.NotReady, s.Name)
	}
	// A [Loss] counts the voters itself.
	return readiness.State == client.TargetReady || readiness.Code == preflight.CodeNoSurvivingQuorum
}

// readinessSteps reports each target that is not ready for a reason that no other step covers. A new
// readiness condition thus appears among the next steps without a change here.
func readinessSteps(cl client.Cluster) []Step {
	covered := []string{
		"held", "not_reprotected", "request_refused", "wrong_storage", "no_live_member", "stuck_member",
		"not_replicating", "target_unreachable", "broken_replicas", "target_full",
	}

	var steps []Step
	for _, o := range cl.Outlook {
		if o.Readiness.State != client.TargetNotReady || slices.Contains(covered, o.Readiness.Code) {
			continue
		}

		if o.Readiness.Code == preflight.CodeNoSurvivingQuorum { // one step serves all clusters and targets
			steps = append(steps, Step{
				Code: "no_surviving_quorum", Level: Warn,
				Summary:  o.Readiness.Message,
				headline: "the quorum would not survive the loss of a site",
				Action:   "start each missing voter, or add a witness at a third site, and check",
				Task:     Task{Kind: TaskShowNodes},
			})
			continue
		}
		steps = append(steps, Step{
			Code: "target_not_ready", Level: Warn,
			Subject: cl.Name,
			Summary: cl.SitePhrase(o.BackendID) + " is not ready",
			Detail:  o.Readiness.Message,
			Action:  "fix that, and check",
			Task:    TaskPlan.At(cl.Name, cl.SiteLabel(o.BackendID)),
		})
	}
	return steps
}
