"""Fills the volumes of rbddriver.py, by the steps of driverhost/rbd/images.go."""
import contextlib
import errno
import os
import urllib.parse
from collections.abc import Callable, Iterator
from typing import Any

import rados
import rbd

from imagecalls import BLOCK, GIB
from lockstep_driver import Failed, allowed, carried, report_progress
from rbdnames import image_of
from rbdpool import INCOMING, REWRITING, WHOLE, prove, send


def overwrite(image: Any, path: str) -> None:
    """Give an image the bytes of a file, and zeros after them. RBDDriver would delete the image first, and so its replica."""
    size, given = image.size(), os.path.getsize(path)
    with open(path, "rb") as file:
        for span in range(0, size, GIB):
            allowed()
            used = set(range(span, min(span + GIB, given), BLOCK))
            image.diff_iterate(span, min(GIB, size - span), None, lambda at, length, _: used.update(range(at - at % BLOCK, at + length, BLOCK)))
            for at in sorted(used):
                allowed()
                has = image.read(at, BLOCK)
                file.seek(at)
                wanted = file.read(BLOCK).ljust(len(has), b"\0")
                if has != wanted:
                    image.write(wanted, at)
    image.flush()


def differences(has: Any, wanted: Any) -> Iterator[tuple[int, bytes]]:
    """Yield the blocks of an image that differ in another one, which is not smaller. It reads no common hole."""
    for span in range(0, wanted.size(), GIB):
        allowed()
        used: set[int] = set()
        for image in has, wanted:
            image.diff_iterate(span, min(GIB, wanted.size() - span), None, lambda at, length, _: used.update(range(at - at % BLOCK, at + length, BLOCK)))
        for at in sorted(used):
            allowed()
            block = wanted.read(at, BLOCK)
            if has.read(at, len(block)) != block:
                yield at, block
            report_progress()
        report_progress()


def detach(image: Any) -> None:
    """Flatten a clone, but not for longer than the call may run."""
    def progress(*_: int) -> int:
        try:
            allowed()
        except Failed:
            return -errno.ECANCELED
        return 0
    try:
        image.flatten(on_progress=carried(progress))
    finally:
        allowed()


def holds(pool: Any, location: str, image: Any) -> bool:
    """Report whether a location has an image. One that is not named after it could be another project's volume."""
    parts = [urllib.parse.unquote(part) for part in location.split("/")]
    if len(parts) != 6 or parts[:3] != ["rbd:", "", pool.cluster.get_fsid()] or parts[4] != image.id:
        return False
    try:
        with pool.cluster.open_ioctx(parts[3]) as io, rbd.Image(io, image.id, snapshot=parts[5], read_only=True) as source:
            return source.size() == image.size
    except (rados.Error, rbd.Error):
        return False


@contextlib.contextmanager
def incoming(pool: Any, volume: Any) -> Iterator[Any]:
    """Open a new volume under another name. Under its own, what a failover leaves behind would be in the way of the replica."""
    drop_incoming(pool, volume)
    rbd.RBD().rename(pool.io, image_of(volume), INCOMING + volume.id)
    with rbd.Image(pool.io, INCOMING + volume.id) as image:
        yield image
    rbd.RBD().rename(pool.io, INCOMING + volume.id, image_of(volume))


def drop_incoming(pool: Any, volume: Any) -> None:
    try:
        with contextlib.suppress(rbd.ImageNotFound):
            rbd.RBD().remove(pool.io, INCOMING + volume.id)
    except rbd.ImageBusy as error:  # Ceph believes for 30 s that a killed driver uses it
        raise Failed(f"an interrupted copy still uses {INCOMING}{volume.id}", retry_after=5) from error


@contextlib.contextmanager
def rewriting(pool: Any, volume: Any) -> Iterator[None]:
    """Tell the other site when the replacement of a volume's bytes begins and ends."""
    with rbd.Image(pool.io, image_of(volume)) as image:
        image.metadata_set(WHOLE, REWRITING)
    yield
    with rbd.Image(pool.io, image_of(volume)) as image:
        image.metadata_set(WHOLE, "true")
        send(image)


def with_free_lock(pool: Any, volume: Any, roll_back: Callable[[], Any]) -> Any:
    """Roll a volume back. That asks no other client for the image's lock, which rbd-mirror takes during a first copy."""
    for _ in range(5):
        with contextlib.suppress(rbd.ReadOnlyImage):
            return roll_back()
        allowed()
        with rbd.Image(pool.io, image_of(volume)) as image:
            prove(image)
    return roll_back()
