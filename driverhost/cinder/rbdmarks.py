"""The snapshots that rbddriver.py takes for jobs, by the rules of driverhost/rbd/jobsnapshots.go."""
import contextlib
import re
import time
import zlib
from typing import Any

import rados
import rbd

import rbdsnapshot
from lockstep_driver import Failed, pb, token
from rbdnames import image_of
from rbdpool import prove

OWN = re.compile(r"backup\.[^.]+\.snap\.\d+\.(\d{10})(\d{10})")

Snapshot = dict[str, Any]  # id, name and size; empty for the image itself


def _stamp(snapshot: Snapshot) -> tuple[str, ...]:
    found = OWN.fullmatch(snapshot.get("name", ""))
    return found.groups() if found else ("", "")


def _prefix(job: str) -> str:
    return f"backup.{job}.snap."


class History:
    """The image of a BlocksJob, with its snapshots."""

    def __init__(self, pool: Any, job: Any) -> None:
        self._job, self.name, self.clone = job, image_of(job.volume), False
        with rbd.Image(pool.io, self.name, read_only=True) as image:
            self.id, self.size, self.snapshots, state = image.id(), image.size(), list(image.list_snaps()), image.mirror_image_get_info()
            with contextlib.suppress(rbd.ImageNotFound):
                self.clone = bool(image.parent_id())
        self.replica = state["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED and not state["primary"]
        epoch, claim = token(job)
        facts = f"{pool.identity} {self.id}", f"{epoch} {claim} {self.size} {str(self.clone).lower()}"
        self.now = tuple(f"{zlib.crc32(one.encode()):010d}" for one in facts)

    def taken_for(self, job: str) -> Snapshot:
        """Return the snapshot that a job has taken of this very image."""
        return next((one for one in self.snapshots if one["name"].startswith(_prefix(job)) and _stamp(one)[0] == self.now[0]), {})

    def source(self, snapshot: str) -> Snapshot:
        """Return what the job reads. The name of its user's snapshot may be empty."""
        found: Snapshot = next((one for one in self.snapshots if one["name"] == snapshot), {}) if snapshot else self.taken_for(self._job.job)
        if not found and (snapshot or self._job.freeze):
            raise Failed(f"{self.name} lacks the snapshot that job {self._job.job} reads", pb.CODE_NOT_FOUND)
        return {} if self._job.write else found

    def base(self, source: Snapshot) -> Snapshot:
        """Return the mark of the earlier job, unless Ceph's differences between it and the source are in any doubt."""
        base = self.taken_for(self._job.since)
        return {} if self.clone or _stamp(base) != self.now or source and (source["id"] <= base["id"] or source["size"] != base["size"]) else base


def freeze(pool: Any, job: Any) -> History:
    """Take the snapshot of a new job that needs one."""
    history = History(pool, job)
    if history.replica:
        raise Failed(f"the site has only a replica of {history.name}, which may lack data")
    if not (job.freeze or job.track) or job.HasField("snapshot") or job.write or job.resume or history.taken_for(job.job):
        return history
    rbdsnapshot.take(pool, history.name, f"{_prefix(job.job)}{int(time.time())}.{''.join(history.now)}")
    return History(pool, job)


def close(pool: Any, job: Any) -> None:
    """Remove the snapshot of a job, or with track the earlier marks. Break the lock that a killed writer has left."""
    with contextlib.suppress(rbd.ImageNotFound):
        history = History(pool, job)
        if history.replica:
            return
        kept = history.taken_for(job.job) if job.track else {}
        for one in history.snapshots:
            if one["name"].startswith(_prefix(job.job)) and one != kept or OWN.fullmatch(one["name"]) and one["id"] < kept.get("id", 0):
                pool.drop(job.volume, one["name"])
        if job.write:
            with rbd.Image(pool.io, history.name) as image:
                if image.list_lockers():
                    prove(image)


def drop_all(pool: Any, volume: Any) -> None:
    """Remove the marks of a volume that is released or rolled back."""
    with contextlib.suppress(rbd.ImageNotFound), rbd.Image(pool.io, image_of(volume), read_only=True) as image:
        for one in list(image.list_snaps()):
            if OWN.fullmatch(one["name"]):
                pool.drop(volume, one["name"])


def still_has(pool: Any, id: str, snapshot: Snapshot) -> bool:
    """Look for a snapshot in the header of an image. A read-only handle does not hear of its removal, and would read zeros."""
    with rados.ReadOpCtx() as operation:
        found, _ = pool.io.get_omap_vals_by_keys(operation, (f"snapshot_{snapshot['id']:016x}",))
        pool.io.operate_read_op(operation, f"rbd_header.{id}")
        return bool(list(found))
