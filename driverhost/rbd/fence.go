//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// fenceStall is how long a forced failover waits for the fencing of the old site without progress. It
// outlasts a request's timeout, because a site that is not fenced accepts writes that will be lost.
const fenceStall = operationTimeout + 5*time.Second

// CloseSite implements [driverhost.Driver]. The images of a site that returns after a forced failover
// are still primary, and Ceph does not demote them. A group that is active at the site stays primary:
// a refused failover of the backend leaves it there.
func (d *Driver) CloseSite(ctx context.Context, req driverhost.SiteRequest) error {
	ctx = allowLockBreaking(ctx)
	s, err := d.inactiveSite(req)
	if err != nil {
		return err
	}
	activeThere := d.imagesOfGroupsAt(s.id, req.Volumes)
	return d.fence(ctx, s, fenceRequest{
		token: req.Token, wholeBackend: true, images: allBut(activeThere), known: d.imagesOf(slices.Concat(req.Volumes, req.Others)),
	})
}

// inactiveSite returns the site of a request, which must not be the active one.
func (d *Driver) inactiveSite(req driverhost.SiteRequest) (*site, error) {
	if req.BackendID == req.ActiveBackendID {
		return nil, fmt.Errorf("site %q is the active one: %w", req.BackendID, fs.ErrInvalid)
	}
	s, err := d.site(req.BackendID)
	if err == nil {
		s.bind(req.Identity)
	}
	return s, err
}

// fenceRequest says what to fence at a site.
type fenceRequest struct {
	token        driverhost.Token
	failover     string // empty if no promotion follows
	wholeBackend bool   // the backend leaves the site, and not only groups
	images       imageSet
	known        []string // the images that the Raft log has for the backend; in Nova's pool, they are claimed
}

// fence stops the writes to images at a site. An [unreadableError] means that only unreadable images
// may still be primary.
func (d *Driver) fence(ctx context.Context, s *site, req fenceRequest) error {
	return s.withPool(ctx, func(p *pool) error {
		// Make the site refuse calls with a lower token.
		if err := p.checkIdentity(s.boundIdentity()); err != nil {
			return err
		}
		err := p.admitToken(ctx, req.token, func(r *siteRecord) {
			if req.wholeBackend {
				r.Open = false
			}
		})
		if err != nil {
			return err
		}

		// Leave the disks of other backends alone, and those that may be theirs.
		if err := p.claim(req.known); err != nil {
			return err
		}
		claimed, err := p.readClaims()
		if err != nil {
			return err
		}
		chosen := imageSet(func(name string) bool { return req.images(name) && claimed.isOwn(name) })

		// Find the primary images that answer.
		images, err := p.readMirroredOrUnreadable(ctx, chosen)
		if err != nil {
			return err
		}
		p.markUnreadable(ctx, images, primaryNames(images))
		primary := primaryNames(images)

		// Blocklist their clients first, because a demotion waits 30 s for a client that is stopped.
		err = d.withClientsBlocklisted(ctx, p, primary, func() error { return d.demoteAll(ctx, p, primary, req.failover) })
		if err != nil {
			return err
		}
		if err := firstUnreadable(images); err != nil {
			return err
		}

		// The roster may still list images that were demoted before this call.
		listed, err := p.readRoster()
		if err != nil {
			return err
		}
		return p.removeFromRoster(chosen.filter(slices.Collect(maps.Keys(listed)))...)
	})
}

// withClientsBlocklisted blocklists the clients of images for a year, and then calls do, which may
// break their locks.
func (d *Driver) withClientsBlocklisted(ctx context.Context, p *pool, images []string, do func() error) error {
	if !p.mayBreakLocks() {
		return errBackgroundWork
	}
	if err := d.blocklistClients(ctx, p, images, atOldSite); err != nil {
		return err
	}

	// When librbd breaks a lock, it would blocklist the owner again, for only an hour. A longer
	// rbd_blocklist_expire_seconds does not help: Ceph 16 then breaks no lock at all.
	const option = "rbd_blocklist_on_break_lock"
	p.breaking.Lock()
	defer p.breaking.Unlock()
	if err := p.conn.SetConfigOption(option, "false"); err != nil {
		return fmt.Errorf("set %s: %w", option, err)
	}
	err := do()
	return errors.Join(err, p.conn.SetConfigOption(option, "true"))
}

// fenceWithTimeout is [Driver.fence] for a site that may be unreachable. It returns after [fenceStall]
// if the site hangs. A request that takes effect later is harmless, because it only fences the site.
func (d *Driver) fenceWithTimeout(ctx context.Context, s *site, c fenceRequest) (driverhost.OldSite, error) {
	if err := checkReachable(ctx, s); err != nil && !s.isSlow() {
		return driverhost.OldSiteUnreachable, err
	}

	ctx, cancel := driverhost.WithProgressTimeout(ctx, fenceStall)
	defer cancel()
	_, err := runCancellable(ctx, func() (struct{}, error) { return struct{}{}, d.fence(ctx, s, c) })
	if err != nil {
		return driverhost.OldSiteOpen, err
	}
	return driverhost.OldSiteFenced, nil
}
