//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// siteRole says why the clients of a site are blocklisted, which decides who and for how long.
type siteRole int

const (
	atTarget  siteRole = iota // the site is being promoted
	atOldSite                 // the site is being demoted
)

// blocklistDuration returns how long a client stays blocklisted.
func (role siteRole) blocklistDuration() time.Duration {
	if role == atTarget {
		return 5 * time.Minute // longer than a driver process lives after its lease
	}

	// The entry must outlive every server. One that is paused or cut off sends its writes
	// again when it wakes, and the OSDs take them even if the image is demoted. An entry
	// costs little, and no other client gets the same address.
	return 365 * 24 * time.Hour
}

// blocklistClients blocklists every other client that uses the images.
//
// The mirror daemon of the site locks the images that it replays. If it cannot reach the
// other site, it keeps the locks, and the images stay read-only although their promotion
// has succeeded. The daemon starts again by itself. An executor that was killed also seems
// to use its images for another 30 s, and each change of them waits 10 s for its answer.
//
// An [unreadableError] means that the clients of all other images are blocklisted.
func (d *Driver) blocklistClients(ctx context.Context, p *pool, images []string, role siteRole) error {
	// At a site that is being demoted, the mirror daemons only read, and must fetch the last writes.
	var readers map[uint64]bool
	if role == atOldSite {
		readers, _ = p.daemonsWatching(cls.MirroringObject) // to blocklist them too is safe
	}

	// Collect the addresses of the clients.
	var mu sync.Mutex
	clients := map[string]bool{}
	var unreadable error
	errs := inParallel(images, withProgress(ctx, func(name string) error {
		found, err := unlessUnreadable(ctx, p, name, func(context.Context) ([]string, error) { return p.clientsOf(name, readers) })
		mu.Lock()
		defer mu.Unlock()
		if isUnreadable(err) {
			unreadable = fmt.Errorf("list the clients of %s: %w", name, err)
			return nil
		}
		for _, address := range found {
			clients[address] = true
		}
		return err
	}))
	if err := errors.Join(errs...); err != nil {
		return err
	}

	return cmp.Or(d.blocklistAll(ctx, p, slices.Sorted(maps.Keys(clients)), role), unreadable)
}

// blocklistAll blocklists clients all at once. The monitors put commands that arrive together into one OSD map.
func (d *Driver) blocklistAll(ctx context.Context, p *pool, addresses []string, role siteRole) error {
	began := time.Now()
	errs := inParallelN(blocklistAtOnce, addresses, withProgress(ctx, func(address string) error {
		d.log.Info("blocklisting a client of the volumes", "address", address)
		return p.blocklist(address, role.blocklistDuration())
	}))
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	if err := p.conn.WaitForLatestOSDMap(); err != nil {
		return err
	}

	for _, address := range addresses {
		p.blocklistedUntil.Store(address, began.Add(role.blocklistDuration()))
	}
	return nil
}

// hasOtherClients reports whether another client watches an image, or has its lock and is not blocklisted.
func (p *pool) hasOtherClients(image *rbd.Image) (bool, error) {
	_, owners, err := image.ListLockers()
	if err != nil {
		return false, fmt.Errorf("list the locks of %s: %w", image.GetName(), err)
	}
	for _, owner := range owners {
		entry, _ := p.blocklistedUntil.Load(owner.Addr)
		if until, _ := entry.(time.Time); time.Now().After(until) {
			return true, nil
		}
	}

	watchers, err := p.otherWatchers(image)
	return len(watchers) > 0, err
}

// blocklistAtOnce is how many blocklist commands are in flight. Each occupies a thread.
const blocklistAtOnce = 256

