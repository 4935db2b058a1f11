"""Finds objects in inactive placement groups, like driverhost/rbd/probe.go.

Ceph answers no request for such an object, and reports no error.
"""
import contextlib
import json
from collections.abc import Callable, Collection, Iterator
from typing import Any

import rados

import rbdcls
import rbdparallel
import rbdroster
import siterecord

PROBE_TIMEOUT = 3  # seconds for one request; an object is unreadable only after two have timed out
PROBES_AT_ONCE = 256
POOL_OBJECTS = (siterecord.OBJECT, "rbd_directory", "rbd_mirroring", rbdroster.OBJECT, "rbd_info", "rbd_trash")  # all volumes need them


class Unreadable(LookupError):
    """One object does not answer, while other objects of its pool do."""


def images(pool: Any, names: Collection[str]) -> dict[str, Exception]:
    """Return the images with an unreadable object. Their data are not probed, because a promotion can do without."""
    return _probe(pool, names, lambda name: rbdcls.image_parts(pool.io, name, pool.io.get_pool_id()))


def whole_pool(pool: Any) -> Exception | None:
    """Return why no volume of a pool can fail over, if one of its own objects is unreadable."""
    return next(iter(_probe(pool, POOL_OBJECTS, lambda name: iter([name])).values()), None)


def _probe(pool: Any, names: Collection[str], parts: Callable[[str], Iterator[str]]) -> dict[str, Exception]:
    def unreadable_part(name: str) -> str:
        with contextlib.suppress(rados.Error):  # the caller meets any other fault itself
            return next((part for part in parts(name) if _is_unreadable(pool.io, part)), "")
        return ""

    usual = pool.cluster.conf_get("rados_osd_op_timeout")
    pool.cluster.conf_set("rados_osd_op_timeout", str(PROBE_TIMEOUT))
    try:
        found = dict(zip(names, rbdparallel.each(names, unreadable_part, PROBES_AT_ONCE)))
    finally:
        pool.cluster.conf_set("rados_osd_op_timeout", usual)
    return {name: _describe(pool, part) for name, part in found.items() if part}


def _is_unreadable(io: Any, name: str) -> bool:
    """Ask again after another object has answered, so that a pause of the whole cluster makes no object unreadable."""
    others = [other for other in POOL_OBJECTS if other != name][:2]
    return not _answers(io, name) and any(_answers(io, other) for other in others) and not _answers(io, name)


def _answers(io: Any, name: str) -> bool:
    try:
        io.stat(name)
    except rados.TimedOut:
        return False
    except rados.ObjectNotFound:
        pass
    return True


def _describe(pool: Any, name: str) -> Unreadable:
    failed, answer, _ = pool.cluster.mon_command(json.dumps({"prefix": "osd map", "format": "json", "pool": pool.io.name, "object": name}), b"")
    if failed:
        return Unreadable(f"object {name} does not answer: see ceph health detail")
    return Unreadable(f"placement group {json.loads(answer)['pgid']} does not answer for object {name}: see ceph health detail")
