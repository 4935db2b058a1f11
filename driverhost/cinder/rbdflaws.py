"""The flaws of Cinder's images that reading can find. An import and `lockstep assess` share them, so this needs only Ceph's bindings."""
import time
from typing import Any

import rbd

GIB = 1 << 30
UNMIRRORED = "is not mirrored: retype the volume in Cinder, or run rbd mirror image enable"
SNAPSHOT_MODE = "is mirrored by snapshots: use lockstep-driver-rbd for this backend"
ABSENT = "does not exist: check the pool and volume_name_template, or delete the volume in Cinder"
BEHIND = "is missing or behind: wait until rbd mirror image status shows that it has caught up"
LOST = "cannot be checked, because the site does not answer: bring it back"
STALE = "is a read-only copy, and may be stale: correct Cinder's active site, or run rbd mirror image promote"
SPLIT = "accepts writes there too: find out which site has the newest data, then demote and resync the other image"
BROKEN = "is not followed by rbd-mirror: see rbd mirror image status, then start the daemon or resync the image"
NO_SNAPSHOT = "does not exist: check snapshot_name_template, or delete the snapshot in Cinder"
USED = "is still written there by a server: stop it, save what it has written, and attach the volume again"
SILENT = "is locked by a client that does not answer: resume its server, or end it and run rbd lock remove"
MAX_HEADER = 32 << 20  # Cinder adds that of an encrypted volume to its size
SIZE = "correct the size in Cinder, or grow the image"


def mirroring_flaw(image: Any, replicated: bool, has_target: bool) -> str:
    if image.mirror_image_get_info()["state"] != rbd.RBD_MIRROR_IMAGE_ENABLED:
        return UNMIRRORED if replicated else ""
    if not image.mirror_image_get_info()["primary"]:
        return STALE
    if not replicated and has_target:
        return "is mirrored, but the volume is recorded as unreplicated, so a failover would close it: retype it, or run rbd mirror image disable"
    if replicated and image.mirror_image_get_mode() != rbd.RBD_MIRROR_IMAGE_MODE_JOURNAL:
        return SNAPSHOT_MODE
    return ""


def size_flaw(image: Any, size_gib: int) -> str:
    size = max(1, -(-image.size() // GIB))
    adds_header = 0 < image.size() - size_gib * GIB <= MAX_HEADER and image.read(0, 4) == b"LUKS"
    if size == size_gib or adds_header:
        return ""
    return f"has {size} GiB, not {size_gib}: {SIZE}"


def owners(image: Any) -> set[str]:
    return {client for client, _, _ in (image.list_lockers() or {"lockers": []})["lockers"]}


def silent_owners(pool: Any, image: Any) -> set[str]:
    return lock_owners(pool, image)[1]


def lock_owners(pool: Any, image: Any) -> tuple[set[str], set[str]]:
    """Return the owners of an image's lock that answer, and those that are silent.

    Look three times, because a client such as rbd-mirror may open and close the image again and again.
    librbd lists the locks as they were when the image was opened, so each look needs its own handle.
    """
    heard, silent = _look(image)
    for _ in range(2):
        if silent:
            time.sleep(0.5)
            with rbd.Image(pool.io, image.get_name(), read_only=True) as anew:
                heard, unheard = _look(anew)
            silent &= unheard
    return heard, silent


def _look(image: Any) -> tuple[set[str], set[str]]:
    locked = owners(image)
    heard = locked and locked & {f"client.{watcher['id']}" for watcher in image.watchers_list()}
    return heard, locked - heard
