//go:build ceph

package native

/*
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <rados/librados.h>
#include <rbd/librbd.h>

enum gate_state { gate_idle, gate_armed, gate_holding, gate_passed, gate_refused };

// The kinds of requests to the owner of the lock whose quiesce request the gate refuses.
enum announcement { announced_nothing, announced_mirror_snapshot, announced_own_snapshot };

typedef struct {
	rados_ioctx_t io;
	char *header;
	uint64_t watch;

	pthread_mutex_t mutex;
	enum gate_state state;
	enum announcement announced;
	uint64_t held; // the notification that waits for its answer
	int disturbed;
} snapshot_gate;

// The encoding is that of snapshotguard.go. A request for a snapshot continues with the name's length, and the name.
enum { gate_type_at = 6, gate_name_at = 14, gate_snap_create = 8, gate_quiesce = 18 };

static int has_bytes(const char *data, size_t size, size_t at, const char *wanted, size_t length) {
	return size >= at + length && memcmp(data + at, wanted, length) == 0;
}

static int is_notification(const char *data, size_t size, char type) {
	const char wanted[] = {type, 0, 0, 0};
	return has_bytes(data, size, gate_type_at, wanted, sizeof wanted);
}

static void reply(snapshot_gate *gate, uint64_t id, int refuse) {
	static const char refusal[] = {1, 1, 4, 0, 0, 0, -EBUSY, -1, -1, -1};
	rados_notify_ack(gate->io, gate->header, id, gate->watch, refusal, refuse ? sizeof refusal : 0);
}

static enum announcement announcement_of(const char *data, size_t size, int own) {
	static const char mirror[] = ".mirror.";
	if (own) {
		return announced_own_snapshot;
	}
	return has_bytes(data, size, gate_name_at, mirror, strlen(mirror)) ? announced_mirror_snapshot : announced_nothing;
}

static void answer_quiesce(snapshot_gate *gate, uint64_t id, int own) {
	enum announcement announced = gate->announced;
	gate->announced = announced_nothing;
	int overtaken = announced == announced_own_snapshot && !own;
	if (announced == announced_mirror_snapshot || overtaken || (own && gate->state == gate_refused)) {
		reply(gate, id, 1);
	} else if (own && gate->state == gate_armed) {
		gate->state = gate_holding;
		gate->held = id;
	} else {
		gate->disturbed |= !own;
		reply(gate, id, 0);
	}
}

static void answer_at_gate(void *argument, uint64_t id, uint64_t watch, uint64_t sender, void *data, size_t size) {
	snapshot_gate *gate = argument;
	int own = sender == rados_get_instance_id(rados_ioctx_get_cluster(gate->io));
	pthread_mutex_lock(&gate->mutex);
	if (is_notification(data, size, gate_snap_create)) {
		gate->announced = announcement_of(data, size, own);
	}
	if (is_notification(data, size, gate_quiesce)) {
		answer_quiesce(gate, id, own);
	} else {
		reply(gate, id, size == 0); // a probe takes the gate for a guard
	}
	pthread_mutex_unlock(&gate->mutex);
}

static int start_gate(snapshot_gate *gate) {
	pthread_mutex_init(&gate->mutex, NULL);
	return rados_watch2(gate->io, gate->header, &gate->watch, answer_at_gate, NULL, gate);
}

static void stop_gate(snapshot_gate *gate) {
	rados_unwatch2(gate->io, gate->watch);
	rados_watch_flush(rados_ioctx_get_cluster(gate->io));
}

static void set_gate(snapshot_gate *gate, enum gate_state state) {
	pthread_mutex_lock(&gate->mutex);
	if (gate->state == gate_holding) {
		reply(gate, gate->held, state != gate_passed);
	}
	gate->state = state;
	pthread_mutex_unlock(&gate->mutex);
}

static int is_holding(snapshot_gate *gate) {
	pthread_mutex_lock(&gate->mutex);
	int holding = gate->state == gate_holding;
	pthread_mutex_unlock(&gate->mutex);
	return holding;
}

static int is_disturbed(snapshot_gate *gate) {
	pthread_mutex_lock(&gate->mutex);
	int disturbed = gate->disturbed;
	pthread_mutex_unlock(&gate->mutex);
	return disturbed;
}
*/
import "C"

