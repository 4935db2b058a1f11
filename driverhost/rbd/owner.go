//go:build ceph

package rbd

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// ownerPrefix begins the metadata keys that record the transfers of an image's volume. It contains the
// image's name, because a clone inherits metadata. Each transfer has its own key, so a delayed call
// cannot overwrite a later transfer.
func ownerPrefix(i *rbd.Image) string { return "lockstep.owner." + i.GetName() + "." }

// RecordOwner implements [driverhost.OwnerKeeper].
func (d *Driver) RecordOwner(ctx context.Context, req driverhost.OwnerRequest) error {
	ctx = allowLockBreaking(ctx)
	owner, err := json.Marshal(req.Owner)
	if err != nil {
		return err
	}
	return d.withToken(ctx, req.Token, req.Volume, func(p *pool) error {
		err := p.withImage(d.imageOf(req.Volume), func(i *rbd.Image) error {
			return i.SetMetadata(fmt.Sprint(ownerPrefix(i), req.Owner.Since), string(owner))
		})
		if cephCode(err) == codeNotFound {
			return nil
		}
		return err
	})
}

// ownerOf returns the last owner that was recorded for an image, or zero.
func ownerOf(i *rbd.Image) (last driverhost.Owner, err error) {
	all, err := i.ListMetadata()
	for key, value := range all {
		if !strings.HasPrefix(key, ownerPrefix(i)) {
			continue
		}
		var o driverhost.Owner
		if err := json.Unmarshal([]byte(value), &o); err != nil {
			return last, fmt.Errorf("metadata %s: %w", key, err)
		}
		if o.Since > last.Since {
			last = o
		}
	}
	return last, err
}
