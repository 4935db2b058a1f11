"""An image of rbddriver.py as the disk of a job, by the steps of driverhost/rbd/jobcalls.go and jobextents.go."""
import contextlib
import threading
from collections.abc import Callable, Iterator
from typing import Any

import rbd

import rbdmarks
from imagecalls import BLOCK
from lockstep_driver import Failed
from lockstep_driver.blocks import Disk, Extent, merged

LINGER = 1  # seconds for which an image stays open after a job's last call


class ImageDisk(Disk):
    """Its connection closes by itself, so a job that has moved to another member holds nothing."""

    def __init__(self, connect: Callable[[], Any], job: Any, history: rbdmarks.History, snapshot: str) -> None:
        self._connect, self._job, self._history = connect, job, history
        self._source = history.source(snapshot)
        self._base, self.size = history.base(self._source), self._source.get("size", history.size)
        self._lock, self._calls, self._idle = threading.Lock(), 0, threading.Timer(LINGER, self.close)
        self._open: tuple[Any, Any, contextlib.ExitStack] | None = None

    def read(self, offset: int, length: int) -> bytes:
        with self._admitted() as (_, image):
            return image.read(offset, length)

    def write(self, offset: int, data: bytes) -> None:
        with self._admitted() as (_, image):
            image.write(data, offset)
            _flush(image)

    def zero(self, offset: int, length: int) -> None:
        with self._admitted() as (_, image):
            image.write_zeroes(offset, length)
            _flush(image)

    def extents(self, offset: int, length: int) -> list[Extent]:
        with self._admitted() as (_, image):
            return list(self._diff(image, None, offset, length))

    def changed(self, offset: int, length: int) -> list[Extent]:
        if self._base:
            with self._admitted() as (pool, image), contextlib.suppress(rbd.ImageNotFound):
                found = [*self._diff(image, self._base["name"], offset, length), *self._lost(pool, image, offset, length)]
                if rbdmarks.still_has(pool, self._history.id, self._base):
                    return found
        return [(offset, length)]

    def _lost(self, pool: Any, image: Any, offset: int, length: int) -> list[Extent]:
        """Return the extents of the base that have lost data."""
        with rbd.Image(pool.io, self._history.name, snapshot=self._base["name"], read_only=True) as base:
            had, has = ([one for one, exists in self._diff(view, None, offset, length).items() if exists] for view in (base, image))
        return [one for one in had if merged(has, *one) != [one]]

    def _diff(self, image: Any, since: str | None, offset: int, length: int) -> dict[Extent, bool]:
        """Return the extents that have changed since a snapshot, and whether each has data."""
        found: dict[Extent, bool] = {}
        start, end = offset // BLOCK * BLOCK, min(-(-(offset + length) // BLOCK) * BLOCK, self.size)
        image.diff_iterate(start, end - start, since, lambda at, size, exists: found.update({(at, size): exists}))
        return found

    def _opened(self) -> tuple[Any, Any, contextlib.ExitStack]:
        with contextlib.ExitStack() as stack:
            pool = stack.enter_context(self._connect())
            image = stack.enter_context(rbd.Image(pool.io, self._history.name, snapshot=self._source.get("name"), read_only=not self._job.write))
            kept = stack.pop_all()
        return pool, image, kept

    @contextlib.contextmanager
    def _admitted(self) -> Iterator[tuple[Any, Any]]:
        """Lend the pool and the image, after the site has admitted the job's token."""
        with self._lock:
            if not self._open:
                self._open = self._opened()
            pool, image, _ = self._open
            self._calls += 1
        try:
            pool.admit(self._job)
            yield pool, image
            if self._source and not rbdmarks.still_has(pool, self._history.id, self._source):
                raise Failed(f"snapshot {self._source['name']} was removed during the job")
        finally:
            with self._lock:
                self._calls -= 1
                self._idle.cancel()
                self._idle = threading.Timer(LINGER, self.close)
                self._idle.start()

    def close(self) -> None:
        with self._lock:
            if self._calls or not self._open:
                return
            stack, self._open = self._open[2], None
            self._idle.cancel()
        with contextlib.suppress(rbd.Error):  # each write was flushed
            stack.close()


def _flush(image: Any) -> None:
    """Flush even in a cancelled call, which the subclass of surroundings.guarded would refuse. Or the write would outlive its call."""
    rbd.Image.__base__.flush(image)
