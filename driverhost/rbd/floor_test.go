//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// bare makes only the calls without which Ceph cannot fail over: it demotes and promotes.
func (l *lab) bare(string) failover {
	pools := map[string]*rados.IOContext{"default": l.client("a"), target: l.client("b")}
	return func(req driverhost.FailoverRequest) error {
		if req.Planned {
			if err := onAll(pools[req.From], req.Volumes, (*ceph.Image).MirrorDemote); err != nil {
				return err
			}
		}
		return onAll(pools[req.Target], req.Volumes, func(i *ceph.Image) error {
			return poll(func() error { return i.MirrorPromote(!req.Planned) })
		})
	}
}

// floor adds the calls without which images may lose data or stay read-only. A planned failover
// first sends a mark, a forced one cuts off the mirror daemon, and both take each image's lock.
func (l *lab) floor(string) failover {
	conns, pools := map[string]*rados.Conn{}, map[string]*rados.IOContext{}
	for id, site := range map[string]string{"default": "a", target: "b"} {
		conns[id], pools[id] = l.connection(site)
	}
	return func(req driverhost.FailoverRequest) (err error) {
		to := pools[req.Target]
		if req.Planned {
			err = markAndDemote(pools[req.From], to, req)
		} else {
			err = cutOffOwners(conns[req.Target], to, req.Volumes)
		}
		if err != nil {
			return err
		}
		return eachName(req.Volumes, func(name string) error { return promoteAndLock(to, name, !req.Planned) })
	}
}

func markAndDemote(from, to *rados.IOContext, req driverhost.FailoverRequest) error {
	if err := onAll(from, req.Volumes, func(i *ceph.Image) error { return i.SetMetadata(req.ID, "sent") }); err != nil {
		return err
	}
	if err := openAll(ceph.OpenImageReadOnly, to, req.Volumes, func(i *ceph.Image) error {
		return poll(func() error { _, err := i.GetMetadata(req.ID); return err })
	}); err != nil {
		return err
	}
	return onAll(from, req.Volumes, (*ceph.Image).MirrorDemote)
}

func cutOffOwners(conn *rados.Conn, pool *rados.IOContext, all []driverhost.Volume) error {
	var addresses sync.Map
	err := openAll(ceph.OpenImageReadOnly, pool, all, func(i *ceph.Image) error {
		_, owners, err := i.ListLockers()
		for _, o := range owners {
			addresses.Store(o.Addr, true)
		}
		return err
	})
	for address := range addresses.Range {
		_, _, refused := conn.MonCommand(fmt.Appendf(nil, `{"prefix": "osd blocklist", "blocklistop": "add", "addr": %q}`, address))
		err = errors.Join(err, refused)
	}
	return errors.Join(err, conn.WaitForLatestOSDMap())
}

// promoteAndLock opens an image a second time only if it has stayed read-only.
func promoteAndLock(pool *rados.IOContext, name string, force bool) error {
	promoted := false
	return poll(func() error {
		i, err := ceph.OpenImage(pool, name, ceph.NoSnapshot)
		if err != nil {
			return err
		}
		if !promoted {
			promoted = poll(func() error { return i.MirrorPromote(force) }) == nil
		}
		return errors.Join(i.LockAcquire(ceph.LockModeExclusive), i.LockRelease(), i.Close())
	})
}

// poll repeats a call for up to a minute, as often as the driver does. Ceph gives no notice.
func poll(try func() error) error {
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if err := try(); err == nil || time.Now().After(end) {
			return err
		}
	}
}
