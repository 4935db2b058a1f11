//go:build ceph

package rbd

import (
	"sync"
	"time"

	"github.com/ceph/go-ceph/rbd"
)

// idleCloseDelay is how long an image stays open after a job's last call. Opening its journal for each
// write would be slow, and an image that stayed open could not be deleted.
const idleCloseDelay = time.Second

// sharedImage is an image that the calls of a job share. It closes by itself.
type sharedImage struct {
	site           *site
	name, snapshot string
	writable       bool

	mu         sync.Mutex
	image      *rbd.Image // nil while it is closed
	closeImage func()
	calls      int
	idle       *time.Timer
}

// with calls do with the image. The caller uses the site.
func (h *sharedImage) with(p *pool, do func(*rbd.Image) error) error {
	image, err := h.acquire(p)
	if err != nil {
		return err
	}
	defer h.release()
	return do(image)
}

func (h *sharedImage) acquire(p *pool) (_ *rbd.Image, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.image == nil {
		if h.image, h.closeImage, err = h.open(p); err != nil {
			return nil, err
		}
		h.site.users.Add(1) // the connection must outlive the image
		h.site.handles.Store(h, nil)
		h.idle = time.AfterFunc(idleCloseDelay, h.closeIfIdle)
	}
	h.calls++
	return h.image, nil
}

func (h *sharedImage) open(p *pool) (image *rbd.Image, closeImage func(), err error) {
	if h.writable {
		return p.openImage(h.name)
	}
	image, err = rbd.OpenImageReadOnly(p.io, h.name, h.snapshot) // no watcher, so a killed reader delays no other client
	return image, func() { _ = image.Close() }, err
}

func (h *sharedImage) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls--
	h.idle.Reset(idleCloseDelay)
}

// closeIfIdle closes the image unless a call uses it. It closes without holding h.mu, because that hangs
// at an unreachable site.
func (h *sharedImage) closeIfIdle() {
	h.mu.Lock()
	closeImage := h.closeImage
	if h.image == nil || h.calls > 0 {
		h.mu.Unlock()
		return
	}
	h.image = nil
	h.idle.Stop()
	h.site.handles.Delete(h)
	h.mu.Unlock()
	closeImage() // each write was flushed
	h.site.users.Done()
}

// closeHandles closes the idle images of jobs at once. If a shutdown waited for [idleCloseDelay], the driver
// might be killed first, and leave their locks behind.
func (s *site) closeHandles() {
	for key := range s.handles.Range {
		if h, ok := key.(*sharedImage); ok {
			h.closeIfIdle()
		}
	}
}
