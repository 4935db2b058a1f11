package driverhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// reachTimeout bounds the check of a failover's target. A [SiteReader] needs at most 2 seconds.
// A planned failover adds [SlowSite], because the check can refuse it.
const reachTimeout = 5 * time.Second

// Reaches returns why this node's service in a cluster could not execute a planned
// failover between two sites. It returns nil if the service has a driver, and the driver
// can write the storage that the cluster has at the target, and can read that of the site
// to close. An empty name of the latter skips its check. It returns [fsm.ErrNotFound] if
// the node has no service in the cluster. [OutOfReach] tells which site is the reason.
// It waits for the sites of [WithAwaited], unless they have been unreachable for [SlowSite] already.
func (h *Host) Reaches(ctx context.Context, cluster, from, to string) error {
	w, err := h.workerIn(cluster)
	if err != nil {
		return err
	}
	if err := cmp.Or(w.problem(), w.foreign()); err != nil {
		return err
	}
	limit := reachTimeout
	if from != "" {
		limit += SlowSite
	}
	ctx, cancel := context.WithTimeout(WithAwaited(ctx, slices.DeleteFunc(Awaited(ctx), w.longAway)), limit)
	defer cancel()
	found, err := w.sitesNow(ctx)
	if err != nil {
		return err
	}
	if err := w.promotable(found, to); err != nil {
		return err
	}
	for _, r := range found {
		if r.BackendID == from && r.Identity == "" { //mutant:closes-a-lost-site
			return outOfReach(from, cmp.Or(r.Error, "it does not answer"))
		}
	}
	return nil
}

// longAway reports whether a site has been unreachable for longer than a stall lasts.
func (w *worker) longAway(backendID string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	since, away := w.awaySince[backendID]
	return away && time.Since(since) > SlowSite
}

// sitesNow reads the sites with the open driver, if there is one. The service's own reader
// starts a process, which is too much for each of a hundred clusters in a disaster.
func (w *worker) sitesNow(ctx context.Context) ([]SiteReport, error) {
	if open := w.driverSites.Load(); open != nil {
		return (*open)(ctx)
	}
	defer w.starts.turn(ctx)()
	return w.svc.Sites(ctx)
}

// promotable returns why a site, as the driver has found it, could not be promoted.
func (w *worker) promotable(found []SiteReport, backendID string) error {
	bound := w.identity(backendID)
	for _, r := range found {
		switch {
		case r.BackendID != backendID:
		case r.Identity == "":
			return outOfReach(backendID, cmp.Or(r.Error, fmt.Sprintf("site %s is not set up", backendID)))
		case bound != "" && bound != r.Identity: //mutant:reached-by-another-storage
			return outOfReach(backendID, fmt.Sprintf("%s: site %s is storage %s, but the cluster has storage %s there", errForeign, backendID, r.Identity, bound))
		case r.Error != "": //mutant:unwritable-target-reached
			return outOfReach(backendID, r.Error)
		default:
			return nil
		}
	}
	return outOfReach(backendID, fmt.Sprintf("site %s is not configured", backendID))
}

// fieldSite is the field of a refusal that is about a site. It survives the way from one
// node to another.
const fieldSite = "backend_id"

func outOfReach(backendID, reason string) error {
	return &fsm.Refusal{Code: fsm.ErrConflict, Field: fieldSite, Value: backendID, Message: reason}
}

// OutOfReach reports whether an error of [Host.Reaches] is about that site itself, and not
// about the other one, the service or the question. A service that does not reach the
// target could not follow a failover either.
func OutOfReach(err error, backendID string) bool {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	return ok && refusal.Field == fieldSite && refusal.Value == backendID
}
