package auto

import (
	"cmp"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Probe is what a member has found in one look at its storage.
type Probe struct {
	Sites          []driverhost.SiteReport
	Contact        fsm.Contact              // as the member last measured it for the target, or has it on its disk
	Replicas       *preflight.ReplicaReport // of that contact; nil unless the driver measures single volumes
	Unreadable     []string                 // see [preflight.ProbeReport]
	HasComputeHost bool                     // Nova has one at the target
	NovaSilent     bool                     // see [preflight.ProbeReport]
	TargetFull     bool                     // the member has recently found a full pool there
}

// maxProbeGap is how much of the time between two failed probes counts toward the detection timeout.
// For the rest the member has stalled, and the site may have been reachable.
const maxProbeGap = 15 * time.Second

// Tracker sums up the probes of one member in a report. Its zero value has seen nothing.
type Tracker struct {
	report         preflight.ProbeReport
	wasUnreachable bool // the active site did not respond to the previous probe

	probedAt            time.Time // the end of the previous probe
	respondedAt         time.Time // the active site's last response
	recoveryPoint       time.Time // the target has every write from before this time
	othersRecoveryPoint time.Time // the same without the late volumes
	heartbeatAt         time.Time // when the member first saw the last replication heartbeat
}

// Record adds a probe that has ended now, and returns the new report. The state must be from before
// the probe began.
func (t *Tracker) Record(now time.Time, state *fsm.State, host, target string, probe Probe) preflight.ProbeReport {
	svc, _ := state.Service(host)
	cl, _ := state.Cluster(svc.ClusterName())

	// Earlier probes say nothing about another pair of sites.
	if t.report.SiteEpoch != cl.SiteEpoch || t.report.Target != target {
		*t = Tracker{report: preflight.ProbeReport{Host: host, Cluster: cl.Name, SiteEpoch: cl.SiteEpoch, Target: target}}
		t.report.Recalled = true
	}

	// After a restart during an outage, the stored contact is the only known response.
	contactAt := probe.Contact.At.Time()
	if probe.Contact.At != 0 {
		t.respondedAt = cmp.Or(t.respondedAt, contactAt)
	}
	if probe.Contact.LagKnown {
		t.recoveryPoint = contactAt.Add(-time.Duration(probe.Contact.LagMS) * time.Millisecond)
	}

	for _, site := range probe.Sites {
		if site.BackendID == cl.ActiveBackendID {
			t.recordActiveSite(now, &site)
		}
		if site.BackendID == target {
			bound, _ := state.Site(cl.Name, target)
			t.recordTarget(now, &site, bound.Identity)
		}
	}
	t.probedAt = now
	t.report.ProbedAt = fsm.TimeOf(now)
	t.report.ResponseAge = ageOf(t.respondedAt, now)
	t.report.RecoveryPointAge = ageOf(t.recoveryPoint, now)
	t.report.Unreadable = probe.Unreadable
	t.report.HasComputeHost = probe.HasComputeHost
	t.report.NovaSilent = probe.NovaSilent
	t.report.TargetFull = probe.TargetFull
	t.recordLateVolumes(now, probe, cl.Promise.MaxLoss)
	return t.report
}

// recordLateVolumes names the volumes that were beyond the RPO target at the site's last response. A probe
// without a measurement keeps the earlier result, which only ages.
func (t *Tracker) recordLateVolumes(now time.Time, probe Probe, maxLoss time.Duration) {
	if probe.Contact.At != 0 {
		contactAt := probe.Contact.At.Time()
		unmeasuredFor := max(t.respondedAt.Sub(contactAt), 0)
		late, othersLag := probe.Replicas.LateVolumes(maxLoss - unmeasuredFor)
		if len(late) > fsm.MaxToleratedVolumes {
			late = nil
		}
		t.report.LateVolumes = late
		t.othersRecoveryPoint = contactAt.Add(-othersLag)
	}
	t.report.OthersAge = 0
	if len(t.report.LateVolumes) > 0 {
		t.report.OthersAge = ageOf(t.othersRecoveryPoint, now)
	}
}

// recordActiveSite counts any response, even an error, as proof that the site is alive.
func (t *Tracker) recordActiveSite(now time.Time, site *driverhost.SiteReport) {
	switch {
	case !site.Silent: //mutant:refusal-counts-as-silence
		t.respondedAt = now
		t.report.Recalled = false
		t.report.UnreachableFor = 0
	case t.wasUnreachable:
		t.report.UnreachableFor += min(now.Sub(t.probedAt), maxProbeGap) //mutant:stall-counts-as-silence
	}
	t.wasUnreachable = site.Silent
}

// recordTarget tolerates gaps between probes, because a heartbeat never returns to an earlier value.
func (t *Tracker) recordTarget(now time.Time, site *driverhost.SiteReport, boundIdentity string) {
	t.report.TargetReachable = site.Identity != "" && site.Identity == boundIdentity && site.Error == ""
	if !t.report.TargetReachable || site.Pulse == "" {
		t.report.HeartbeatInterval = 0
		t.report.HeartbeatAge = 0
		return
	}
	if site.Pulse != t.report.Heartbeat {
		t.report.Heartbeat = site.Pulse
		t.heartbeatAt = now
	}
	t.report.HeartbeatInterval = site.PulseEvery
	t.report.HeartbeatAge = now.Sub(t.heartbeatAt)
}

func ageOf(at, now time.Time) time.Duration {
	if at.IsZero() {
		return preflight.Never
	}
	return max(now.Sub(at), 0)
}
