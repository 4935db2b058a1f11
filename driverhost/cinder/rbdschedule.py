"""Makes Ceph's managers take mirror snapshots often enough for the RPO target, like driverhost/rbd/schedule.go.

Every site gets the schedule, so it also runs after a failover, and while Lockstep is down.
"""
import json
import math
import os
import re
import time
from collections.abc import Callable
from typing import Any

import rados
import rbd

from lockstep_driver import Failed, allowed
from rbdnames import is_volume
from rbdsetup import Fault

KEY = "lockstep.schedule"  # pool metadata with the interval that a driver has added, and may remove again
CHECK_EVERY = 30  # seconds
SHORTEST_RPO = 120  # seconds: Ceph takes at most one snapshot a minute, and reports its arrival up to a minute later


class Schedule:
    """The mirror snapshot schedule of one site."""

    def __init__(self, site: str, connect: Callable[[str], Any]) -> None:
        self.faults: list[Fault] = []
        self._site = site
        self._connect = connect
        self._rpo_target = 0.0
        self._checked = -math.inf

    def tend(self, rpo_target: float) -> None:
        """Check the schedule if that is due. The target is in seconds."""
        if rpo_target == self._rpo_target and time.monotonic() - self._checked < CHECK_EVERY:
            return
        self._rpo_target = rpo_target
        self._checked = time.monotonic()
        try:
            pool = self._connect(self._site)
        except Failed:
            return  # read_site reports an unreachable site

        faults = []
        try:
            with pool:  # closed at once: an answer of ceph-mgr after a timeout would crash librados
                _ensure(pool, minutes=max(1, int(rpo_target / 2 / 60)))  # the other half is for the copy and its report
        except (rados.Error, rbd.Error) as error:
            faults.append(Fault("schedule", self._site, f"the mirror snapshot schedule of pool {pool.io.name} cannot be set: {error}",
                                "check that ceph-mgr runs with its module rbd_support, "
                                "and that the Ceph user has the capability mgr 'profile rbd'"))
        if not faults and rpo_target < SHORTEST_RPO:
            message = f"Ceph's fastest mirror snapshot schedule, once a minute, cannot meet the RPO target of {rpo_target:g}s"
            faults.append(Fault("schedule", self._site, message, f"raise the RPO target to {SHORTEST_RPO}s, or use journal mirroring"))
        self.faults = faults


def _ensure(pool: Any, minutes: int) -> None:
    """Add an interval wherever a volume's schedule is slower. Never remove an operator's schedule."""
    pool_level = f"{pool.io.name}/"
    wanted = f"{minutes}m"
    own = dict(rbd.RBD().pool_metadata_list(pool.io)).get(KEY, "")
    outdated = own if own != wanted else ""

    # Ceph uses only the most specific schedule: that of the image, the namespace, the pool or the cluster.
    pool_is_covered = False
    for schedule in json.loads(_command(pool, "list", pool_level)).values():
        below = schedule["name"].removeprefix(pool_level)
        intervals = {_minutes(term["interval"]) for term in schedule["schedule"]}
        fast_enough = {interval for interval in intervals if interval <= minutes}
        if not below:
            pool_is_covered = bool(fast_enough - {_minutes(outdated)})
        elif not fast_enough and (below == "/" or is_volume(below)):
            _command(pool, "add", schedule["name"], interval=wanted)
    if pool_is_covered and not outdated:
        return

    # Add before removing, so that a crash leaves too many snapshots and not too few.
    if not pool_is_covered:
        _command(pool, "add", pool_level, interval=wanted)
    if outdated:
        _command(pool, "remove", pool_level, interval=outdated)
    rbd.RBD().pool_metadata_set(pool.io, KEY, "" if pool_is_covered else wanted)


def _minutes(interval: str) -> float:
    """Read an interval such as 5m, 2h or 1d. Anything else counts as never."""
    match = re.fullmatch(r"(\d+)([mhd])", interval)
    if not match:
        return math.inf
    return int(match[1]) * {"m": 1, "h": 60, "d": 24 * 60}[match[2]]


def _command(pool: Any, verb: str, level: str, **arguments: str) -> bytes:
    allowed()
    command = {"prefix": f"rbd mirror snapshot schedule {verb}", "level_spec": level, "format": "json", **arguments}
    result, output, problem = pool.cluster.mgr_command(json.dumps(command), b"")
    if result:
        raise rados.Error(f"{verb} {level}: {problem or os.strerror(-result)}")
    return output
