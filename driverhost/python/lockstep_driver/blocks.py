"""What every driver with the capability blocks needs. See the service Blocks in driver.proto.

A driver inherits from Blocks, and defines open_blocks and close_blocks. The first passes a Disk to
self.block_jobs.open, and the second calls self.block_jobs.forget.
"""
import abc
import contextlib
import dataclasses
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from . import driver_pb2
from .lease import Failed, allowed, pause, token

pb: Any = driver_pb2  # its names are made when it loads

MAX_BLOCKS = 4 << 20  # bytes of one read or write
ABANDONED = 24 * 3600  # seconds without a call, after which a job must have moved to another member
RANGE_CALLS = ("extents", "changed_extents", "read_blocks", "write_blocks", "zero_blocks", "flush_blocks")

Extent = tuple[int, int]  # offset and length


class Disk(abc.ABC):
    """The bytes of an open job. Several threads use it at a time. Each change is durable when it returns."""

    size: int

    @abc.abstractmethod
    def read(self, offset: int, length: int) -> bytes:
        """Return the whole range."""

    @abc.abstractmethod
    def write(self, offset: int, data: bytes) -> None:
        """Write all data."""

    def extents(self, offset: int, length: int) -> Iterable[Extent]:
        """Return what may hold other bytes than zeros, in any order. It may exceed the range."""
        return [(offset, length)]

    def changed(self, offset: int, length: int) -> Iterable[Extent]:
        """Like extents, for what may differ from the bytes of the earlier job."""
        return [(offset, length)]

    def zero(self, offset: int, length: int) -> None:
        """Write zeros only over other bytes, so that a thin volume stays thin."""
        for start, size in merged(self.extents(offset, length), offset, length):
            for at in range(start, start + size, MAX_BLOCKS):
                zeros = bytes(min(MAX_BLOCKS, start + size - at))
                has = self.read(at, len(zeros))
                allowed()
                if has != zeros:
                    self.write(at, zeros)

    def close(self) -> None:
        """Release what this process holds. No call uses the disk any more."""


def merged(extents: Iterable[Extent], offset: int, length: int) -> list[Extent]:
    """Return the parts of extents within a range, in order. Those that touch are joined."""
    joined: list[list[int]] = []
    for at, size in sorted(extents):
        start, end = max(at, offset), min(at + size, offset + length)
        if joined and start <= joined[-1][1]:
            joined[-1][1] = max(joined[-1][1], end)
        elif start < end:
            joined.append([start, end])
    return [(start, end - start) for start, end in joined]


def check(job: Any) -> None:
    """Refuse a BlocksJob that would write to a copy."""
    if job.write and (job.freeze or job.HasField("snapshot")):
        raise Failed(f"job {job.job} cannot write to a snapshot or a frozen copy", pb.CODE_INVALID)


@dataclasses.dataclass
class _Job:
    disk: Disk
    request: Any
    used: float
    calls: int = 0


class Jobs:
    """The open jobs of a process."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._jobs: dict[str, _Job] = {}

    def open(self, request: Any, disk: Disk) -> None:
        """Add or replace the job of a BlocksJob."""
        self.forget(request.job)
        with self._lock:
            self._jobs[request.job] = _Job(disk, request, time.monotonic())

    def forget(self, id: str) -> Disk | None:
        """Close the disk of a job, and return it if it was open."""
        return self._close(lambda job: job.request.job == id)

    def forget_volume(self, id: str) -> None:
        """Close the disks of a volume that is deleted."""
        self._close(lambda job: job.request.volume.id == id)

    def forget_stale(self, request: Any) -> None:
        """Close the disks of abandoned jobs, and of those with a lower token than a request."""
        self._close(lambda job: token(job.request) < token(request) or time.monotonic() - job.used > ABANDONED)

    def _close(self, chosen: Callable[[_Job], bool]) -> Disk | None:
        found = None
        while True:
            with self._lock:
                job = next(filter(chosen, self._jobs.values()), None)
                if not job:
                    return found
                found, idle = job.disk, not job.calls
                if idle:
                    del self._jobs[job.request.job]
            if idle:
                job.disk.close()
            else:
                pause(0.05)

    @contextlib.contextmanager
    def using(self, request: Any, writes: bool = False) -> Iterator[Disk]:
        """Lend the disk for a BlocksRequest that its job allows."""
        allowed()
        with self._lock:
            job = self._jobs.get(request.job)
            if not job or token(job.request) < token(request):
                raise Failed(f"job {request.job} is not open", pb.CODE_INVALID)
            if token(request) < token(job.request):
                raise Failed(f"job {request.job} was opened with a greater token", pb.CODE_FENCED)
            if not 0 <= request.offset <= request.offset + request.length <= job.disk.size:
                raise Failed(f"{request.length} bytes at {request.offset} are outside the {job.disk.size} bytes of job {request.job}", pb.CODE_INVALID)
            if writes and not job.request.write:
                raise Failed(f"job {request.job} is open only for reading", pb.CODE_INVALID)
            job.calls, job.used = job.calls + 1, time.monotonic()
        try:
            yield job.disk
        finally:
            with self._lock:
                job.calls -= 1


class Blocks:
    """The part of a driver that serves the calls for ranges."""

    @property
    def block_jobs(self) -> Jobs:
        return vars(self).setdefault("_block_jobs", Jobs())

    def extents(self, request: Any) -> dict[str, Any]:
        with self.block_jobs.using(request) as disk:
            return _answer(disk.extents, request)

    def changed_extents(self, request: Any) -> dict[str, Any]:
        with self.block_jobs.using(request) as disk:
            return _answer(disk.changed, request)

    def read_blocks(self, request: Any) -> dict[str, Any]:
        with self.block_jobs.using(request) as disk:
            return {"data": disk.read(request.offset, request.length)}

    def write_blocks(self, request: Any) -> None:
        with self.block_jobs.using(request, writes=True) as disk:
            disk.write(request.offset, request.data)

    def zero_blocks(self, request: Any) -> None:
        with self.block_jobs.using(request, writes=True) as disk:
            disk.zero(request.offset, request.length)

    def flush_blocks(self, request: Any) -> None:
        """Only confirm that the job is open, because each write is durable."""
        with self.block_jobs.using(request):
            pass


def _answer(find: Callable[[int, int], Iterable[Extent]], request: Any) -> dict[str, Any]:
    found = merged(find(request.offset, request.length), request.offset, request.length)
    return {"extents": [{"offset": offset, "length": length} for offset, length in found]}
