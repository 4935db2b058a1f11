//go:build ceph

package rbd

import (
	"fmt"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"
)

func (p *pool) refuseSilentOwner(image *rbd.Image) error {
	_, silent, err := p.lockOwners(image)
	if err == nil && len(silent) > 0 {
		return errSilentOwner
	}
	return err
}

// lockOwners returns the clients that have locked an image, by whether Ceph still hears from them.
// One look can mistake a client that has just closed the image, as rbd-mirror does again and again
// before a first copy. So an owner counts as silent only if every look finds one.
func (p *pool) lockOwners(image *rbd.Image) (answering, silent []string, err error) {
	const looks, pause = 3, 500 * time.Millisecond
	look := func(i *rbd.Image) (err error) {
		answering, silent, err = lockOwnersNow(i)
		return err
	}
	err = look(image)
	for n := 1; n < looks && err == nil && len(silent) > 0; n++ {
		time.Sleep(pause) //nolint:forbidigo // a second in all, between calls of librbd that cannot be cancelled either
		err = p.viewImage(image.GetName(), look)
	}
	return answering, silent, err
}

// lockOwnersNow is one look. librbd lists the locks as they were when the image was opened, so
// another look needs another handle.
func lockOwnersNow(image *rbd.Image) (answering, silent []string, err error) {
	_, owners, err := image.ListLockers()
	if err != nil {
		return nil, nil, err
	}
	watchers, err := image.ListWatchers()
	for _, o := range owners {
		if slices.ContainsFunc(watchers, func(w rbd.ImageWatcher) bool { return o.Client == fmt.Sprintf("client.%d", w.Id) }) {
			answering = append(answering, o.Client)
		} else {
			silent = append(silent, o.Client)
		}
	}
	return answering, silent, err
}
