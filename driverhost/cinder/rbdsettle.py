"""Finds out whether the two images of a volume agree, by the steps of driverhost/rbd/settle.go and suspect.go."""
import secrets
from typing import Any

import rados
import rbd

import rbdroster
from imagecalls import BLOCK
from lockstep_driver import Failed, allowed, pause, pb
from rbdaside import is_namesake, mirroring, set_aside
from rbddrill import SECTOR
from rbdimages import differences
from rbdnames import image_of
from rbdpool import is_primary, prove, send, whole
from rbdwait import DataWait

PROBE = "lockstep.probe"  # key in an image's metadata for a random value, whose arrival shows that the replica has caught up
STALL = 120  # seconds without progress in a wait for the mirror daemons, which may have to turn round first
DOUBTS = 16  # so many differing blocks share one wait for the replica


class Diverged(Failed):
    """Neither image of a volume descends from the other."""


def settle(home: Any, other: Any, name: str) -> None:
    here = mirroring(home, name)
    if here.get("state") != rbd.RBD_MIRROR_IMAGE_ENABLED:
        raise Failed(f"{name} is no longer mirrored: run rbd mirror image enable")
    if not here["primary"]:
        try:
            if mirroring(other, name).get("primary"):
                _catch_up(other, home, name)
                other.close([name])
            _promote(home, name, force=False)
        except Diverged:
            _promote(home, name, force=True)
    if mirroring(other, name).get("primary") or is_namesake(other, home, name):
        set_aside(other, name)


def _promote(pool: Any, name: str, force: bool) -> None:
    def promote(image: Any) -> None:
        whole(image, True)
        if not is_primary(image):
            image.mirror_image_promote(force)
    wait = DataWait(STALL)
    while failed := pool.each([name], promote) or pool.each([name], prove):
        if not wait.continues(pool, [name]):
            raise Failed(f"promote {name}: {failed[name]}: see rbd mirror image status")
        pause(0.2)


def _split(status: dict[str, Any]) -> bool:
    return "split-brain" in status.get("description", "")


def _catch_up(source: Any, replica: Any, name: str) -> None:
    """Wait until a replica has all that its source has now."""
    probe = secrets.token_hex(16)
    wait = DataWait(STALL)
    with rbd.Image(source.io, name) as image:
        image.metadata_set(PROBE, probe)
        send(image)
    with rbd.Image(replica.io, name, read_only=True) as image:
        while dict(image.metadata_list()).get(PROBE) != probe:
            if _split(image.mirror_image_get_status()):
                raise Diverged(f"{name}: the two sites have diverged: see rbd mirror image status")
            if not wait.continues(replica, [name]):
                raise Failed(f"{name}: its last writes have not arrived: see rbd mirror image status")
            pause(0.2)
    allowed()


def require_journals(active: Any, names: list[str]) -> None:
    """Refuse a planned failover of an image with snapshot mirroring. Discards damage its replica, and only the driver in Go repairs that."""
    ids = {id for id, _ in rbd.RBD().mirror_image_info_list(active.io, rbd.RBD_MIRROR_IMAGE_MODE_SNAPSHOT)}
    if not ids:
        return
    unsafe = sorted({image["name"] for image in rbd.RBD().list2(active.io) if image["id"] in ids} & set(names))
    if unsafe:
        raise Failed(f"{unsafe[0]} uses snapshot mirroring, whose replicas this driver cannot check: "
                     "use lockstep-driver-rbd, or return the image to journal mirroring", pb.CODE_NOT_BEGUN)


def require_equal(active: Any, target: Any, request: Any) -> None:
    """Refuse a planned failover to an image that was forced open by hand, or that is damaged."""
    if active.identity == target.identity:
        return
    try:
        here, there = rbdroster.look(active), rbdroster.look(target)
        for volume in request.volumes:
            name = image_of(volume)
            if there.is_open(name) and (here.is_open(name) or name in here.roster and _split(here.images.get(name, {}))):
                raise Failed(f"{name} is open at site {request.target}, and may lack writes of the other site: run lockstep cluster settle")
            if volume.suspect and here.is_open(name) and (at := _damage(active, target, name)) is not None:
                raise Failed(f"a replica is damaged near byte {at}: at site {request.target}, run rbd mirror image resync {target.io.name}/{name}")
    except (Failed, rados.Error, rbd.Error) as error:
        allowed()
        raise Failed(str(error), pb.CODE_NOT_BEGUN) from error


def _damage(active: Any, target: Any, name: str) -> int | None:
    """Return where a replica differs from its volume, except in sectors that a server writes meanwhile."""
    with rbd.Image(active.io, name, read_only=True) as volume, rbd.Image(target.io, name, read_only=True) as replica:
        if volume.size() != replica.size():
            return min(volume.size(), replica.size())
        doubts = [at for at, _ in differences(replica, volume)]
    for first in range(0, len(doubts), DOUBTS):
        blocks = doubts[first:first + DOUBTS]
        before = _read(active, name, blocks)
        _catch_up(active, target, name)
        copied = _read(target, name, blocks)
        _catch_up(active, target, name)  # the journal may be ahead of the volume's objects
        after = _read(active, name, blocks)
        for at in range(0, len(before), SECTOR):
            if after[at:at + SECTOR] == before[at:at + SECTOR] != copied[at:at + SECTOR]:
                return blocks[at // BLOCK] + at % BLOCK
    return None


def _read(pool: Any, name: str, blocks: list[int]) -> bytes:
    with rbd.Image(pool.io, name, read_only=True) as image:
        return b"".join(image.read(at, BLOCK) for at in blocks)
