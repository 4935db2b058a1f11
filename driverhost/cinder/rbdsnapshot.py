"""Takes snapshots that have the same bytes at the replica, like takeJournaled in driverhost/rbd/takesnapshot.go.

If the guest's librbd takes a snapshot, it resumes the guest's writes before it records the end of the
snapshot in the journal. rbd-mirror then includes those writes. So the driver must own the image's lock.
"""
import contextlib
import errno
import threading
from typing import Any

import rados
import rbd

import rbdcls
from lockstep_driver import Failed, allowed
from rbdrollback import uses_snapshots

LOCK_MODE_TRANSIENT = 2  # other clients wait for the lock; older bindings lack the constant
NOTIFY_SNAP_CREATE = (8).to_bytes(4, "little")  # follows two version bytes and a 32-bit length
OWNER_ATTEMPTS = 5
PROBES = 9  # together longer than the 30 s for which Ceph remembers a dead client
PROBE_TIMEOUT_MS = 5000


def take(pool: Any, name: str, snapshot: str) -> None:
    """Take a snapshot of an image. The handle is its own, because only closing it ends the pause of the writers."""
    with rbd.Image(pool.io, name) as image:
        state = image.mirror_image_get_info()
        if state["state"] != rbd.RBD_MIRROR_IMAGE_ENABLED or not state["primary"]:
            image.create_snap(snapshot)
        elif uses_snapshots(image):
            # Someone has switched the mode. rbd-mirror loses data if one copy has a write, a snapshot and a discard.
            image.mirror_image_create_snapshot()
            image.create_snap(snapshot)
        elif _pause_writers(pool, image):
            image.create_snap(snapshot, rbd.RBD_SNAP_CREATE_SKIP_QUIESCE)
        else:
            _race_for_snapshot(pool, image, snapshot)


def _await_watchers(pool: Any, image: Any) -> None:
    """Wait until Ceph has forgotten dead clients. Each delays librbd's notifications, and the guest must not wait for those."""
    for _ in range(PROBES):
        allowed()
        with contextlib.suppress(rados.TimedOut):
            pool.io.notify(rbdcls.header(image.id()), timeout_ms=PROBE_TIMEOUT_MS)  # other clients only read the header again
            return
    raise Failed(f"a client of {image.get_name()} does not answer: see rbd status")


def _pause_writers(pool: Any, image: Any) -> bool:
    """Make other clients' writes wait. Return False if librbd is too old for that."""
    _await_watchers(pool, image)
    try:
        image.lock_acquire(LOCK_MODE_TRANSIENT)
    except rbd.OperationNotSupported:
        return False
    except rbd.ReadOnlyImage:
        pass  # the owner keeps the lock, and takes the snapshot itself
    return True


def _race_for_snapshot(pool: Any, image: Any, snapshot: str) -> None:
    """Replace a snapshot that the guest has taken, because it got the lock back too early. The last attempt stays."""
    for _ in range(OWNER_ATTEMPTS - 1):
        if not _is_overtaken(pool, image, snapshot):
            return
        allowed()
        image.remove_snap(snapshot)
    _is_overtaken(pool, image, snapshot)


def _is_overtaken(pool: Any, image: Any, snapshot: str) -> bool:
    """Queue a snapshot behind a flush, which requests the lock. Report whether a guest that shares its lock took it."""
    forwarded = threading.Event()
    own_id = pool.cluster.get_instance_id()

    def observe(_notification: int, sender: int, _watch: int, data: bytes | None) -> bytes:
        if sender == own_id and data and data[6:10] == NOTIFY_SNAP_CREATE:
            forwarded.set()
        return b""  # the reply

    with pool.io.watch(rbdcls.header(image.id()), observe):
        flush = image.aio_flush(lambda _: None)
        try:
            image.create_snap(snapshot, rbd.RBD_SNAP_CREATE_SKIP_QUIESCE)
        finally:
            flush.wait_for_complete_and_cb()
    return forwarded.is_set() and flush.get_return_value() != -errno.EROFS
