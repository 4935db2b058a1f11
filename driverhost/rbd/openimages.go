//go:build ceph

package rbd

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"
)

// This file opens images for writing, and tells the other drivers which ones are open. If this driver dies with
// the lock of a guest's disk, they can release that lock. See deaddrivers.go.

const (
	// driversObject has a [driverEntry] in its map for each connection with listed images, by client name.
	driversObject = "lockstep.drivers"
	// renewEntryEvery is how often a driver rewrites its entry, to show that it is alive.
	renewEntryEvery = 300 * time.Millisecond
	// listWithin bounds the wait for the entry, so that an inactive placement group stops no work.
	listWithin = 2 * time.Second
)

// driverEntry is a value in the map of [driversObject].
type driverEntry struct {
	Address string    `json:"address"`
	Host    string    `json:"host"`
	PID     int       `json:"pid"`
	Images  []string  `json:"images"`  // by id
	Renewed time.Time `json:"renewed"` // readers only check that it changes, so clocks need not agree
}

// openImage opens an image for writing. The caller must call closeImage.
func (p *pool) openImage(name string) (image *rbd.Image, closeImage func(), err error) {
	return p.track(rbd.OpenImage(p.io, name, rbd.NoSnapshot))
}

// openImageByID is [pool.openImage] for an image that may be in the trash.
func (p *pool) openImageByID(id string) (image *rbd.Image, closeImage func(), err error) {
	return p.track(rbd.OpenImageById(p.io, id, rbd.NoSnapshot))
}

// track lists an image that background work has just opened. A failover lists none: it must neither
// wait for the entry, nor be taken for dead while it is slow.
func (p *pool) track(image *rbd.Image, err error) (_ *rbd.Image, closeImage func(), _ error) {
	if err != nil {
		return nil, nil, err
	}
	closeHandle := func() { _ = image.Close() } // writers flush, and report the error of that
	if p.mayBreakLocks() {
		return image, closeHandle, nil
	}

	if !librbdSparesLocks() {
		if err := p.refuseStalledOwner(image); err != nil {
			closeHandle()
			return nil, nil, err
		}
	}
	unlist := p.openImages.add(image)
	return image, func() {
		closeHandle()
		unlist()
	}, nil
}

// openImages maintains the [driverEntry] of a connection. Images that are opened together share one write.
type openImages struct {
	p       *pool
	changed chan struct{} // wakes the writer
	writer  sync.WaitGroup

	mu        sync.Mutex
	handles   map[string]int // by image id
	isWriting bool
	nextWrite chan struct{} // closed once the present handles are stored
}

func newOpenImages(p *pool) *openImages {
	return &openImages{p: p, changed: make(chan struct{}, 1), handles: map[string]int{}, nextWrite: make(chan struct{})}
}

// add lists an image until the caller has closed it, and calls remove.
func (o *openImages) add(image *rbd.Image) (remove func()) {
	id, err := image.GetId()
	if err != nil { // an image of format 1 has neither an id nor an exclusive lock
		return func() {}
	}

	o.mu.Lock()
	o.handles[id]++
	stored := o.nextWrite
	if !o.isWriting {
		o.isWriting = true
		o.writer.Go(o.keepStored)
	}
	o.mu.Unlock()

	o.wakeWriter()
	select {
	case <-stored:
	case <-time.After(listWithin):
	}

	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.handles[id]--
		if o.handles[id] == 0 {
			delete(o.handles, id)
		}
	}
}

func (o *openImages) wakeWriter() {
	select {
	case o.changed <- struct{}{}:
	default:
	}
}

// keepStored renews the entry for as long as it has images, and then removes it.
func (o *openImages) keepStored() {
	for {
		select {
		case <-o.changed:
		case <-time.After(renewEntryEvery):
		}

		o.mu.Lock()
		images := slices.Collect(maps.Keys(o.handles))
		stored := o.nextWrite
		o.nextWrite = make(chan struct{})
		o.mu.Unlock()

		_ = o.store(images) // at worst another driver blocklists this connection, and the site connects again
		close(stored)
		if len(images) == 0 && o.stopIfEmpty() {
			return
		}
	}
}

func (o *openImages) stopIfEmpty() (stopped bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.isWriting = len(o.handles) > 0
	return !o.isWriting
}

func (o *openImages) store(images []string) error {
	client := fmt.Sprintf("client.%d", o.p.conn.GetInstanceID())
	if len(images) == 0 {
		return o.p.removeDriverEntry(client)
	}

	address, err := o.p.conn.GetAddrs()
	if err != nil {
		return err
	}
	host, _ := os.Hostname() // it is only for the log
	entry, err := json.Marshal(driverEntry{Address: address, Host: host, PID: os.Getpid(), Images: images, Renewed: time.Now()})
	if err != nil {
		return err
	}
	return o.p.writeRecord(driversObject, func(op *rados.WriteOp) { op.SetOmap(map[string][]byte{client: entry}) })
}

// awaitRemoval returns once the entry is gone. All images must be closed.
func (o *openImages) awaitRemoval() {
	o.wakeWriter()
	o.writer.Wait()
}

func (p *pool) removeDriverEntry(client string) error {
	return p.writeRecord(driversObject, func(op *rados.WriteOp) { op.RmOmapKeys([]string{client}) })
}
