package preflight

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A completion closes the gates for a moment, so a policy tries one only for a volume that no member
// finds unreadable. A driver may not notice every such volume, so the pause also doubles with each try.
const (
	firstCompletionPause   = 15 * time.Second
	longestCompletionPause = 15 * time.Minute
)

// MaxUnreadable bounds [ProbeReport].Unreadable and [Measurement].Unreadable.
const MaxUnreadable = 1000

// DueCompletion returns the request by which a policy completes its own failover of a cluster, if that is due. It needs
// no new fence, because that failover had one. Like [Try], it needs a private copy of the state.
func DueCompletion(private *fsm.State, p *fsm.AutoPolicy, cluster string, in *PolicyInputs) (fsm.RequestFailover, bool) {
	request := p.Completion(cluster)
	cl, _ := private.Cluster(cluster)
	paused := in.Now.Before(p.PausedUntil.Time())
	if p.Terms.Mode != fsm.AutoOn || paused || cl.Frozen || !in.reportsAbout(&cl, p.Terms.Target).readsAny(private.PendingVolumes(cluster)) {
		return request, false
	}
	return request, completionPauseIsOver(private, request, in.Now) && Try(private, request).Starts()
}

// readsAny reports whether a member reaches the target, and none finds one of the volumes unreadable there.
func (all probeReports) readsAny(pending []fsm.Volume) bool {
	unreadable := map[string]bool{}
	reachable := false
	for _, r := range all {
		if r.Age > HeardWithin {
			continue
		}
		reachable = reachable || r.TargetReachable
		for _, id := range r.Unreadable {
			unreadable[id] = true
		}
	}
	return reachable && slices.ContainsFunc(pending, func(v fsm.Volume) bool { return !unreadable[v.ID] })
}

// completionPauseIsOver reports false, too, if someone else has asked for the cluster's last switch.
func completionPauseIsOver(state *fsm.State, request fsm.RequestFailover, now time.Time) bool {
	var lastEnd time.Time
	pause := firstCompletionPause
	for f := range state.Failovers(0) {
		if f.Cluster != request.Cluster {
			continue
		}
		if !f.Phase.Terminal() {
			return false
		}
		if lastEnd.IsZero() {
			lastEnd = f.FinishedAt.Time()
		}
		if f.Completes {
			pause = min(2*pause, longestCompletionPause)
		} else if f.SwitchedAt != 0 && f.Group == "" {
			return f.RequestedBy == request.RequestedBy && now.Sub(lastEnd).Abs() >= pause
		}
	}
	return false
}
