"""Images with writes that only one site has, by the steps of driverhost/rbd/aside.go and rescue.go."""
import calendar
import contextlib
import hashlib
import math
import re
import time
from typing import Any

import rbd

import rbdparallel
import rbdroster
from imagecalls import GIB
from lockstep_driver import Failed, allowed, pb
from rbddrill import remove_copy
from rbdimages import differences
from rbdnames import UUID, image_of, is_volume, storage_id
from rbdpool import AT_OLD_SITE, INCOMING, WHOLE, follows, is_primary, prove

ASIDE = re.compile(f"aside-(.*{UUID}.*)-[0-9a-f]+")  # the former name of an image, and its id
MIRRORED = 10  # seconds for which a replica that rbd-mirror creates may look like an image without mirroring


def report(names: list[str]) -> dict[str, Any]:
    """Return the fields of Aside for a site with these images."""
    aside = sorted(filter(ASIDE.fullmatch, names))
    if not aside:
        return {}
    return {"copies": len(aside), "mark": hashlib.sha256(" ".join(aside).encode()).hexdigest(),
            "where": "images that lockstep lost-writes can rescue: " + ", ".join(aside)}


def discard(pool: Any, mark: str) -> None:
    names = rbd.RBD().list(pool.io)
    if report(names).get("mark") == mark:
        for name in filter(ASIDE.fullmatch, names):
            allowed()
            remove_copy(pool, name)


def mirroring(pool: Any, name: str) -> dict[str, Any]:
    """Return the state of an image's mirroring, which is empty if the image does not exist."""
    with contextlib.suppress(rbd.ImageNotFound), rbd.Image(pool.io, name, read_only=True) as image:
        return {**image.mirror_image_get_info(), "created": calendar.timegm(image.create_timestamp().utctimetuple())}
    return {}


def is_namesake(pool: Any, home: Any, name: str) -> bool:
    """Report whether an image has the name of a replicated volume at home without being its replica."""
    here, volume = mirroring(pool, name), mirroring(home, name)
    if not here or not volume.get("primary") or volume["global_id"] == here["global_id"]:
        return False
    if here["state"] != rbd.RBD_MIRROR_IMAGE_DISABLED:
        return here["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED
    # A replica that a resync has just removed looks unmirrored too, but has lost its name.
    return mirroring(pool, name).get("created", math.inf) < time.time() - MIRRORED


def set_aside(pool: Any, name: str) -> str:
    """Take an image from its clients and out of mirroring, and return its new name."""
    pool.cut([name], AT_OLD_SITE)
    pool.cluster.conf_set("rbd_blocklist_on_break_lock", "false")  # as in Pool.shut
    allowed()
    with rbd.Image(pool.io, name) as image:
        aside = f"aside-{name}-{image.id()}"
        if is_primary(image):
            prove(image)  # it replays the journal
        if image.mirror_image_get_info()["state"] != rbd.RBD_MIRROR_IMAGE_DISABLED:
            image.mirror_image_disable(True)
    rbd.RBD().rename(pool.io, name, aside)
    rbdroster.withdraw(pool, [name])
    return aside


def lost(old: Any, active: Any) -> list[str]:
    """Return the images that may have writes which only a site has, in order."""
    names, there = sorted(rbd.RBD().list(old.io)), rbdroster.look(old)
    if old.identity == active.identity:
        return list(filter(ASIDE.fullmatch, names))
    for name in filter(there.is_open, names if there.record["open"] else there.roster):
        raise Failed(f"the site is not closed yet: {name} accepts writes: try again in a minute")

    def has_own(name: str) -> bool:
        if name not in there.images:
            return is_namesake(old, active, name)
        if not there.is_open(name) and not follows(there.images[name]):
            with contextlib.suppress(rbd.ImageNotFound), rbd.Image(old.io, name, read_only=True) as image:
                return WHOLE in dict(image.metadata_list())
        return False
    volumes = list(filter(is_volume, names))
    diverged = dict(zip(volumes, rbdparallel.each(volumes, has_own)))
    return [name for name in names if ASIDE.fullmatch(name) or diverged.get(name)]


def describe(pool: Any, name: str) -> dict[str, Any]:
    """Return the fields of LostCopy."""
    aside = ASIDE.fullmatch(name)
    with rbd.Image(pool.io, name, read_only=True) as image:
        return {"reference": name, "storage_id": storage_id(aside[1] if aside else name), "size_gib": max(1, -(-image.size() // GIB)),
                "written_at": calendar.timegm(image.modify_timestamp().utctimetuple()) * 10**9}


def rescue(old: Any, active: Any, request: Any, object_mib: int) -> None:
    """Copy a listed image. The copy gets the name of its volume last."""
    name, incoming, size = request.reference, INCOMING + request.volume.id, request.volume.size_gib * GIB
    if name not in lost(old, active):
        raise Failed(f"site {request.backend_id} has no lost writes in {name!r}: run lockstep lost-writes list", pb.CODE_NOT_FOUND)
    with rbd.Image(old.io, name, read_only=True) as source:
        if source.size() > size:
            raise Failed(f"the copy has {source.size()} bytes, more than {request.volume.size_gib} GiB: choose a larger volume", pb.CODE_INVALID)
        with contextlib.suppress(rbd.ImageExists):
            rbd.RBD().create(active.io, incoming, size, order=20 + int(math.log2(object_mib)), old_format=False)
        with rbd.Image(active.io, incoming) as image:
            for at, block in differences(image, source):
                image.write(block, at)
            image.flush()
        with rbd.Image(old.io, name, read_only=True) as now:
            if now.id() != source.id():  # reads of a deleted image return zeros
                raise Failed(f"{name} was discarded during the copy", pb.CODE_NOT_FOUND)
    allowed()
    rbd.RBD().rename(active.io, incoming, image_of(request.volume))