// daemonsWatching returns the client ids of the mirror daemons that watch an object. A daemon that
// answers late counts too. If it is dead, Ceph drops its watch within 30 s.
func (p *pool) daemonsWatching(object string) (map[uint64]bool, error) {
	answered, late, err := p.io.NotifyWithTimeout(object, cls.Ping(), time.Second)
	daemons := map[uint64]bool{}
	for _, daemon := range answered {
		daemons[uint64(daemon.NotifierID)] = true
	}
	for _, daemon := range late {
		daemons[uint64(daemon.NotifierID)] = true
	}
	if len(daemons) > 0 || cephCode(err) == codeNotFound {
		return daemons, nil
	}
	return nil, err
}

// clientsOf returns the addresses of the other clients that have locked or opened an image.
// It omits readers that hold no lock, and returns none if the image does not exist.
func (p *pool) clientsOf(name string, readers map[uint64]bool) (addresses []string, err error) {
	own := p.conn.GetInstanceID()
	err = p.viewImage(name, func(i *rbd.Image) error {
		_, owners, err := i.ListLockers()
		if err != nil {
			return fmt.Errorf("list the locks of %s: %w", name, err)
		}
		for _, o := range owners {
			if o.Client != fmt.Sprintf("client.%d", own) {
				addresses = append(addresses, o.Addr)
			}
		}

		watchers, err := i.ListWatchers()
		if err != nil {
			return fmt.Errorf("list the clients of %s: %w", name, err)
		}
		for _, w := range watchers {
			if uint64(w.Id) != own && !readers[uint64(w.Id)] {
				addresses = append(addresses, w.Addr)
			}
		}
		return nil
	})
	if cephCode(err) == codeNotFound {
		err = nil
	}
	return addresses, err
}

// otherWatchers returns the other clients that have an image open for writing.
func (p *pool) otherWatchers(image *rbd.Image) ([]rbd.ImageWatcher, error) {
	watchers, err := image.ListWatchers()
	if err != nil {
		return nil, fmt.Errorf("list the clients of %s: %w", image.GetName(), err)
	}
	own := p.conn.GetInstanceID()
	return slices.DeleteFunc(watchers, func(w rbd.ImageWatcher) bool { return uint64(w.Id) == own }), nil
}

// notifyWithin is how long a client may take to answer a notification. librbd allows as much.
const notifyWithin = 5 * time.Second

// notifyClients sends a notification to the watchers of an image. It returns the ids of those that answer in time,
// and of the others.
func (p *pool) notifyClients(imageID string, notification []byte) (answered, late map[uint64]bool, err error) {
	answers, timeouts, err := p.io.NotifyWithTimeout(cls.Header(imageID), notification, notifyWithin)
	if err != nil && len(timeouts) == 0 {
		return nil, nil, fmt.Errorf("notify the clients of image %s: %w", imageID, err)
	}
	answered = map[uint64]bool{}
	for _, answer := range answers {
		answered[uint64(answer.NotifierID)] = true
	}
	late = map[uint64]bool{}
	for _, timeout := range timeouts {
		late[uint64(timeout.NotifierID)] = true
	}
	return answered, late, nil
}

// readBlocklist returns the single clients that the site has blocklisted, each with the end of its entry.
func (p *pool) readBlocklist() (map[string]time.Time, error) {
	listing, _, err := p.conn.MonCommand([]byte(`{"prefix": "osd blocklist ls"}`))
	if err != nil {
		return nil, fmt.Errorf("read the blocklist: %w", err)
	}
	return parseBlocklist(string(listing)), nil
}

// blocklist adds an entry for a client's address. Ceph keeps the end of an existing entry, and reports success.
func (p *pool) blocklist(address string, blocked time.Duration) error {
	if !p.mayBreakLocks() {
		return fmt.Errorf("blocklist %s: %w", address, errBackgroundWork)
	}
	command := fmt.Appendf(nil, `{"prefix": "osd blocklist", "blocklistop": "add", "addr": %q, "expire": %.1f}`,
		address, blocked.Seconds()) // Ceph refuses a number without a point
	if _, _, err := p.conn.MonCommand(command); err != nil {
		return fmt.Errorf("blocklist %s: %w", address, err)
	}
	return nil
}
