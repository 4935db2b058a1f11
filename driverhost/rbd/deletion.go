//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Ceph's clients hold back every write to a full pool, even a deletion. With the flag FULL_TRY they
// send it, and the OSD refuses only what would grow the pool. librbd then ignores a refused journal
// entry, and overwrites in place succeed. So only deletions get the flag.

// evenIfFull lets a write grow a full pool. It is only for the driver's small records.
const evenIfFull = rados.OperationFullTry | rados.OperationFullForce

// trashObject lists the images in the trash. librbd moves each image there while it removes it.
const trashObject = "rbd_trash"

// resendObject is the object whose map lists the snapshots that were deleted while their journal was
// full. The replicas still have them. A key is IMAGE-ID@SNAPSHOT, and its value is the snapshot's id.
const resendObject = "lockstep.resend"

// openForDeletions returns the same pool with FULL_TRY.
func (p *pool) openForDeletions(name string) (*pool, error) {
	io, err := p.conn.OpenIOContext(name)
	if err != nil {
		return nil, err
	}
	if err := io.SetPoolFullTry(); err != nil {
		io.Destroy()
		return nil, err
	}
	return &pool{
		naming: p.naming, conn: p.conn, io: io, identity: p.identity, user: p.user, backend: p.backend,
		kind: p.kind, openImages: p.openImages, unreadable: p.unreadable, ordinary: p,
	}, nil
}

// writeRecord changes one of the driver's small objects, even in a full pool.
func (p *pool) writeRecord(object string, change func(*rados.WriteOp)) error {
	op := rados.CreateWriteOp()
	defer op.Release()
	change(op)
	return op.Operate(p.io, object, evenIfFull)
}

// prepareRemoval makes sure that a full pool lets the image of a volume be removed.
func (p *pool) prepareRemoval(v driverhost.Volume) error {
	space, err := p.readSpace()
	if err != nil || space.blocksMetadata() == nil {
		return err
	}
	err = p.writeRecord(trashObject, func(op *rados.WriteOp) { op.Create(rados.CreateIdempotent) })
	if err != nil {
		return fmt.Errorf("create %s: %w", trashObject, err)
	}
	return p.refuseBlockedOwner(v, space)
}

// refuseBlockedOwner refuses an image whose lock another client holds in a full pool. librbd would
// wait for that client, which can neither do the work nor release the lock. An attached volume's
// client may also be unable to renew its watch, and librbd would blocklist it as dead.
func (p *pool) refuseBlockedOwner(v driverhost.Volume, space siteSpace) error {
	full := space.blocksMetadata()
	if full == nil {
		return nil
	}

	var owners []string
	err := p.viewImage(p.imageOf(v), func(i *rbd.Image) error {
		answering, silent, err := p.lockOwners(i)
		owners = answering
		if v.Status == "in-use" {
			owners = append(owners, silent...)
		}
		return err
	})
	if len(owners) > 0 {
		return fmt.Errorf("%w: %s holds the lock of %s, and waits for space: %s", driverhost.ErrBusy, owners[0], p.imageOf(v), full.Error())
	}
	if cephCode(err) == codeNotFound {
		return nil
	}
	return err
}

// deleteSnapshot removes a user's snapshot, also from a full pool.
func (p *pool) deleteSnapshot(ctx context.Context, v driverhost.Volume, snapshot string) error {
	before, err := p.readSpace()
	if err != nil {
		return err
	}
	if err := p.refuseBlockedOwner(v, before); err != nil {
		return err
	}
	return p.deletions.withImage(p.imageOf(v), func(i *rbd.Image) error {
		entry, err := resendEntry(i, snapshot)
		if err != nil {
			return err
		}

		// The entry comes first, so that it survives a crash. The pool may also fill up meanwhile.
		if err := p.noteResend(entry, before); err != nil {
			return err
		}
		// A full pool needs the space now. Verification repairs what that costs a first copy.
		if before.blocksData() != nil {
			if err := removeSnapshotNow(i, snapshot); err != nil && !errors.Is(err, driverhost.ErrBusy) {
				return err
			}
		}
		if err := p.deletions.removeParentSnapshot(ctx, i, snapshot); err != nil || entry == nil {
			return err
		}
		after, err := p.readSpace()
		if err != nil {
			return err
		}
		return p.noteResend(entry, after)
	})
}

