"""The images that Lockstep has opened at a site, and the strays among them. driverhost/rbd/roster.go keeps the same list."""
import contextlib
from collections.abc import Collection
from typing import Any, NamedTuple

import rados

import siterecord
from lockstep_driver import allowed
from rbdnames import storage_id

OBJECT = "lockstep.open"
STRAY = "it was demoted or promoted by hand: run lockstep cluster settle"


class Sight(NamedTuple):
    """What one site shows of its mirrored images."""
    roster: set[str]
    images: dict[str, Any]
    record: dict[str, Any]

    def is_open(self, name: str) -> bool:
        return name in self.images and self.images[name]["primary"]


def look(pool: Any) -> Sight:
    """Read in the opposite order of a failover's writes, so that a change comes with its explanation."""
    return Sight(read(pool), pool.images(), siterecord.read(pool.io)[0])


def strays(home: Sight, others: dict[str, Sight], epoch: int) -> list[dict[str, Any]]:
    """Find none during a failover, which has a later epoch. An old site lists its images until it is closed."""
    if any(one.record["token"]["epoch"] > epoch for one in (home, *others.values())):
        return []
    found = []
    for name in sorted(home.roster & set(home.images)):
        site = next((site for site, other in others.items() if other.is_open(name)), "")
        if not home.is_open(name) or site and name not in others[site].roster:
            found.append({"storage_id": storage_id(name), "open_at": site, "twice": home.is_open(name)})
    return found


def read(pool: Any) -> set[str]:
    return set(entries(pool, OBJECT))


def entries(pool: Any, name: str) -> dict[str, str]:
    """Return the map of an object, which is empty if the object does not exist."""
    found: dict[str, str] = {}
    with contextlib.suppress(rados.ObjectNotFound):
        while True:
            with rados.ReadOpCtx() as op:
                pairs, _ = pool.io.get_omap_vals(op, max(found, default=""), "", 1000)
                pool.io.operate_read_op(op, name)
                page = {key: (value or b"").decode() for key, value in pairs}
            if not page:
                break
            found |= page
    return found


def enrol(pool: Any, names: Collection[str]) -> None:
    if names:
        allowed()
        with rados.WriteOpCtx() as op:
            pool.io.set_omap(op, tuple(names), (b"",) * len(names))
            pool.io.operate_write_op(op, OBJECT, flags=siterecord.EVEN_IF_FULL)


def withdraw(pool: Any, names: Collection[str]) -> None:
    if names:
        with contextlib.suppress(rados.ObjectNotFound), rados.WriteOpCtx() as op:
            pool.io.remove_omap_keys(op, tuple(names))
            pool.io.operate_write_op(op, OBJECT, flags=siterecord.EVEN_IF_FULL)
