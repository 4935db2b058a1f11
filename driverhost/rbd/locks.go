//go:build ceph

package rbd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// refuseSilentOwner returns [errSilentOwner] if a client holds an image's lock, but no longer watches the
// image. It may be a paused server, and librbd would blocklist it to take the lock. A killed driver does not count.
func (p *pool) refuseSilentOwner(image *rbd.Image) error {
	silent, err := p.unknownSilentOwners(image)
	if err == nil && len(silent) > 0 {
		return errSilentOwner
	}
	return err
}

// driversAttribute of an image's header names the last drivers that have announced to take its lock, newest first.
const driversAttribute = "lockstep.drivers"

// unknownSilentOwners returns the silent owners of an image's lock that are not known to be drivers.
func (p *pool) unknownSilentOwners(image *rbd.Image) ([]string, error) {
	_, silent, err := p.lockOwners(image)
	if err != nil || len(silent) == 0 {
		return nil, err
	}
	drivers, err := p.headerAttribute(image, driversAttribute)
	return allBut(strings.Fields(drivers)).filter(silent), err
}

// announceLock precedes work that takes the lock of an image regularly. If the driver is killed as the owner, and no
// server writes, that lock stays. The announcement lets the next driver break it. It returns [errSilentOwner] for any other.
func (p *pool) announceLock(image *rbd.Image) error {
	const maxDrivers = 8
	if err := p.refuseSilentOwner(image); err != nil {
		return err
	}
	stored, err := p.headerAttribute(image, driversAttribute)
	if err != nil {
		return err
	}
	own := fmt.Sprintf("client.%d", p.conn.GetInstanceID())
	drivers := strings.Fields(stored)
	if slices.Contains(drivers, own) {
		return nil
	}

	id, err := image.GetId()
	if err != nil {
		return err
	}
	drivers = append([]string{own}, drivers[:min(len(drivers), maxDrivers-1)]...)
	return p.writeRecord(cls.Header(id), func(op *rados.WriteOp) {
		op.AssertExists()
		op.SetXattr(driversAttribute, []byte(strings.Join(drivers, " ")))
	})
}

// lockOwners returns the clients that have locked an image: those that still watch it, and those that do not.
//
// One check can mistake a client that has just closed the image, as rbd-mirror does again and again before
// a first copy. So it returns silent owners only if each of three checks finds one.
func (p *pool) lockOwners(image *rbd.Image) (answering, silent []string, err error) {
	const (
		checks = 3
		pause  = 500 * time.Millisecond
	)
	check := func(i *rbd.Image) (err error) {
		answering, silent, err = lockOwnersNow(i)
		return err
	}
	err = check(image)
	for n := 1; n < checks && err == nil && len(silent) > 0; n++ {
		time.Sleep(pause) //nolint:forbidigo // a second in all, between calls of librbd that cannot be cancelled either
		err = p.viewImage(image.GetName(), check)
	}
	return answering, silent, err
}

// lockOwnersNow is one check of [pool.lockOwners]. librbd lists the locks as they were when the image was
// opened, so another check needs another handle.
func lockOwnersNow(image *rbd.Image) (answering, silent []string, err error) {
	_, owners, err := image.ListLockers()
	if err != nil {
		return nil, nil, err
	}
	watchers, err := image.ListWatchers()
	for _, owner := range owners {
		isOwner := func(w rbd.ImageWatcher) bool { return owner.Client == fmt.Sprintf("client.%d", w.Id) }
		if slices.ContainsFunc(watchers, isOwner) {
			answering = append(answering, owner.Client)
		} else {
			silent = append(silent, owner.Client)
		}
	}
	return answering, silent, err
}
