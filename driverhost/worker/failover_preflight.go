package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// reachTimeout bounds the check of a failover's target. A [driverhost.SiteReader] needs at most 2 seconds.
// A planned failover adds [driverhost.SlowSite], because the check can refuse it.
const reachTimeout = 5 * time.Second

// Reaches checks whether this node's member of a cluster could execute a planned failover. The member
// needs a driver that can write to the cluster's storage at the target, and can read the site to demote.
// If from is empty, only the target is checked.
//
// Reaches returns [fsm.ErrNotFound] if the node has no member in the cluster. For other errors,
// [OutOfReach] tells which site is the cause. Reaches waits for the sites of [driverhost.WithAwaited], unless they
// have already been unreachable for [driverhost.SlowSite].
func (h *Host) Reaches(ctx context.Context, cluster, from, to string) error {
	w, err := h.workerIn(cluster)
	if err != nil {
		return err
	}
	if err := cmp.Or(w.status.problem(), w.status.checkOwnership()); err != nil {
		return err
	}

	// Read the sites now, because the last measurement may be from before an outage.
	limit := reachTimeout
	if from != "" {
		limit += driverhost.SlowSite
	}
	awaited := slices.DeleteFunc(driverhost.Awaited(ctx), w.measurements.isLongUnreachable)
	ctx, cancel := context.WithTimeout(driverhost.WithAwaited(ctx, awaited), limit)
	defer cancel()
	found, err := w.sites.readSitesNow(ctx)
	if err != nil {
		return err
	}

	// The target must be writable. The site to demote need only answer.
	if err := w.sites.checkPromotable(found, to); err != nil {
		return err
	}
	for _, r := range found {
		if r.BackendID == from && r.Identity == "" { //mutant:closes-a-lost-site
			return siteRefusal(from, cmp.Or(r.Error, "the site does not answer"))
		}
	}
	return nil
}

// checkPromotable returns why a site, as the driver has found it, could not be promoted.
func (sc *siteChecker) checkPromotable(found []driverhost.SiteReport, backendID string) error {
	bound := sc.boundIdentity(backendID)
	for _, r := range found {
		switch {
		case r.BackendID != backendID:
			continue
		case r.Identity == "":
			return siteRefusal(backendID, cmp.Or(r.Error, fmt.Sprintf("site %s is not set up", backendID)))
		case bound != "" && bound != r.Identity: //mutant:reached-by-another-storage
			return siteRefusal(backendID, fmt.Sprintf("%s: site %s is storage %s, but the cluster has storage %s there",
				errForeign, backendID, r.Identity, bound))
		case r.Error != "": //mutant:unwritable-target-reached
			return siteRefusal(backendID, r.Error)
		default:
			return nil
		}
	}
	return siteRefusal(backendID, fmt.Sprintf("site %s is not configured", backendID))
}

// fieldSite is the field of a refusal that is about a site. It survives the way from one
// node to another.
const fieldSite = "backend_id"

func siteRefusal(backendID, reason string) error {
	return &fsm.Refusal{Code: fsm.ErrConflict, Field: fieldSite, Value: backendID, Message: reason}
}

// OutOfReach reports whether an error of [Host.Reaches] is about that site itself, and not
// about the other one, the service or the question. A service that does not reach the
// target could not serve after a failover either.
func OutOfReach(err error, backendID string) bool {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	return ok && refusal.Field == fieldSite && refusal.Value == backendID
}
