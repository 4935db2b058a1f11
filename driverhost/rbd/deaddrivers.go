//go:build ceph

package rbd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// This file releases the locks of dead drivers. Ceph notices a dead client only after 30 s, and a guest's writes
// would wait for so long. Every driver therefore watches the entries in [driversObject]. That needs nothing from
// the dead driver's node, so it also covers a power loss, a frozen process and a network partition.

const (
	// readDriversEvery is how often a driver reads the entries.
	readDriversEvery = 400 * time.Millisecond
	// deadAfterReads is how many reads in a row must find an entry unchanged. It is no duration, because an
	// OSD that delays the renewals also delays the reads.
	deadAfterReads = 4
	// lastReadWithin is how long a closing driver waits for such a read.
	lastReadWithin = 200 * time.Millisecond
	// deadDriverBlocklist is how long a dead driver stays blocklisted. librbd chooses the same time.
	deadDriverBlocklist = time.Hour
)

// watchDrivers releases the locks of dead drivers at the sites in use, until the driver is closed.
func (d *Driver) watchDrivers() {
	if !librbdSparesLocks() {
		d.log.Warn("this librbd cannot be kept from breaking locks: background work may blocklist a guest that stalls for 30 s while it runs")
	}

	ctx, stop := context.WithCancel(context.Background()) //nolint:forbidigo // it ends with the driver, not with a call
	d.stopWatching = stop
	d.watchEnded = map[*site]chan struct{}{}
	for _, s := range d.sites {
		ended := make(chan struct{})
		d.watchEnded[s] = ended
		go func() {
			defer close(ended)
			d.watchDriversAt(ctx, s)
		}()
	}
}

// awaitWatch reports whether the stopped watch of a site has ended. If it has not, the site does not answer its
// last request. That cannot be cancelled, and ends with its timeout or with the process.
func (d *Driver) awaitWatch(s *site) bool {
	ended, isWatched := d.watchEnded[s]
	if !isWatched {
		return true
	}
	select {
	case <-ended:
		return true
	case <-time.After(lastReadWithin):
		return false
	}
}

func (d *Driver) watchDriversAt(ctx context.Context, s *site) {
	ctx = allowLockBreaking(ctx)
	var seen seenEntries
	for sleep.For(ctx, readDriversEvery) == nil {
		if !d.isInUse(s) || s.connectedPool() == nil {
			seen = nil
			continue
		}

		// After an error the count begins again. Sites reports a lost site.
		last := seen
		seen = nil
		_ = s.withPool(ctx, func(p *pool) (err error) {
			seen, err = d.releaseDeadDrivers(p, last)
			return err
		})
	}
}

// seenEntries is the last read of [driversObject], by client name.
type seenEntries map[string]seenEntry

type seenEntry struct {
	value     string
	unchanged int // for how many reads
}

// releaseDeadDrivers reads the entries, and releases the locks of those drivers that have stopped renewing theirs.
func (d *Driver) releaseDeadDrivers(p *pool, last seenEntries) (seenEntries, error) {
	stored, err := p.readOmap(driversObject)
	if err != nil {
		return nil, err
	}

	next := seenEntries{}
	for client, value := range stored {
		entry := seenEntry{value: value}
		if last[client].value == value {
			entry.unchanged = last[client].unchanged + 1
		}
		if entry.unchanged < deadAfterReads {
			next[client] = entry
			continue
		}

		var dead driverEntry
		err := json.Unmarshal([]byte(value), &dead)
		if err == nil {
			err = p.releaseLocksOf(client, dead)
		}
		log := d.log.With("client", client, "host", dead.Host, "pid", dead.PID)
		if err != nil {
			log.Warn("locks of an unresponsive driver not released", "error", err)
		} else {
			log.Warn("blocklisted an unresponsive driver, and released its locks")
		}
	}
	return next, nil
}

// releaseLocksOf blocklists a driver, and then breaks its locks. Several drivers may do that at once.
func (p *pool) releaseLocksOf(client string, entry driverEntry) error {
	// The blocklist also ends the driver's watches, each of which would delay the guest's notifications by 5 s.
	if err := p.blocklist(entry.Address, deadDriverBlocklist); err != nil {
		return err
	}
	if err := p.conn.WaitForLatestOSDMap(); err != nil {
		return err
	}

	errs := inParallelN(parallelCommits, entry.Images, func(id string) error { return p.releaseLock(id, client) })
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return p.removeDriverEntry(client)
}

// releaseLock breaks the lock of an image if a blocklisted client has it.
func (p *pool) releaseLock(imageID, client string) error {
	header := cls.Header(imageID)
	lock, err := p.io.ListLockers(header, exclusiveLockName)
	if cephCode(err) == codeNotFound {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the lock of image %s: %w", imageID, err)
	}
	if i := slices.Index(lock.Clients, client); i >= 0 {
		if _, err := p.deletions.io.BreakLock(header, exclusiveLockName, client, lock.Cookies[i]); err != nil {
			return fmt.Errorf("break the lock of image %s: %w", imageID, err)
		}
	}

	// A guest whose request the driver has acknowledged would ask again only after 10 s.
	_, _, _ = p.io.NotifyWithTimeout(header, cls.LockReleased(), time.Second)
	return nil
}
