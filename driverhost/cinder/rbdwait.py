"""Waits for the mirror daemon as long as data arrive, like driverhost/rbd/wait.go."""
import contextlib
import math
import time
from collections.abc import Iterable
from typing import Any

import rados
import rbd

import rbdcls
from lockstep_driver import allowed, report_progress

CHECK_EVERY = 10  # seconds
DATA_STALL = 90  # seconds; the daemon needs up to a minute to reverse its direction after a failover


class DataWait:
    """One wait, which may span repeated calls."""

    def __init__(self, stall: float = DATA_STALL) -> None:
        self._stall = stall
        self._positions: dict[str, list[object]] = {}
        self._checked = -math.inf
        self._advanced = time.monotonic()

    def continues(self, replicas: Any, names: Iterable[str]) -> bool:
        """Report whether data of the awaited images have arrived at a site within the stall time."""
        if time.monotonic() - self._checked >= CHECK_EVERY:
            positions = {name: _copy_position(replicas.io, name) for name in names}
            self._checked = time.monotonic()
            if positions != self._positions:
                self._positions = positions
                self._advanced = self._checked
                report_progress()
        return self._checked - self._advanced < self._stall


def _copy_position(io: Any, name: str) -> list[object]:
    """Return a value that changes whenever a replica receives data. The wait for an unreadable replica ends."""
    allowed()
    position: list[object] = []
    with contextlib.suppress(rados.Error, rbd.Error), rbd.Image(io, name, read_only=True) as image:
        position.append(rbdcls.snapshots(io, image.id()))
        status = image.mirror_image_get_status()
        if status.get("state") == rbd.MIRROR_IMAGE_STATUS_STATE_SYNCING:
            position.append(status["description"])  # has the percentage of the first copy
        if image.features() & rbd.RBD_FEATURE_JOURNALING:
            position.append(rbdcls.journal(io, image.id()).image)
    return position