// resendEntry returns the entry of a snapshot in [resendObject]. It is nil unless the image has the
// snapshot and journal mirroring.
func resendEntry(image *rbd.Image, snapshot string) (map[string][]byte, error) {
	mode, err := modeOf(image)
	if err != nil || mode != Journal {
		return nil, err
	}
	imageID, err := image.GetId()
	if err != nil {
		return nil, err
	}
	snapshotID, err := snapshotIDOf(image, snapshot)
	if err != nil || snapshotID == "" {
		return nil, err
	}
	return map[string][]byte{imageID + "@" + snapshot: []byte(snapshotID)}, nil
}

// snapshotIDOf returns "" if the image has no such snapshot.
func snapshotIDOf(image *rbd.Image, name string) (string, error) {
	all, err := image.GetSnapshotNames()
	i := slices.IndexFunc(all, func(s rbd.SnapInfo) bool { return s.Name == name })
	if i < 0 {
		return "", err
	}
	return strconv.FormatUint(all[i].Id, 10), nil
}

// noteResend stores an entry if the journals accept no writes.
func (p *pool) noteResend(entry map[string][]byte, space siteSpace) error {
	if entry == nil || !space.journals.isFull() {
		return nil
	}
	if err := p.writeRecord(resendObject, func(op *rados.WriteOp) { op.SetOmap(entry) }); err != nil {
		return fmt.Errorf("add to %s: %w", resendObject, err)
	}
	return nil
}

// resendDeletions replicates the deletions in [resendObject], once a site has space again.
func (d *Driver) resendDeletions(ctx context.Context, s *site, token driverhost.Token) error {
	if !d.isInUse(s) || s.isOverdue() {
		return nil
	}

	// Most calls end here, with an empty list.
	pending, err := runCancellable(ctx, func() (pending map[string]string, err error) {
		err = s.withPool(ctx, func(p *pool) error {
			pending, err = p.readOmap(resendObject)
			return err
		})
		return pending, err
	})
	if err != nil || len(pending) == 0 {
		return nil //nolint:nilerr // Sites reports a lost site
	}

	return s.withPool(ctx, func(p *pool) error {
		space, err := p.readSpace()
		if err != nil {
			return err
		}
		stillFull := space.blocksData() != nil
		if stillFull {
			return nil //nolint:nilerr // a later call resends them
		}
		if err := p.checkIdentity(s.boundIdentity()); err != nil {
			return err
		}
		return p.withTendLock(func() error { return p.resendAll(ctx, token) })
	})
}

func (p *pool) resendAll(ctx context.Context, token driverhost.Token) error {
	if err := p.admitToken(ctx, token, nil); err != nil {
		return err
	}
	pending, err := p.readOmap(resendObject)
	resendOne := withProgress(ctx, func(key string) error {
		if err := p.resend(key, pending[key]); err != nil {
			return fmt.Errorf("replicate the deletion of %s: %w", key, err)
		}
		return p.writeRecord(resendObject, func(op *rados.WriteOp) { op.RmOmapKeys([]string{key}) })
	})
	errs := []error{err}
	for key := range pending {
		errs = append(errs, resendOne(key))
	}
	return errors.Join(errs...)
}

// resend takes a snapshot under the deleted one's name, and deletes it again. The replica ignores the
// creation, because it has such a snapshot, and replays the deletion. Its snapshot may be protected.
func (p *pool) resend(key, deletedID string) error {
	imageID, name, _ := strings.Cut(key, "@")
	image, closeImage, err := p.openImageByID(imageID)
	if cephCode(err) == codeNotFound {
		return nil
	}
	if err != nil {
		return err
	}
	defer closeImage()

	info, err := image.GetMirrorImageInfo()
	if err != nil || info.State != rbd.MirrorImageEnabled || !info.Primary {
		return err
	}
	currentID, err := snapshotIDOf(image, name)
	if err != nil || currentID == deletedID { // the deletion has failed, so the snapshot must stay
		return err
	}
	if err := p.refuseSilentOwner(image); err != nil {
		return err
	}
	// This snapshot is never read, so it needs none of the precautions of takeSnapshot.
	if _, err := image.CreateSnapshot(name); err != nil && cephCode(err) != codeExists {
		return err
	}
	if err := image.GetSnapshot(name).Protect(); err != nil && cephCode(err) != codeBusy {
		return err
	}
	return removeSnapshot(image, name)
}
