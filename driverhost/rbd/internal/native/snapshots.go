//go:build ceph

package native

/*
#include <errno.h>
#include <stdlib.h>
#include <rbd/librbd.h>

// RBD_LOCK_MODE_EXCLUSIVE_TRANSIENT, which older headers lack.
static int lock_transiently(rbd_image_t image) { return rbd_lock_acquire(image, (rbd_lock_mode_t)2); }

static int ignore_snapshot_progress(uint64_t done, uint64_t total, void *unused) { return 0; }

static int create_snapshot(rbd_image_t image, const char *name, uint32_t flags) {
	return rbd_snap_create2(image, name, flags, ignore_snapshot_progress, NULL);
}
*/
import "C"

import (
	"reflect"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"
)

// CreateSnapshot takes a user snapshot without a quiesce request, so no [SnapshotGuard] refuses it.
func CreateSnapshot(image *rbd.Image, name string) error {
	return createSnapshot(image, name, C.RBD_SNAP_CREATE_SKIP_QUIESCE)
}

func createSnapshot(image *rbd.Image, name string, flags C.uint32_t) error {
	var s cStrings
	defer s.free()
	return errorOf(C.create_snapshot(imageHandle(image), s.add(name), flags))
}

// CreateMirrorSnapshot takes a mirror snapshot of the image that the guard protects.
func (*SnapshotGuard) CreateMirrorSnapshot(image *rbd.Image) error {
	return createMirrorSnapshot(image, C.RBD_SNAP_CREATE_SKIP_QUIESCE)
}

func createMirrorSnapshot(image *rbd.Image, flags C.uint32_t) error {
	var snapshotID C.uint64_t
	return errorOf(C.rbd_mirror_image_create_snapshot2(imageHandle(image), flags, &snapshotID))
}

// PauseWriters takes the exclusive lock of an image until the handle is closed. The writes of other
// clients wait meanwhile, whereas the ordinary rbd_lock_acquire would make them fail.
//
// It returns EOPNOTSUPP if librbd is too old, and EROFS if the owner keeps the lock.
func PauseWriters(image *rbd.Image) error {
	return errorOf(C.lock_transiently(imageHandle(image)))
}

// CreateSnapshotAsOwner takes a user snapshot while other clients' writes wait, on a librbd that
// lacks [PauseWriters].
//
// An asynchronous flush requests the exclusive lock, and the snapshot queues behind that request.
// librbd gives the lock back as soon as a writer asks, but finishes a running snapshot first. Rarely
// the writer asks before the snapshot has started. The writer then takes the snapshot, and overtaken
// is true. An owner that keeps the lock takes it too, but another attempt would not change that.
func CreateSnapshotAsOwner(io *rados.IOContext, image *rbd.Image, name string) (overtaken bool, err error) {
	var keptLock bool
	forwarded, err := detectForwarding(io, image, func() (err error) {
		keptLock, err = behindFlush(image, func() error { return CreateSnapshot(image, name) })
		return err
	})
	return forwarded && !keptLock, err
}

// behindFlush calls create while a flush requests the image's lock. It also reports whether another client has
// refused to give up that lock.
func behindFlush(image *rbd.Image, create func() error) (keptLock bool, err error) {
	var flush C.rbd_completion_t
	if err := errorOf(C.rbd_aio_create_completion(nil, nil, &flush)); err != nil { //nolint:gocritic // cgo's pointer check repeats an operand
		return false, err
	}
	defer C.rbd_aio_release(flush)
	if err := errorOf(C.rbd_aio_flush(imageHandle(image), flush)); err != nil {
		return false, err
	}

	err = create()
	C.rbd_aio_wait_for_complete(flush)
	return C.rbd_aio_get_return_value(flush) == -C.EROFS, err
}

// imageHandle reads a private field, because go-ceph has no accessor. A second handle would
// compete with the caller's for the image's lock.
func imageHandle(image *rbd.Image) C.rbd_image_t {
	return C.rbd_image_t(reflect.ValueOf(image).Elem().FieldByName("image").UnsafePointer())
}
