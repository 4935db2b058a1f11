"""Finds out how full the pools of a site are, like driverhost/rbd/space.go."""
import json
import time
from typing import Any, NamedTuple

import rados
import rbd

import siterecord
from lockstep_driver import Failed, pb, token
from rbdpool import AT_OLD_SITE
from rbdsetup import Fault

READ_EVERY = 5  # seconds, for measurements
NEARLY_FULL = 0.85  # share of a quota; Ceph's default for OSDs
FREE_SPACE = "free space in the pool, or "


class PoolSpace(NamedTuple):
    """How full one pool is. A quota of 0 is none, and the usage is only read with a quota."""
    name: str = ""
    flags: frozenset[str] = frozenset()
    max_bytes: int = 0
    max_objects: int = 0
    used_bytes: int = 0
    used_objects: int = 0

    def is_full(self) -> bool:
        return "full" in self.flags

    def problem(self) -> tuple[str, str] | None:
        """Return why the pool is full or nearly full, and the remedy."""
        used, quota = max((_share(self.used_bytes, self.max_bytes), "max_bytes"), (_share(self.used_objects, self.max_objects), "max_objects"))
        raise_quota = f"{FREE_SPACE}raise the quota with ceph osd pool set-quota {self.name} {quota} LIMIT"
        add_osds = f"{FREE_SPACE}add OSDs; see ceph health detail"
        if "full_quota" in self.flags:
            return f"pool {self.name} is full: it has reached its quota {quota}", raise_quota
        if self.is_full():
            return f"pool {self.name} is full: one of its OSDs has reached the full ratio", add_osds
        if self.flags & {"nearfull", "backfillfull"}:
            return f"an OSD of pool {self.name} has reached the nearfull ratio", add_osds
        if used >= NEARLY_FULL:
            return f"pool {self.name} uses {int(100 * used)}% of its quota {quota}", raise_quota
        return None


class Space:
    """How full the pools of a site are: those of the images, of their data and of their journals."""

    def __init__(self, pool: Any) -> None:
        self._read = time.monotonic()
        own = pool.io.name
        names = [own, _option(pool, "rbd_default_data_pool") or own, _option(pool, "rbd_journal_pool") or own]
        listed = _ask(pool, prefix="osd pool ls", detail="detail")
        self._pools = {one["pool_name"]: _with_usage(pool, one) for one in listed if one["pool_name"] in names}
        self._images, self._data, self.journals = (self._pools.get(name, PoolSpace()) for name in names)

    def is_recent(self) -> bool:
        return time.monotonic() - self._read < READ_EVERY

    def blocks_data(self) -> str:
        """Return why volumes accept no writes, with the remedy. It is empty if they do."""
        return _first_full(self._images, self._data, self.journals)

    def blocks_metadata(self) -> str:
        """Like blocks_data, for the header, the lock and the journal of an image."""
        return _first_full(self._images, self.journals)

    def faults(self, site: str) -> list[Fault]:
        faults = []
        for one in self._pools.values():
            if problem := one.problem():
                faults.append(Fault("pool_full" if one.is_full() else "pool_nearly_full", site, *problem))
        return faults


def free_bytes(pool: Any, space: PoolSpace) -> int:
    """Return what a pool can still store, within its quota of bytes."""
    if space.is_full():
        return 0
    free = sum(int(one["stats"]["max_avail"]) for one in _ask(pool, prefix="df")["pools"] if one["name"] == space.name)
    if space.max_bytes:
        return min(free, max(space.max_bytes - space.used_bytes, 0))
    return free


def refuse_failover(site: str, problem: str, has_begun: bool = False) -> None:
    """Refuse a failover that has to write at a site, if there is a problem."""
    if problem:
        codes = [pb.CODE_NO_SPACE] if has_begun else [pb.CODE_NO_SPACE, pb.CODE_NOT_BEGUN]
        raise Failed(f"site {site}: {problem}", *codes)


def refuse_full_target(target: Any, request: Any) -> None:
    """A failover that has begun, or that reopens a site, continues for as long as Ceph lets it promote."""
    record, _ = siterecord.read(target.io)
    has_begun = record["token"]["epoch"] >= token(request)[0]
    space = Space(target)
    must_continue = has_begun or getattr(request, "from") == request.target
    refuse_failover(request.target, space.blocks_metadata() if must_continue else space.blocks_data(), has_begun)


def cut_off_if_full(old: Any, request: Any) -> None:
    """Raise an error if the old site is too full to demote its images. It still gets the token, and loses its clients."""
    if problem := Space(old).blocks_metadata():
        old.admit(request, opens=False)
        old.io.set_osdmap_full_try()  # or opening an image waits without a timeout
        old.cut([name for name, image in old.images().items() if image["primary"]], AT_OLD_SITE)
        raise Failed(problem, pb.CODE_NO_SPACE)


def _first_full(*pools: PoolSpace) -> str:
    return next((": ".join(one.problem() or ()) for one in pools if one.is_full()), "")


def _share(used: int, quota: int) -> float:
    return used / quota if quota else 0


def _with_usage(pool: Any, listed: dict[str, Any]) -> PoolSpace:
    space = PoolSpace(listed["pool_name"], frozenset(listed["flags_names"].split(",")), listed["quota_max_bytes"], listed["quota_max_objects"])
    if not space.max_bytes and not space.max_objects:
        return space
    usage = _ask(pool, prefix="osd pool get-quota", pool=space.name)
    return space._replace(used_bytes=usage["current_num_bytes"], used_objects=usage["current_num_objects"])


def _option(pool: Any, name: str) -> str:
    """Return an option of librbd. As in librbd, a setting of the pool overrides that of the client."""
    try:
        return str(rbd.RBD().pool_metadata_get(pool.io, f"conf_{name}"))
    except KeyError:
        return str(pool.cluster.conf_get(name) or "")


def _ask(site: Any, /, **command: str) -> Any:
    result, answer, problem = site.cluster.mon_command(json.dumps({**command, "format": "json"}), b"")
    if result:
        raise rados.OSError(f"ceph {command['prefix']}: {problem}", errno=-result)
    return json.loads(answer)
