"""write_disk.py CONNECTION KEYRING: stands in for a guest that writes to its disk, through librbd as QEMU does.

It appends numbered blocks, and prints the count and the time after each flush. It ends at the first error.
"""
import json
import signal
import sys
import time
from typing import Any

import rados
import rbd

BLOCK = 512
SPAN = 8 << 20  # bytes that a writer may fill
PAUSE = 0.25  # seconds


def block(volume: str, number: int) -> bytes:
    return f"{volume} {number}".encode().ljust(BLOCK, b".")


def count(volume: str, data: bytes) -> int:
    """Returns how many right blocks the data begin with."""
    number = 0
    while data.startswith(block(volume, number), number * BLOCK):
        number += 1
    return number


def write(connection: Any, keyring: str) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])  # an image that is not closed stays locked for 30 s
    monitors = ",".join(f"v2:{host}:{port}" for host, port in zip(connection["hosts"], connection["ports"]))
    volume, (pool_name, name) = connection["volume_id"], connection["name"].split("/")
    with (rados.Rados(connection["auth_username"], conffile="/dev/null", conf={"mon_host": monitors, "keyring": keyring}) as cluster,
          cluster.open_ioctx(pool_name) as pool, rbd.Image(pool, name) as image):
        for number in range(count(volume, image.read(0, SPAN)), SPAN // BLOCK):
            image.write(block(volume, number), number * BLOCK)
            image.flush()
            print(f"flushed {number + 1} {time.monotonic():.2f}", flush=True)
            if signal.sigtimedwait([signal.SIGTERM], PAUSE):
                return


if __name__ == "__main__":
    write(json.loads(sys.argv[1]), sys.argv[2])
