//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// This file keeps the servers of a demoted image from writing to it ever again. Ceph does not: the OSDs take
// the writes of a client that believes it has the lock, and after a failback any client gets the lock.

// serverCutoff blocklists the servers of images that are demoted together.
type serverCutoff struct {
	d *Driver
	p *pool

	// Both are sets of client ids, and are read only if an image has clients.
	daemons           func() map[uint64]bool
	withStayingImages func() map[uint64]bool
}

func (d *Driver) newServerCutoff(ctx context.Context, p *pool, demoted []string) serverCutoff {
	return serverCutoff{
		d: d,
		p: p,
		daemons: sync.OnceValue(func() map[uint64]bool {
			daemons, _ := p.daemonsWatching(cls.MirroringObject) // to blocklist them too is safe
			return daemons
		}),
		withStayingImages: sync.OnceValue(func() map[uint64]bool { return p.clientsOfAll(ctx, allBut(demoted)) }),
	}
}

// beforeDemotion blocklists the servers of an image whose lock the caller has. It spares the mirror daemons,
// which must fetch the last writes.
func (c serverCutoff) beforeDemotion(ctx context.Context, image *rbd.Image, mode Mirroring) error {
	servers, err := c.p.otherWatchers(image)
	if err != nil || len(servers) == 0 {
		return err
	}
	servers = withoutClients(servers, c.daemons())

	// With snapshot mirroring, a write that waits for the lock succeeds after Ceph's demotion, and is never
	// replicated. So only a journal allows exceptions.
	if mode == Journal && len(servers) > 0 {
		if servers, err = c.withoutExceptions(image, servers); err != nil {
			return err
		}
	}
	return c.d.blocklistServers(ctx, c.p, servers)
}

// withoutExceptions omits the clients of an image with a journal that must keep their connections.
func (c serverCutoff) withoutExceptions(image *rbd.Image, clients []rbd.ImageWatcher) ([]rbd.ImageWatcher, error) {
	id, err := image.GetId()
	if err != nil {
		return nil, err
	}

	// Of several mirror daemons, only the leader watches the pool. A server closes the journal with the lock.
	replaying, _ := c.p.daemonsWatching(cls.JournalHeader(id)) // to blocklist them too is safe
	clients = withoutClients(clients, replaying)
	if len(clients) == 0 {
		return nil, nil
	}

	// Ceph blocklists a whole connection, which other images may need. A client that answers knows that it has
	// lost the lock, and gets none while the image is demoted. [Driver.cutOffFormerServers] ends that exception.
	answering, _, err := c.p.notifyClients(id, cls.Ping())
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(clients, func(w rbd.ImageWatcher) bool {
		return answering[uint64(w.Id)] && c.withStayingImages()[uint64(w.Id)]
	}), nil
}

// clientsOfAll returns the ids of the clients that have any of the chosen images open. It skips what it cannot read.
func (p *pool) clientsOfAll(ctx context.Context, chosen imageSet) map[uint64]bool {
	names, _ := p.listVolumes()
	lists := inParallel(chosen.filter(names), func(name string) []rbd.ImageWatcher {
		found, _ := unlessUnreadable(ctx, p, name, func(context.Context) (watchers []rbd.ImageWatcher, err error) {
			err = p.viewImage(name, func(i *rbd.Image) (err error) {
				watchers, err = i.ListWatchers()
				return err
			})
			return watchers, err
		})
		driverhost.ReportProgress(ctx)
		return found
	})
	clients := map[uint64]bool{}
	for _, w := range slices.Concat(lists...) {
		clients[uint64(w.Id)] = true
	}
	return clients
}

// cutOffFormerServers blocklists the servers that have a replica open, and reports whether there were any. They
// are left from the time when the replica was primary, and its promotion would let them write again.
func (d *Driver) cutOffFormerServers(ctx context.Context, p *pool, replica *rbd.Image) (found bool, err error) {
	servers, err := p.otherWatchers(replica)
	if err != nil {
		return false, err
	}
	for _, object := range []string{cls.MirroringObject, cls.LeaderObject} {
		if len(servers) == 0 {
			return false, nil
		}
		daemons, err := p.daemonsWatching(object)
		if err != nil {
			return false, fmt.Errorf("find the mirror daemons: %w", err)
		}
		servers = withoutClients(servers, daemons)
	}
	return len(servers) > 0, d.blocklistServers(ctx, p, servers)
}

func withoutClients(watchers []rbd.ImageWatcher, ids map[uint64]bool) []rbd.ImageWatcher {
	return slices.DeleteFunc(watchers, func(w rbd.ImageWatcher) bool { return ids[uint64(w.Id)] })
}

func (d *Driver) blocklistServers(ctx context.Context, p *pool, servers []rbd.ImageWatcher) error {
	if len(servers) == 0 {
		return nil
	}
	addresses := make([]string, len(servers))
	for i, server := range servers {
		addresses[i] = server.Addr
	}
	return d.blocklistAll(ctx, p, addresses, atOldSite)
}
