package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// probeInterval is the time between the starts of two probes. An auto-failover policy needs a result every 15 s.
const probeInterval = 5 * time.Second

var errNotProbed = errors.New("the replication probe has no new result yet")

// ReplicationProbe measures storage whose driver reports no replication lag. It returns an entry for the
// active site and for each target, by backend id. It must return within 10 s. It runs without a lease, so
// it must not change the storage.
type ReplicationProbe func(ctx context.Context, activeSite string, targets []string) (map[string]ProbedSite, error)

// ProbedSite is what a [ReplicationProbe] has found at one site. Only Reachable counts for the active site.
type ProbedSite struct {
	Reachable   bool          // the storage has responded, even if with an error
	Replicating bool          // the target receives the writes of all replicated volumes
	Lag         time.Duration // age of the oldest write that the target may lack; negative if unknown
	Message     string        // why the target is not replicating

	Heartbeat         string // see [driverhost.SiteReport].Pulse
	HeartbeatInterval time.Duration
}

// probeResult is the outcome of one probe.
type probeResult struct {
	began     time.Time
	siteEpoch uint64 // a result says nothing about the replication after a later failover
	sites     map[string]ProbedSite
	err       error
	taken     atomic.Bool // see [replicationProber.takeProbedSites]
}

// replicationProber runs the service's [ReplicationProbe], and keeps its last result.
type replicationProber struct {
	*member

	probed atomic.Pointer[probeResult] // nil before the first result, and without a probe
}

// run runs the service's probe until ctx ends. It is independent of the driver, which may
// hang at a lost site.
func (rp *replicationProber) run(ctx context.Context) {
	tick := time.NewTicker(probeInterval)
	defer tick.Stop()
	var logged lastLogged
	for rp.state.waitUntil(ctx, rp.isRegistered) {
		state := rp.cfg.State.Applied()
		cl, _ := state.Cluster(rp.clusterName(state))
		result := &probeResult{began: time.Now(), siteEpoch: cl.SiteEpoch}
		sites, err := rp.svc.Probe(ctx, cl.ActiveBackendID, rp.sitesExcept(cl.ActiveBackendID))
		if err != nil {
			result.err = fmt.Errorf("the replication probe failed: %w", err)
		} else {
			result.sites = sites
		}
		rp.probed.Store(result)

		changed := logged.changes(fmt.Sprint(err))
		if changed && err != nil && ctx.Err() == nil {
			rp.logger.Warn("replication probe failed", "error", err)
		}
		if !receive(ctx, tick.C) {
			return
		}
	}
}

func (rp *replicationProber) sitesExcept(backendID string) []string {
	sites := append([]string{fsm.DefaultBackendID}, rp.svc.Targets...)
	return slices.DeleteFunc(sites, func(site string) bool { return site == backendID })
}

// currentProbe returns the last result, if it is about the cluster's current site.
func (rp *replicationProber) currentProbe(cl *fsm.Cluster) (*probeResult, error) {
	result := rp.probed.Load()
	if result == nil || result.siteEpoch != cl.SiteEpoch {
		return nil, errNotProbed
	}
	return result, result.err
}

// probedTargets returns the last result in the form of a driver's measurement.
func (rp *replicationProber) probedTargets(state *fsm.State) []driverhost.TargetStats {
	cl, _ := state.Cluster(rp.clusterName(state))
	result, err := rp.currentProbe(&cl)
	var targets []driverhost.TargetStats
	for _, id := range rp.sitesExcept(cl.ActiveBackendID) {
		if err != nil {
			targets = append(targets, driverhost.TargetStats{
				BackendID: id,
				Unknown:   true,
				Lag:       -1,
				Error:     sanitizeText(err.Error()),
			})
		} else {
			targets = append(targets, result.targetStats(id))
		}
	}
	return targets
}

func (r *probeResult) targetStats(backendID string) driverhost.TargetStats {
	site := r.sites[backendID]
	target := driverhost.TargetStats{BackendID: backendID, Lag: -1, ObservedAt: r.began}
	if !site.Reachable {
		target.Error = cmp.Or(sanitizeLabel(site.Message), "the replication probe cannot reach the site")
		return target
	}

	// Counting from the start of the probe never understates the lag, however old the result is.
	if site.Lag >= 0 {
		target.LastSync = r.began.Add(-site.Lag)
		target.Lag = time.Since(target.LastSync)
	}
	target.Healthy = site.Replicating
	if !site.Replicating {
		target.Error = cmp.Or(sanitizeLabel(site.Message), "the replication probe reports that replication has stopped")
	}
	return target
}

// probedUnreachable reports whether the last probe has succeeded, and has had no response from a site.
func (rp *replicationProber) probedUnreachable(backendID string) bool {
	result := rp.probed.Load()
	return result != nil && result.err == nil && !result.sites[backendID].Reachable
}

// takeProbedSites returns the last result for an auto-failover policy. It returns each result only once,
// because a repeated one would count as a further period without a response (G22).
func (rp *replicationProber) takeProbedSites() ([]driverhost.SiteReport, error) {
	state := rp.cfg.State.Applied()
	cl, _ := state.Cluster(rp.clusterName(state))
	result, err := rp.currentProbe(&cl)
	if err != nil {
		return nil, err
	}
	repeated := result.taken.Swap(true)
	if repeated {
		return nil, errNotProbed
	}

	var reports []driverhost.SiteReport
	for _, id := range append(rp.sitesExcept(cl.ActiveBackendID), cl.ActiveBackendID) {
		site := result.sites[id]
		report := driverhost.SiteReport{BackendID: id, Silent: !site.Reachable}
		if site.Reachable {
			report.Identity = rp.boundIdentity(id)
			report.Pulse = site.Heartbeat
			report.PulseEvery = site.HeartbeatInterval
		}
		reports = append(reports, report)
	}
	return reports, nil
}
