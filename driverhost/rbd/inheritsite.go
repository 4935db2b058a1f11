//go:build ceph

package rbd

import (
	"context"
	"fmt"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// inheritedKey is in the metadata of a pool that came from Cinder, and may go back to it.
const inheritedKey = "lockstep.inherited"

// inheritSite records that Cinder has left the volumes at a site, whatever an earlier deployment
// has recorded. It changes no image. The other site may be lost.
func (d *Driver) inheritSite(ctx context.Context, s *site, p *pool, token driverhost.Token) error {
	open := func(r *siteRecord) {
		r.Open = true
		r.Since = token
	}
	if err := p.markInherited(ctx, token, open); err != nil {
		return err
	}
	other := d.otherSite(s.id)
	if other == nil || checkReachable(ctx, other) != nil {
		return nil //nolint:nilerr // Inherit reports a lost site
	}
	return other.withPool(ctx, func(p *pool) error {
		if err := p.checkIdentity(other.boundIdentity()); err != nil {
			return err
		}
		return p.markInherited(ctx, token, func(r *siteRecord) { r.Open = false })
	})
}

// markInherited admits the token, and sets [inheritedKey].
func (p *pool) markInherited(ctx context.Context, token driverhost.Token, change func(*siteRecord)) error {
	if err := p.admitToken(ctx, token, change); err != nil {
		return err
	}
	if err := rbd.SetPoolMetadata(p.io, inheritedKey, "true"); err != nil {
		return fmt.Errorf("set %s of the pool: %w", inheritedKey, err)
	}
	return nil
}

func (p *pool) isInherited() (bool, error) {
	_, err := rbd.GetPoolMetadata(p.io, inheritedKey)
	if err != nil && cephCode(err) != codeNotFound {
		return false, fmt.Errorf("read %s of the pool: %w", inheritedKey, err)
	}
	return err == nil, nil
}

// admitResync admits the token of a resync at an old site. If that site has missed the import from Cinder,
// it also gets [inheritedKey].
func (p *pool) admitResync(ctx context.Context, token driverhost.Token, active *site) error {
	var inherited bool
	err := active.withPool(ctx, func(p *pool) (err error) {
		inherited, err = p.isInherited()
		return err
	})
	switch {
	case err != nil:
		return err
	case inherited:
		return p.markInherited(ctx, token, nil)
	}
	return p.admitToken(ctx, token, nil)
}

// protectIfInherited protects a snapshot of an inherited pool or of rbddriver.py, or Cinder could not
// copy it. Other pools may have members of earlier releases, which could not delete it then.
func (p *pool) protectIfInherited(image *rbd.Image, snapshot string) error {
	if inherited, err := p.isInherited(); !inherited && !p.forCinder {
		return err
	}
	if err := image.GetSnapshot(snapshot).Protect(); err != nil && cephCode(err) != codeBusy { // busy: it is protected
		return fmt.Errorf("protect %s of %s: %w", snapshot, image.GetName(), err)
	}
	return nil
}
