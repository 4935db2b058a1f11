//go:build ceph

package rbd

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

// refuseSilentOwner returns [errSilentOwner] if a client holds an image's lock, but no longer watches the
// image. It may be a stalled guest, so background work cannot have that lock.
func (p *pool) refuseSilentOwner(image *rbd.Image) error {
	_, silent, err := p.lockOwners(image)
	if err == nil && len(silent) > 0 {
		return errSilentOwner
	}
	return err
}

// refuseStalledOwner is [pool.refuseSilentOwner] that also notices an owner which has only just stalled.
// It takes any client that does not answer for the owner.
func (p *pool) refuseStalledOwner(image *rbd.Image) error {
	_, owners, err := image.ListLockers()
	if err != nil || len(owners) == 0 {
		return err
	}
	silent, err := native.SilentWatchers(p.io, image)
	if err != nil {
		return err
	}
	if silent > 0 {
		return errSilentOwner
	}
	return p.refuseSilentOwner(image)
}

// explainKeptLock adds the cause to the error with which librbd fails when it may not break an image's lock.
func (p *pool) explainKeptLock(name string, err error) error {
	code := cephCode(err)
	mayBeLock := !p.mayBreakLocks() && (code == codeReadOnly || code == codeInvalid)
	if mayBeLock && errors.Is(p.viewImage(name, p.refuseSilentOwner), errSilentOwner) {
		return fmt.Errorf("%s %w (%w)", name, errSilentOwner, err)
	}
	return err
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
		err = p.viewAgain(image, check)
	}
	return answering, silent, err
}

// viewAgain is [pool.viewImage] for an image that is open. A handle that was opened by id has no name.
func (p *pool) viewAgain(image *rbd.Image, do func(*rbd.Image) error) error {
	if name := image.GetName(); name != "" {
		return p.viewImage(name, do)
	}
	id, err := image.GetId()
	if err != nil {
		return err
	}
	again, err := rbd.OpenImageByIdReadOnly(p.io, id, rbd.NoSnapshot)
	if err != nil {
		return fmt.Errorf("open image %s: %w", id, err)
	}
	defer func() { _ = again.Close() }()
	return do(again)
}

// hasAnsweringOwner reports whether a client has locked an image, and still watches it.
func hasAnsweringOwner(image *rbd.Image) (bool, error) {
	answering, _, err := lockOwnersNow(image)
	return len(answering) > 0, err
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
