//go:build ceph

package native

/*
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <rados/librados.h>
#include <rbd/librbd.h>

typedef struct {
	rados_ioctx_t io;
	const char *header;
} snapshot_guard;

// librbd's notifications and replies begin with two version bytes and a 32-bit length. The next
// 32 bits are the type of a notification, or the result in a reply. All numbers are little-endian.
static void answer(void *argument, uint64_t id, uint64_t watch, uint64_t sender, void *data, size_t size) {
	enum { prefix = 6 };
	static const char quiesce[] = {18, 0, 0, 0};
	static const char refusal[] = {1, 1, 4, 0, 0, 0, -EBUSY, -1, -1, -1};

	snapshot_guard *guard = argument;
	int is_quiesce = size >= prefix + sizeof quiesce && memcmp((char *)data + prefix, quiesce, sizeof quiesce) == 0;
	rados_notify_ack(guard->io, guard->header, id, watch, refusal, is_quiesce ? sizeof refusal : 0);
}

static int start_guard(snapshot_guard *guard, uint64_t *watch) {
	return rados_watch2(guard->io, guard->header, watch, answer, NULL, guard);
}

// stop_guard returns when no call of answer is running or queued.
static void stop_guard(snapshot_guard *guard, uint64_t watch) {
	rados_unwatch2(guard->io, watch);
	rados_watch_flush(rados_ioctx_get_cluster(guard->io));
}
*/
import "C"

import (
	"reflect"
	"unsafe"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// CreateMirrorSnapshotAlone calls prepare, and then takes a mirror snapshot of an open image.
// Any other snapshot of the image that begins meanwhile fails with EBUSY.
//
// Before a snapshot, librbd asks all watchers of the image's header to quiesce. This function refuses
// those requests, and skips that step for its own snapshot. It cannot use rbd_quiesce_watch, which
// aborts the process if it is called during another client's snapshot.
func CreateMirrorSnapshotAlone(io *rados.IOContext, image *rbd.Image, prepare func() error) error {
	imageID, err := image.GetId()
	if err != nil {
		return err
	}
	var s cStrings
	defer s.free()
	guard := (*C.snapshot_guard)(C.calloc(1, C.sizeof_snapshot_guard))
	defer C.free(unsafe.Pointer(guard))
	guard.io = handle(io)
	guard.header = s.add(cls.Header(imageID))

	var watch C.uint64_t
	if err := errorOf(C.start_guard(guard, &watch)); err != nil {
		return err
	}
	defer C.stop_guard(guard, watch)

	if err := prepare(); err != nil {
		return err
	}
	var snapshotID C.uint64_t
	return errorOf(C.rbd_mirror_image_create_snapshot2(imageHandle(image), C.RBD_SNAP_CREATE_SKIP_QUIESCE, &snapshotID))
}

// imageHandle reads a private field, because go-ceph has no accessor. A second handle would
// compete with the caller's for the image's lock.
func imageHandle(image *rbd.Image) C.rbd_image_t {
	return C.rbd_image_t(reflect.ValueOf(image).Elem().FieldByName("image").UnsafePointer())
}
