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
	char *header;
	uint64_t watch;
	int refusing;
	int forwarded;
} snapshot_guard;

// librbd's notifications and replies begin with two version bytes and a 32-bit length. The next
// 32 bits are the type of a notification, or the result in a reply. All numbers are little-endian.
enum { prefix = 6, notify_snap_create = 8, notify_quiesce = 18 };

static int has_type(const char *data, size_t size, char type) {
	const char wanted[] = {type, 0, 0, 0};
	return size >= prefix + sizeof wanted && memcmp(data + prefix, wanted, sizeof wanted) == 0;
}

static void answer(void *argument, uint64_t id, uint64_t watch, uint64_t sender, void *data, size_t size) {
	static const char refusal[] = {1, 1, 4, 0, 0, 0, -EBUSY, -1, -1, -1};

	snapshot_guard *guard = argument;
	if (has_type(data, size, notify_snap_create) && sender == rados_get_instance_id(rados_ioctx_get_cluster(guard->io))) {
		__atomic_store_n(&guard->forwarded, 1, __ATOMIC_SEQ_CST);
	}
	int is_probe = size == 0;
	int refuse = guard->refusing && (is_probe || has_type(data, size, notify_quiesce));
	rados_notify_ack(guard->io, guard->header, id, watch, refusal, refuse ? sizeof refusal : 0);
}

static int was_forwarded(snapshot_guard *guard) {
	return __atomic_load_n(&guard->forwarded, __ATOMIC_SEQ_CST);
}

static int start_guard(snapshot_guard *guard) {
	return rados_watch2(guard->io, guard->header, &guard->watch, answer, NULL, guard);
}

// stop_guard returns when no call of answer is running or queued.
static void stop_guard(snapshot_guard *guard) {
	rados_unwatch2(guard->io, guard->watch);
	rados_watch_flush(rados_ioctx_get_cluster(guard->io));
}
*/
import "C"

import (
	"bytes"
	"errors"
	"time"
	"unsafe"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// probeTimeout is how long a watcher may take to answer. librbd allows the same time.
const probeTimeout = 5 * time.Second

// ErrGuarded means that another call has a [SnapshotGuard] on the image.
var ErrGuarded = errors.New("another call is taking a snapshot of the image")

// SnapshotGuard watches the header of an image, and makes the snapshots of other clients fail with EBUSY.
//
// Before a snapshot, librbd asks all watchers of the header to quiesce. The guard refuses those
// requests, and the snapshots of this package skip that step. It cannot use rbd_quiesce_watch, which
// aborts the process if it is called during another client's snapshot.
type SnapshotGuard struct{ state *C.snapshot_guard }

// GuardSnapshots starts a guard, which the caller must stop. An image has at most one, also among
// several processes: the others get [ErrGuarded]. Two simultaneous calls may both get that error.
func GuardSnapshots(io *rados.IOContext, image *rbd.Image) (*SnapshotGuard, error) {
	guard, err := watchHeader(io, image, C.snapshot_guard{refusing: 1})
	if err != nil {
		return nil, err
	}
	// Each guard watches before it probes, so the later of two probes finds both.
	guards, _, err := probe(io, image)
	if err == nil && guards > 1 {
		err = ErrGuarded
	}
	if err != nil {
		guard.Stop()
		return nil, err
	}
	return guard, nil
}

func watchHeader(io *rados.IOContext, image *rbd.Image, initial C.snapshot_guard) (*SnapshotGuard, error) {
	imageID, err := image.GetId()
	if err != nil {
		return nil, err
	}
	guard := &SnapshotGuard{state: (*C.snapshot_guard)(C.malloc(C.sizeof_snapshot_guard))}
	*guard.state = initial
	guard.state.io = handle(io)
	guard.state.header = C.CString(cls.Header(imageID))
	if err := errorOf(C.start_guard(guard.state)); err != nil {
		guard.free()
		return nil, err
	}
	return guard, nil
}

// Stop lets other clients take snapshots again.
func (g *SnapshotGuard) Stop() {
	C.stop_guard(g.state)
	g.free()
}

func (g *SnapshotGuard) free() {
	C.free(unsafe.Pointer(g.state.header))
	C.free(unsafe.Pointer(g.state))
}

// probe counts the watchers of an image that are guards, and those that do not answer. It sends an
// empty notification, which only makes other clients read the header again.
func probe(io *rados.IOContext, image *rbd.Image) (guards, silent int, err error) {
	imageID, err := image.GetId()
	if err != nil {
		return 0, 0, err
	}
	return probeHeader(io, imageID)
}

func probeHeader(io *rados.IOContext, imageID string) (guards, silent int, err error) {
	replies, timeouts, err := io.NotifyWithTimeout(cls.Header(imageID), nil, probeTimeout)
	if err != nil && len(timeouts) == 0 {
		return 0, 0, err
	}
	busy := []byte{256 - C.EBUSY, 0xff, 0xff, 0xff}
	for _, reply := range replies {
		if bytes.HasSuffix(reply.Response, busy) {
			guards++
		}
	}
	return guards, len(timeouts), nil
}

// SilentWatchers returns how many clients have an image open and do not answer within five seconds.
func SilentWatchers(io *rados.IOContext, image *rbd.Image) (int, error) {
	_, silent, err := probe(io, image)
	return silent, err
}

// detectForwarding calls do, and reports whether this connection has meanwhile asked the owner of
// the image's lock to take a snapshot. librbd itself does not tell.
func detectForwarding(io *rados.IOContext, image *rbd.Image, do func() error) (forwarded bool, err error) {
	observer, err := watchHeader(io, image, C.snapshot_guard{})
	if err != nil {
		return false, err
	}
	defer observer.Stop()
	err = do()
	return C.was_forwarded(observer.state) != 0, err
}
