package worker

import (
	"context"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// quarantinedAt returns the quarantined copies at a site.
func quarantinedAt(r driverhost.SiteReport) fsm.Aside {
	if r.Aside.Copies == 0 {
		return fsm.Aside{}
	}
	return fsm.Aside{Copies: r.Aside.Copies, Mark: sanitizeLabel(r.Aside.Mark), Note: sanitizeText(r.Aside.Where)}
}

// discardQuarantined deletes the quarantined copies that an operator has discarded. Every member tries, and the
// next report of the sites ends the request.
func (sm *storageMonitor) discardQuarantined(ctx context.Context, driver driverhost.Driver) {
	discarder, ok := driver.(driverhost.Discarder)
	if !ok || !driver.Capabilities().Discard {
		return
	}

	var sites []fsm.Site
	sm.state.View(func(s *fsm.State) { sites = slices.Collect(s.Sites(sm.clusterName(s))) })
	for _, site := range sites {
		if !site.Discard { //mutant:discarded-without-consent
			continue
		}

		admitted, _, leave, err := sm.gate.enter(ctx, purpose{fsm.CallOldSite, func(*fsm.State) bool { return true }})
		if err != nil {
			return // the next measurement tries again
		}
		bounded, cancel := driverhost.WithProgressTimeout(admitted, sitesTimeout)
		err = discarder.Discard(bounded, driverhost.DiscardRequest{BackendID: site.BackendID, Mark: site.Seen.Aside.Mark})
		cancel()
		leave()
		if err != nil {
			sm.logger.Warn("data set aside not discarded, retrying", "site", site.BackendID, "error", err)
		}
	}
}
