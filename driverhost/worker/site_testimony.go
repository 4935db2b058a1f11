package worker

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// unopenedEvery is how often [Host.Sites] starts a process for a member without a driver.
const unopenedEvery = 10 * time.Second

// Sites reads the sites of this node's service in a cluster. It works without a lease, because a member that is cut
// off from the leader may be the only one to know that its site lives. Only one goroutine may call it for a cluster.
func (h *Host) Sites(ctx context.Context, cluster string) ([]driverhost.SiteReport, error) {
	w, err := h.workerIn(cluster)
	if err != nil {
		return nil, err
	}
	if w.svc.Probe != nil {
		return w.prober.takeProbedSites()
	}
	return w.sites.readSitesThrottled(ctx)
}

// readSitesThrottled is [siteChecker.readSitesNow], but starts a process at most once in unopenedEvery.
func (sc *siteChecker) readSitesThrottled(ctx context.Context) ([]driverhost.SiteReport, error) {
	if sc.driverSites.Load() == nil && time.Since(sc.lastReadAt) < unopenedEvery {
		return nil, driverhost.ErrDriverLost
	}
	sc.lastReadAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, sitesTimeout)
	defer cancel()
	return sc.readSitesNow(ctx)
}
