"""A process for each attached volume, which writes through the connection that Nova gave the hypervisor."""
import json
import re
import secrets
from itertools import pairwise
from typing import Any

import write_disk
from lab import PATIENCE, expect, python, until
from nodes import Backend, Ceph

PAUSE = "0.25"  # seconds between blocks
LONGEST_PAUSE = 30  # seconds after which a guest's kernel gives up on a disk


def stored(backend: Backend, volume: str, site: str) -> int:
    """Returns how many of its writers' blocks a volume has at a site, without a gap."""
    return write_disk.count(volume, backend.read(volume, write_disk.SPAN, site))


def arrive(backend: Backend, volume: str, blocks: int, site: str) -> None:
    """Waits until the replica at a site has so many blocks."""
    size = blocks * write_disk.BLOCK
    until(f"{blocks} blocks of {volume} at {site}", lambda: write_disk.count(volume, backend.replica(volume, size, site)) == blocks, 2 * PATIENCE)


def flushes(log: str) -> list[tuple[int, float]]:
    """Returns the count of blocks and the time of each flush that a writer has printed."""
    return [(int(count), float(at)) for count, at in re.findall(r"flushed (\d+) (\S+)\n", log)]


class Writer:
    def __init__(self, ceph: Ceph, connection: Any) -> None:
        self.ceph, self.volume, self.site = ceph, connection["volume_id"], ceph.site(connection)
        self.name = f"writer-{self.volume}-{secrets.token_hex(4)}"
        self.process = ceph.lab.spawn(self.name, *python("write_disk.py", json.dumps(connection), f"{ceph.sites[self.site]}/lockstep.keyring", PAUSE))

    def flushes(self) -> list[tuple[int, float]]:
        return flushes(self.ceph.lab.log(self.name))

    def flushed(self) -> int:
        return max((count for count, _ in self.flushes()), default=0)

    def longest_pause(self) -> float:
        return max((b - a for (_, a), (_, b) in pairwise(self.flushes())), default=0)

    def goes_on(self) -> None:
        """Expects that it still writes, has never stalled, and has lost nothing."""
        before = self.flushed()
        until(f"{self.name} to write", lambda: self.process.poll() is not None or self.flushed() > before)
        expect(self.process.poll() is None, f"{self.name} has ended:\n{self.ceph.lab.log(self.name)[-1000:]}")
        expect(self.longest_pause() < LONGEST_PAUSE, f"{self.name} has stalled for {self.longest_pause():.0f} s")
        self.kept(self.flushed(), self.site)

    def kept(self, blocks: int, site: str) -> None:
        found = stored(self.ceph, self.volume, site)
        expect(found >= blocks, f"volume {self.volume} has {found} of {blocks} blocks at {site}")

    def reaches(self, site: str) -> int:
        """Waits until a replica has all that is flushed now, and returns that count."""
        blocks = self.flushed()
        arrive(self.ceph, self.volume, blocks, site)
        return blocks

    def close(self) -> None:
        self.process.terminate()
        expect(self.process.wait(PATIENCE) == 0, f"{self.name} has failed:\n{self.ceph.lab.log(self.name)[-1000:]}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
