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

// fenceStall is for how long a forced failover lets the closing of the old site make no progress.
// It outlasts a request's timeout, because a site that stays open takes writes that are lost.
const fenceStall = operationTimeout + 5*time.Second

// CloseSite implements [driverhost.Driver]. The images of a site that returns after a forced
// failover are still primary, and Ceph does not close them. A group that works at the site stays
// open: a failover of the backend that was refused leaves it there.
func (d *Driver) CloseSite(ctx context.Context, req driverhost.SiteRequest) error {
	s, err := d.inactiveSite(req)
	if err != nil {
		return err
	}
	return d.fence(ctx, s, fenceRequest{token: req.Token, wholeBackend: true, images: allBut(d.imagesOfGroupsAt(s.id, req.Volumes))})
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

// fenceRequest says what to close at a site.
type fenceRequest struct {
	token        driverhost.Token
	failover     string // empty if no promotion follows
	wholeBackend bool   // the backend leaves the site, and not only groups
	images       imageSet
}

// fence closes a site: its record refuses lower tokens, its clients are cut off, and its
// images are demoted. Clients are cut off first, because a demotion waits 30 s for a client
// that is stopped. An [unreadableError] means that only such images are left.
func (d *Driver) fence(ctx context.Context, s *site, c fenceRequest) error {
	return s.withPool(ctx, func(p *pool) error {
		if err := p.checkIdentity(s.boundIdentity()); err != nil {
			return err
		}
		if err := p.admitToken(ctx, c.token, func(r *siteRecord) { r.Open = r.Open && !c.wholeBackend }); err != nil {
			return err
		}
		images, err := p.readMirroredOrUnreadable(ctx, c.images)
		if err != nil {
			return err
		}
		p.markUnreadable(ctx, images, primaryNames(images))
		open := primaryNames(images)
		if err := d.withClientsBlocklisted(ctx, p, open, func() error { return d.demoteAll(ctx, p, open, c.failover) }); err != nil {
			return err
		}
		if err := firstUnreadable(images); err != nil {
			return err
		}
		listed, err := p.readRoster() // those that were demoted already
		if err != nil {
			return err
		}
		return p.removeFromRoster(c.images.filter(slices.Collect(maps.Keys(listed)))...)
	})
}

// withClientsBlocklisted cuts off the clients of images for good, and then calls do, which may break their locks.
func (d *Driver) withClientsBlocklisted(ctx context.Context, p *pool, images []string, do func() error) error {
	if err := d.blocklistClients(ctx, p, images, atOldSite); err != nil {
		return err
	}
	// Ceph would blocklist the owner of a lock again, for only an hour. With another
	// rbd_blocklist_expire_seconds, Ceph 16 breaks no lock at all.
	const again = "rbd_blocklist_on_break_lock"
	p.breaking.Lock()
	defer p.breaking.Unlock()
	if err := p.conn.SetConfigOption(again, "false"); err != nil {
		return fmt.Errorf("set %s: %w", again, err)
	}
	return errors.Join(do(), p.conn.SetConfigOption(again, "true"))
}

// fenceWithTimeout is fence for a site that may be lost. It returns after [fenceStall] if the
// site hangs. A request that is still on its way can only close the site.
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
