"""The flaws of Cinder's images that reading can find. An import finds the same ones, in driverhost/rbd/inherit.go."""
import time
from typing import Any

import rbd

GIB = 1 << 30
UNMIRRORED = "is not mirrored: retype the volume in Cinder, or run rbd mirror image enable"
ABSENT = "does not exist: check the pool and volume_name_template, or delete the volume in Cinder"
STALE = "is a read-only copy, and may be stale: correct Cinder's active site, or run rbd mirror image promote"
SPLIT = "accepts writes there too: find out which site has the newest data, then demote and resync the other image"
NO_SNAPSHOT = "does not exist: check snapshot_name_template, or delete the snapshot in Cinder"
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
    """Return the owners of an image's lock that do not answer.

    Look three times, because a client such as rbd-mirror may open and close the image again and again.
    librbd lists the locks as they were when the image was opened, so each look needs its own handle.
    """
    silent = _unheard(image)
    for _ in range(2):
        if silent:
            time.sleep(0.5)
            with rbd.Image(pool.io, image.get_name(), read_only=True) as anew:
                silent &= _unheard(anew)
    return silent


def _unheard(image: Any) -> set[str]:
    locked = owners(image)
    return locked and locked - {f"client.{watcher['id']}" for watcher in image.watchers_list()}
