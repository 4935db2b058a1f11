"""Promotes the images of a failover, like driverhost/rbd/promote.go."""
import time
from collections.abc import Callable, Collection
from typing import Any

import rbd

import rbdcls
import rbdrollback
from imagecalls import GIB
from lockstep_driver import Failed, allowed, pause
from rbdflaws import owners
from rbdnames import image_of
from rbdpool import MAY_ANSWER_LATER, UNANSWERED, arrived, prove, whole

# A failover has no deadline. These are the seconds for which a step may finish no image.
PROMOTE_STALL = 45  # Ceph takes 30 s to forget a dead client
LAST_DATA_STALL = 15  # a forced failover's wait for the last data of a demoted site
COMPLETION_DATA_STALL = 90  # the same for a completion, which keeps no other volume offline
FORCED_PASSES = 2  # the second one catches a placement group that was only peering

Errors = dict[str, Exception]  # why images accept no writes, by name


class Promotion:
    """One failover call at its target."""

    def __init__(self, target: Any, request: Any) -> None:
        self._pool = target
        self._request = request
        self._volumes = {image_of(volume): volume for volume in request.volumes}
        self._rolled_back: set[str] = set()

    def without_force(self, names: Collection[str], stall: float = 0) -> Errors:
        """Promote the images that have all data, and verify those that are primary already."""
        def promote(image: Any) -> None:
            if not self._needs_promotion(image):
                return
            if not self._volumes[image.get_name()].missed:  # or the other site has only older data
                arrived(image, self._request.id)
            if rbdrollback.uses_snapshots(image) and rbdrollback.read_plan(self._pool.io, image).is_needed():
                raise LookupError("its last mirror snapshot has not arrived")
            image.mirror_image_promote(False)

        def attempt(name: str) -> None:
            with rbd.Image(self._pool.io, name) as image:
                promote(image)
                self._finish(image)
            self._verify(name)
        return self._retry(names, attempt, stall)

    def force(self, names: Collection[str], driver_failover: Callable[[str], object]) -> Errors:
        """Promote images with their newest complete data. driver_failover lets RBDDriver promote one."""
        def attempt(name: str) -> None:
            with rbd.Image(self._pool.io, name, read_only=True) as image:
                if owners(image):  # during a long failover, the mirror daemon reconnects
                    self._pool.cut([name])
                is_replica = self._needs_promotion(image)
                whole(image, self._volumes[name].rewriting)
                if is_replica and rbdrollback.uses_snapshots(image):
                    rbdrollback.roll_back(self._pool, image, self._request.id)
            if is_replica:
                driver_failover(name)
            with rbd.Image(self._pool.io, name) as image:
                if self._needs_promotion(image):  # RBDDriver only logs its error, which may be a timeout
                    allowed()
                    image.mirror_image_promote(True)
                self._finish(image)
            self._verify(name)

        self._pool.cut(names)
        errors = self._retry(names, attempt, PROMOTE_STALL)
        for name, error in errors.items():
            if isinstance(error, UNANSWERED) and not isinstance(error, MAY_ANSWER_LATER):  # another executor has cut off this one
                raise Failed(f"promote {name}: {error}") from error
        return errors

    def results(self, errors: Errors) -> list[dict[str, Any]]:
        """Return the fields of VolumeResult for the volumes that have failed or were rolled back."""
        failed = [{"volume_id": self._volumes[name].id, "failed": True, "pending": isinstance(error, MAY_ANSWER_LATER), "error": str(error)}
                  for name, error in errors.items()]
        return failed + [{"volume_id": self._volumes[name].id, "rolled_back": True} for name in sorted(self._rolled_back - errors.keys())]

    def _retry(self, names: Collection[str], attempt: Callable[[str], None], stall: float) -> Errors:
        """Give up only after a round that began when no image had succeeded for the stall time."""
        permanent = (rbd.ImageNotFound, rbdrollback.Incomplete, *UNANSWERED)
        final: Errors = {}
        last_success = time.monotonic()
        while True:
            began = time.monotonic()
            errors = self._pool.each_name(names, attempt)
            if len(errors) < len(names):
                last_success = time.monotonic()
            final |= {name: error for name, error in errors.items() if isinstance(error, permanent)}
            names = [name for name in errors if name not in final]
            if not names or began - last_success >= stall:
                return final | errors
            pause(0.2)

    def _needs_promotion(self, image: Any) -> bool:
        """A volume that has stayed here because its mirroring was turned off was never demoted."""
        info = image.mirror_image_get_info()
        volume = self._volumes[image.get_name()]
        stayed_open = info["state"] == rbd.RBD_MIRROR_IMAGE_DISABLED and volume.missed and volume.site == self._request.target
        return not info["primary"] and not stayed_open

    def _finish(self, image: Any) -> None:
        """Take the last step of a promotion that has crashed before it. Ceph calls such an image primary, but opens it read-only."""
        if image.features() & rbdcls.FEATURE_NON_PRIMARY:
            rbdcls.write(self._pool.io, image.id(), [rbdcls.allow_writes()], {})

    def _verify(self, name: str) -> None:
        """Repeat an extension that had not arrived, and prove that the image accepts writes.

        This needs a new handle, because one that was opened on a replica may stay read-only.
        """
        size = self._volumes[name].size_gib * GIB
        with rbd.Image(self._pool.io, name) as image:
            if image.size() < size:
                allowed()
                image.resize(size)
            prove(image)
            rolled_back_in = rbdcls.attribute(self._pool.io, image.id(), rbdrollback.OLDER)
        if rolled_back_in and rolled_back_in == self._request.id:
            self._rolled_back.add(name)
