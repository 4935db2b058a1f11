"""The provisioned capacity of a pool that is not exclusive to Cinder. Reading it opens every image."""
import math
import time
from collections.abc import Callable
from typing import Any

import rbd

import rbdparallel
from imagecalls import GIB

READ_EVERY = 60  # seconds, as in Cinder; the agent asks far more often


class Usage:
    """Replaces RBDDriver's own sum, which reports no progress."""

    def __init__(self, connect: Callable[[], Any]) -> None:
        self._connect = connect
        self._read = -math.inf
        self._bytes = 0

    def provisioned_gib(self) -> int:
        if time.monotonic() - self._read >= READ_EVERY:
            with self._connect() as pool:
                self._bytes = sum(rbdparallel.each(rbd.RBD().list(pool.io), lambda name: _size(pool.io, name)))
            self._read = time.monotonic()
        return math.ceil(self._bytes / GIB)


def _size(io: Any, name: str) -> int:
    """Like RBDDriver, skip an image that is gone or unreadable."""
    try:
        with rbd.Image(io, name, read_only=True) as image:
            return image.size()
    except rbd.OSError:
        return 0