import (
	"errors"
	"unsafe"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

var (
	// ErrDisturbed means that a [SnapshotGate] has let the snapshot of another client pass.
	ErrDisturbed = errors.New("another client is taking a snapshot of the image")
	// ErrSilent means that a client has the image open, and does not answer.
	ErrSilent = errors.New("one of its clients does not answer: see rbd status")
	// ErrLockKept means that the owner of the image's lock does not give it up.
	ErrLockKept = errors.New("its client keeps the exclusive lock: map the image without the option exclusive")
)

// SnapshotGate holds a snapshot at its start, so that those of several images can be of one moment.
//
// The owner of an image's lock begins a snapshot with a quiesce request to all watchers of the header, and keeps
// the lock until the snapshot ends. The gate is such a watcher, and delays its answer. So while it holds a request
// of its own connection, no other client can write, and none can before that snapshot exists.
//
// The gate also excludes any [SnapshotGuard]. Unlike a guard, it refuses only what another client has announced
// as a mirror snapshot, because Nova's snapshots must not fail. After any other, it is disturbed.
type SnapshotGate struct{ state *C.snapshot_gate }

// NewSnapshotGate starts a gate, which the caller must stop. It may return [ErrGuarded] or [ErrSilent].
// The caller should open the image afterwards, because the start makes each client read the header again.
func NewSnapshotGate(io *rados.IOContext, imageID string) (*SnapshotGate, error) {
	gate := &SnapshotGate{state: (*C.snapshot_gate)(C.calloc(1, C.sizeof_snapshot_gate))}
	gate.state.io = handle(io)
	gate.state.header = C.CString(cls.Header(imageID))
	if err := errorOf(C.start_gate(gate.state)); err != nil {
		gate.free()
		return nil, err
	}

	guards, silent, err := probeHeader(io, imageID)
	switch {
	case err != nil:
	case guards > 1:
		err = ErrGuarded
	case silent > 0: // it would delay each of librbd's notifications by 5 s
		err = ErrSilent
	default:
		return gate, nil
	}
	gate.Stop()
	return nil, err
}

// Stop ends the gate. No snapshot may be running.
func (g *SnapshotGate) Stop() {
	C.stop_gate(g.state)
	g.free()
}

func (g *SnapshotGate) free() {
	C.free(unsafe.Pointer(g.state.header))
	C.free(unsafe.Pointer(g.state))
}

// Arm makes the gate hold the next snapshot of this connection.
func (g *SnapshotGate) Arm() { C.set_gate(g.state, C.gate_armed) }

// Holding reports whether a snapshot waits at the gate. librbd waits for five seconds.
func (g *SnapshotGate) Holding() bool { return C.is_holding(g.state) != 0 }

// Pass lets the waiting snapshot continue.
func (g *SnapshotGate) Pass() { C.set_gate(g.state, C.gate_passed) }

// Refuse makes the waiting snapshot, or one that is still to come, fail with EBUSY.
func (g *SnapshotGate) Refuse() { C.set_gate(g.state, C.gate_refused) }

// Check returns [ErrDisturbed] if the gate has let another client's snapshot pass.
func (g *SnapshotGate) Check() error {
	if C.is_disturbed(g.state) != 0 {
		return ErrDisturbed
	}
	return nil
}

// CreateSnapshot requests the image's lock as [CreateSnapshotAsOwner] does, and takes a user snapshot through
// the gate. If a writer gets the lock back before the snapshot has started, the result is EBUSY, and no snapshot.
func (*SnapshotGate) CreateSnapshot(image *rbd.Image, name string) error {
	return asOwner(image, func() error { return createSnapshot(image, name, 0) })
}

// CreateMirrorSnapshot is [SnapshotGate.CreateSnapshot] for a mirror snapshot, unless the gate is disturbed.
// A guest that took it would block its own writes for as long as the monitors are away.
func (g *SnapshotGate) CreateMirrorSnapshot(image *rbd.Image) error {
	if err := g.Check(); err != nil {
		return err
	}
	return asOwner(image, func() error { return createMirrorSnapshot(image, 0) })
}

func asOwner(image *rbd.Image, create func() error) error {
	keptLock, err := behindFlush(image, create)
	if keptLock {
		return ErrLockKept
	}
	return err
}
