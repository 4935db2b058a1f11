"""Lets deletions work in a full pool, like driverhost/rbd/deletion.go."""
import contextlib
import threading
from collections.abc import Iterator
from typing import Any

import rados
import rbd

import rbdroster
from lockstep_driver import Failed, allowed, pb
from rbdnames import image_of
from rbdspace import Space
from siterecord import EVEN_IF_FULL

TRASH = "rbd_trash"  # librbd moves each image there while it removes it

# Its map lists the snapshots that were deleted while their journal was full. The replicas still have them.
# A key is IMAGE-ID@SNAPSHOT, and its value is the snapshot's id.
RESEND = "lockstep.resend"
RESEND_LOCK_SECONDS = 120


class FullTry:
    """Sends the requests of a deletion even to a full pool, where the OSDs refuse only what would grow it.

    librbd then ignores a refused journal entry, and overwrites in place succeed. So no other call gets the flag.
    """

    def __init__(self, driver: Any) -> None:
        self._thread = threading.local()
        self._connect = driver._connect_to_rados
        driver._connect_to_rados = self._connect_with_flag

    def _connect_with_flag(self, *args: Any, **options: Any) -> tuple[Any, Any]:
        cluster, io = self._connect(*args, **options)
        if getattr(self._thread, "deletes", False):
            io.set_osdmap_full_try()
        return cluster, io

    @contextlib.contextmanager
    def __call__(self, pool: Any) -> Iterator[None]:
        """Set the flag for a pool, and for the connections that RBDDriver opens in this thread."""
        pool.io.set_osdmap_full_try()
        self._thread.deletes = True
        try:
            yield
        finally:
            self._thread.deletes = False
            pool.io.unset_osdmap_full_try()


def prepare(pool: Any, volume: Any, snapshot: str | None = None) -> Space:
    """Refuse the deletion of a volume, or of its snapshot, if Ceph would hold it back."""
    space = Space(pool)
    if space.blocks_data() and pool.clones(image_of(volume), snapshot):
        raise Failed(f"the clones of {image_of(volume)} need data of their own first, but {space.blocks_data()}", pb.CODE_BUSY)
    if not space.blocks_metadata():
        return space

    # librbd would wait for the owner of the lock, which can neither do the work nor release the lock.
    with contextlib.suppress(rbd.ImageNotFound), rbd.Image(pool.io, image_of(volume), read_only=True) as image:
        watchers = {f"client.{watcher['id']}" for watcher in image.watchers_list()}
        for owner, _, _ in (image.list_lockers() or {"lockers": []})["lockers"]:
            if owner in watchers or volume.status == "in-use":
                raise Failed(f"{owner} holds the lock of {image_of(volume)}, and waits for space: {space.blocks_metadata()}", pb.CODE_BUSY)
    with rados.WriteOpCtx() as op:
        op.new(rados.LIBRADOS_CREATE_IDEMPOTENT)
        pool.io.operate_write_op(op, TRASH, flags=EVEN_IF_FULL)
    return space


@contextlib.contextmanager
def noting_resend(pool: Any, volume: Any, snapshot: str, before: Space) -> Iterator[None]:
    """Surround the deletion of a snapshot. The entry comes first, to survive a crash. The pool may also fill up meanwhile."""
    entry = {}
    with contextlib.suppress(rbd.ImageNotFound), rbd.Image(pool.io, image_of(volume), read_only=True) as image:
        snapshot_id = _snapshot_id(image, snapshot)
        if snapshot_id and image.features() & rbd.RBD_FEATURE_JOURNALING:
            entry[f"{image.id()}@{snapshot}"] = snapshot_id.encode()
    if entry:
        _note(pool, entry, before)
    yield
    if entry:
        _note(pool, entry, Space(pool))


def _note(pool: Any, entry: dict[str, bytes], space: Space) -> None:
    if space.journals.is_full():
        with rados.WriteOpCtx() as op:
            pool.io.set_omap(op, tuple(entry), tuple(entry.values()))
            pool.io.operate_write_op(op, RESEND, flags=EVEN_IF_FULL)


def _snapshot_id(image: Any, name: str) -> str:
    return next((str(snapshot["id"]) for snapshot in image.list_snaps() if snapshot["name"] == name), "")


def resend(pool: Any, request: Any) -> None:
    """Tell the replicas of the deletions in RESEND, once the pool has space again. One member does so at a time."""
    if not rbdroster.entries(pool, RESEND) or Space(pool).blocks_data():
        return
    pool.admit(request)
    for key in rbdroster.entries(pool, RESEND):
        allowed()
        try:
            pool.io.lock_exclusive(RESEND, "tend", "tend", duration=RESEND_LOCK_SECONDS)
        except rados.ObjectBusy:
            return
        try:
            deleted_id = rbdroster.entries(pool, RESEND).get(key)  # another member may have been first
            if deleted_id and _resend(pool, key, deleted_id):
                with rados.WriteOpCtx() as op:
                    pool.io.remove_omap_keys(op, (key,))
                    pool.io.operate_write_op(op, RESEND, flags=EVEN_IF_FULL)
        finally:
            pool.io.unlock(RESEND, "tend", "tend")


def _resend(pool: Any, key: str, deleted_id: str) -> bool:
    """Take a snapshot under the deleted one's name, and delete it again. Return False to try again later.

    The replica ignores the creation, because it has such a snapshot, and replays the deletion.
    """
    image_id, _, name = key.partition("@")
    with contextlib.suppress(rbd.ImageNotFound), rbd.Image(pool.io, image_id=image_id) as image:
        info = image.mirror_image_get_info()
        deletion_failed = _snapshot_id(image, name) == deleted_id
        if info["state"] != rbd.RBD_MIRROR_IMAGE_ENABLED or not info["primary"] or deletion_failed:
            return True
        watchers = {f"client.{watcher['id']}" for watcher in image.watchers_list()}
        if any(owner not in watchers for owner, _, _ in (image.list_lockers() or {"lockers": []})["lockers"]):
            return False  # librbd would blocklist a server that does not answer
        with contextlib.suppress(rbd.ImageExists):
            image.create_snap(name)
        if not image.is_protected_snap(name):  # the replica's snapshot is, so the journal needs the opposite step
            image.protect_snap(name)
        image.unprotect_snap(name)
        image.remove_snap(name)
    return True
