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

static int create_snapshot_behind_flush(rbd_image_t image, const char *name, uint32_t flags, int *flush_result) {
	rbd_completion_t flush;
	int result = rbd_aio_create_completion(NULL, NULL, &flush);
	if (result < 0) {
		return result;
	}
	result = rbd_aio_flush(image, flush);
	if (result >= 0) {
		result = create_snapshot(image, name, flags);
		rbd_aio_wait_for_complete(flush);
		*flush_result = rbd_aio_get_return_value(flush);
	}
	rbd_aio_release(flush);
	return result;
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
	var s cStrings
	defer s.free()
	return errorOf(C.create_snapshot(imageHandle(image), s.add(name), C.RBD_SNAP_CREATE_SKIP_QUIESCE))
}

// CreateMirrorSnapshot takes a mirror snapshot of the image that the guard protects.
func (*SnapshotGuard) CreateMirrorSnapshot(image *rbd.Image) error {
	return createMirrorSnapshot(image)
}

func createMirrorSnapshot(image *rbd.Image) error {
	var snapshotID C.uint64_t
	return errorOf(C.rbd_mirror_image_create_snapshot2(imageHandle(image), C.RBD_SNAP_CREATE_SKIP_QUIESCE, &snapshotID))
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
		keptLock, err = createBehindFlush(image, name, C.RBD_SNAP_CREATE_SKIP_QUIESCE)
		return err
	})
	return forwarded && !keptLock, err
}

// createBehindFlush takes a snapshot, and reports whether another client has refused to give up the lock.
func createBehindFlush(image *rbd.Image, name string, flags C.uint32_t) (keptLock bool, err error) {
	var s cStrings
	defer s.free()
	var flushResult C.int
	err = errorOf(C.create_snapshot_behind_flush(imageHandle(image), s.add(name), flags, &flushResult))
	return flushResult == -C.EROFS, err
}

// imageHandle reads a private field, because go-ceph has no accessor. A second handle would
// compete with the caller's for the image's lock.
func imageHandle(image *rbd.Image) C.rbd_image_t {
	return C.rbd_image_t(reflect.ValueOf(image).Elem().FieldByName("image").UnsafePointer())
}
