//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// This file keeps paused servers locked out. Whoever needs the lock of such a server breaks it, and blocklists
// the server for an hour. Nothing can prolong that entry, and the driver may not remove it. So the driver
// blocklists the server first where it can, and otherwise adds a new entry when Ceph's has ended.

// exclusiveLockName is the name of an image's exclusive lock on its header.
const exclusiveLockName = "rbd_lock"

// cutOffPausedServers waits for the clients of images that do not answer. It blocklists those that Ceph gives up
// on, which librbd would do too if they have the lock.
func (d *Driver) cutOffPausedServers(ctx context.Context, p *pool, names []string) error {
	images, err := p.listMirrored()
	if err != nil {
		return err
	}

	names = filterImages(names, func(name string) bool { return images[name].ID != "" })
	return errors.Join(inParallelN(parallelCommits, names, withProgress(ctx, func(name string) error {
		paused, err := p.awaitSilentServers(ctx, images[name])
		if err != nil {
			return fmt.Errorf("check the clients of %s: %w", name, err)
		}
		if len(paused) == 0 {
			return nil
		}
		return d.blocklistAll(ctx, p, paused, atOldSite)
	}))...)
}

// awaitSilentServers returns the addresses of an image's servers that have not answered until Ceph dropped their watches.
func (p *pool) awaitSilentServers(ctx context.Context, image mirroredImage) (paused []string, err error) {
	silent, err := p.silentServers(image)
	if err != nil || len(silent) == 0 {
		return nil, err
	}

	// Ask again until each silent server has answered, or Ceph has dropped its watch.
	err = retry(ctx, deadClientTimeout, func() (again bool, err error) {
		answered, late, err := p.notifyClients(image.ID, cls.Ping())
		if err != nil {
			return false, err
		}
		driverhost.ReportProgress(ctx)
		maps.DeleteFunc(silent, func(id uint64, _ string) bool { return answered[id] })
		for id, address := range silent {
			if late[id] {
				return true, fmt.Errorf("client %s is connected, but does not answer: end its server, and fail over again", address)
			}
		}
		return false, nil
	})
	return slices.Collect(maps.Values(silent)), err
}

// silentServers returns the addresses of the servers that have opened or locked an image and do not answer, by client id.
func (p *pool) silentServers(image mirroredImage) (map[uint64]string, error) {
	// A client that closes the image meanwhile has given up its lock, so the lock is read last.
	answered, late, err := p.notifyClients(image.ID, cls.Ping())
	if err != nil {
		return nil, err
	}
	lock, err := p.io.ListLockers(cls.Header(image.ID), exclusiveLockName)
	if err != nil {
		return nil, err
	}
	hasSilentOwner := slices.ContainsFunc(lock.Clients, func(owner string) bool { return !answered[clientID(owner)] })
	if len(late) == 0 && !hasSilentOwner {
		return nil, nil
	}

	// Few images get here, so only these are opened for the addresses.
	silent := map[uint64]string{}
	err = p.viewImage(image.name, func(i *rbd.Image) error {
		_, unwatching, err := p.lockOwners(i)
		if err != nil {
			return err
		}
		for n, owner := range lock.Clients {
			if slices.Contains(unwatching, owner) {
				silent[clientID(owner)] = lock.Addrs[n]
			}
		}

		watchers, err := p.otherWatchers(i)
		for _, w := range watchers {
			if late[uint64(w.Id)] {
				silent[uint64(w.Id)] = w.Addr
			}
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	// Mirror daemons are not servers.
	daemons, err := p.daemonsWatching(cls.MirroringObject)
	maps.DeleteFunc(silent, func(id uint64, _ string) bool { return daemons[id] })
	return silent, err
}

// clientID returns the number in a name such as "client.4123", or 0.
func clientID(name string) (id uint64) {
	_, _ = fmt.Sscanf(name, "client.%d", &id)
	return id
}

// expiringObject maps the address of each blocklist entry that must be renewed to the end of that entry.
const expiringObject = "lockstep.blocklist"

// endsSoon reports whether a blocklist entry may end before a paused server resumes.
func endsSoon(end time.Time) bool { return time.Until(end) < 30*24*time.Hour }

// isBeforeEnd reports whether an entry cannot have expired yet, even if the monitors' clock is ahead.
func isBeforeEnd(recorded string) bool {
	const clockSkew = 5 * time.Minute
	end, _ := time.Parse(time.RFC3339, recorded) // in doubt, the client stays locked out
	return time.Until(end) > clockSkew
}

// recordExpiringEntries lists the site's short blocklist entries for [Driver.renewBlocklists]. Nothing says which
// image a client had, so it lists those of all single clients. One that is alive has replaced its connection.
func (p *pool) recordExpiringEntries() error {
	ends, err := p.readBlocklist()
	if err != nil {
		return err
	}
	expiring := map[string][]byte{}
	for address, end := range ends {
		if endsSoon(end) {
			expiring[address] = []byte(end.Format(time.RFC3339))
		}
	}
	if len(expiring) == 0 {
		return nil
	}
	if err := p.writeRecord(expiringObject, func(op *rados.WriteOp) { op.SetOmap(expiring) }); err != nil {
		return fmt.Errorf("add to %s: %w", expiringObject, err)
	}
	return nil
}

// renewBlocklists blocklists the recorded clients again whose entries have ended, at each site that answers.
func (d *Driver) renewBlocklists(ctx context.Context) error {
	ctx = allowLockBreaking(ctx)
	var errs []error
	for _, s := range d.sites {
		recorded := s.expiringEntries(ctx)
		if len(recorded) == 0 {
			continue
		}
		_, err := runCancellable(ctx, func() (struct{}, error) {
			return struct{}{}, s.withPool(ctx, func(p *pool) error { return d.renewBlocklist(ctx, p, recorded) })
		})
		if err != nil {
			errs = append(errs, fmt.Errorf("renew the blocklist of site %s: %w", s.id, err))
		}
	}
	return errors.Join(errs...)
}

// expiringEntries returns the map of [expiringObject], or nil if the site does not answer.
func (s *site) expiringEntries(ctx context.Context) map[string]string {
	if s.isOverdue() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	recorded, _ := runCancellable(ctx, func() (recorded map[string]string, err error) { // Sites reports a lost site
		err = s.withPool(ctx, func(p *pool) error {
			recorded, err = p.readOmap(expiringObject)
			return err
		})
		return recorded, err
	})
	return recorded
}

// renewBlocklist adds the entries that have ended. An address stays on record until the site shows a long entry for
// it, or an operator removes its entry. That client is alive and needed, and may never have used an image of the pool.
func (d *Driver) renewBlocklist(ctx context.Context, p *pool, recorded map[string]string) error {
	ends, err := p.readBlocklist()
	if err != nil {
		return err
	}
	var ended, finished []string
	for address, recordedEnd := range recorded {
		switch end, isListed := ends[address]; {
		case !isListed && !isBeforeEnd(recordedEnd):
			ended = append(ended, address)
		case !isListed, !endsSoon(end):
			finished = append(finished, address)
		}
	}

	if len(ended) > 0 {
		if err := d.blocklistAll(ctx, p, ended, atOldSite); err != nil {
			return err
		}
	}
	if len(finished) == 0 {
		return nil
	}
	return p.writeRecord(expiringObject, func(op *rados.WriteOp) { op.RmOmapKeys(finished) })
}
