"""write_disk.py CONNECTION KEYRING PAUSE: stands in for a guest that writes to its disk: a file, or an image through librbd as QEMU does.

It prints how many numbered blocks it finds, and appends one every PAUSE seconds. It prints the count and the time
after each flush. It ends at the first error, and if the disk has data behind a gap.
"""
import json
import os
import signal
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

BLOCK = 512
SPAN = 8 << 20  # bytes that a writer may fill


def block(volume: str, number: int) -> bytes:
    return f"{volume} {number}".encode().ljust(BLOCK, b".")


def count(volume: str, data: bytes) -> int:
    """Returns how many right blocks the data begin with."""
    number = 0
    while data.startswith(block(volume, number), number * BLOCK):
        number += 1
    return number


class File:
    """Opens its path for each call, so that it fails once its site is gone."""

    def __init__(self, path: str) -> None:
        self.path = path

    def read(self, offset: int, size: int) -> bytes:
        with open(self.path, "rb") as file:
            return os.pread(file.fileno(), size, offset)

    def write(self, data: bytes, offset: int) -> None:
        with open(self.path, "r+b") as file:
            os.pwrite(file.fileno(), data, offset)

    def flush(self) -> None:
        with open(self.path, "r+b") as file:
            os.fdatasync(file)


@contextmanager
def connect(connection: Any, keyring: str) -> Iterator[Any]:
    if "export" in connection:
        yield File(f"{connection['export'].partition(':')[2]}/{connection['name']}")
        return
    import rados  # only this kind needs Ceph's packages
    import rbd
    monitors = ",".join(f"v2:{host}:{port}" for host, port in zip(connection["hosts"], connection["ports"]))
    pool_name, name = connection["name"].split("/")
    with (rados.Rados(connection["auth_username"], conffile="/dev/null", conf={"mon_host": monitors, "keyring": keyring}) as cluster,
          cluster.open_ioctx(pool_name) as pool, rbd.Image(pool, name) as image):
        yield image


def prefix(volume: str, data: bytes) -> int:
    """Is count, but allows no block behind the first that is wrong. That one may be torn."""
    found = count(volume, data)
    if data.find(volume.encode(), (found + 1) * BLOCK) >= 0:
        sys.exit(f"block {found} is missing, and later ones are there")
    return found


def write(connection: Any, keyring: str, pause: float) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])  # an image that is not closed stays locked for 30 s
    volume = connection["volume_id"]
    with connect(connection, keyring) as disk:
        found = prefix(volume, disk.read(0, SPAN))
        print(f"found {found}", flush=True)
        for number in range(found, SPAN // BLOCK):
            disk.write(block(volume, number), number * BLOCK)
            disk.flush()
            print(f"flushed {number + 1} {time.monotonic():.2f}", flush=True)
            if signal.sigtimedwait([signal.SIGTERM], pause):
                return


if __name__ == "__main__":
    write(json.loads(sys.argv[1]), sys.argv[2], float(sys.argv[3]))
