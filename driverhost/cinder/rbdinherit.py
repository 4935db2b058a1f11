"""Checks the images that Cinder has made, by the steps of driverhost/rbd/inherit.go.

A check returns what an operator must mend, or nothing. After an exception, the agent asks again.
"""
from collections.abc import Callable
from typing import Any

import rbd

import rbdparallel
from inheritance import unchecked
from lockstep_driver import Failed, allowed, token
from rbdflaws import (ABSENT, BEHIND, BROKEN, LOST, NO_SNAPSHOT, SILENT, SIZE, SPLIT, STALE, USED, lock_owners, mirroring_flaw,
                      silent_owners, size_flaw)
from rbdnames import image_of
from rbdpool import MARK, UNREPORTED, WHOLE, Pool, is_primary

INHERITED = "lockstep.inherited"  # key in the metadata of a pool that came from Cinder


def report(id: str, name: str, site: str, flaw: str) -> dict[str, str]:
    """Return a Flaw. After a failover of Cinder, the primary is an old site, which need not follow before it is reprotected."""
    if site == "default" and flaw in (LOST, SPLIT, BROKEN, BEHIND):
        return unchecked(id, "replicas at site default, which do not follow until lockstep reprotect")
    kind = "missing" if flaw in (ABSENT, STALE, NO_SNAPSHOT) else "size" if flaw.endswith(SIZE) else "not-following"
    return {"id": id, "kind": kind, "problem": f"{name} at site {site} {flaw}"}


def note_site(pool: Any, request: Any, active: bool) -> None:
    """Record whether Cinder has left the volumes at a site, whatever an earlier deployment has recorded."""
    pool.admit(request, opens=active, anew=True)
    rbd.RBD().pool_metadata_set(pool.io, INHERITED, "true")


def mark_of(request: Any, name: str) -> str:
    """Return a mark that an image cannot have from an earlier check, nor from its parent."""
    return "import {}.{} {}".format(*token(request), name)


def preview(options: dict[str, Any], request: Any, targets: list[str]) -> list[dict[str, str]]:
    """Return the flaws that reading can find."""
    from oslo_config import cfg
    volumes, active = {image_of(volume): volume for volume in request.volumes}, request.active_backend_id
    taken = {f"{image_of(one.volume)}@{cfg.CONF.snapshot_name_template % one.id}": one for one in request.snapshots}
    with Pool(options, active) as pool:
        found = {active: originals(pool, request, bool(targets), seals=False) | snapshots(pool, list(taken))}
    mirrored = [name for name, volume in volumes.items() if volume.replicated and name not in found[active]]
    for site in targets if mirrored else []:
        try:
            with Pool(options, site) as pool:
                found[site] = replicas(pool, None, mirrored)
        except Failed:
            found[site] = dict.fromkeys(mirrored, LOST)
    named = volumes | taken
    return [report(named[name].id, name, site, flaw) for site in found for name, flaw in found[site].items()]


def originals(pool: Any, request: Any, has_target: bool, seals: bool = True) -> dict[str, str]:
    """Check the images of volumes. Seal a replicated one even if the size is wrong, because the operator may accept that."""
    volumes = {image_of(volume): volume for volume in request.volumes}

    def check(name: str, image: Any) -> str:
        volume = volumes[name]
        flaw = mirroring_flaw(image, volume.replicated, has_target)
        if not flaw and volume.replicated:
            flaw = _seal(pool, image, mark_of(request, name)) if seals else SILENT if silent_owners(pool, image) else ""
        return flaw or size_flaw(image, volume.size_gib)
    return _flaws(pool, list(volumes), check, ABSENT)


def replicas(pool: Any, request: Any, names: list[str]) -> dict[str, str]:
    """Check that replicas have their marks. The mirror daemon's report may be 30 s old, so it only decides whether to wait.

    Without a request there are no marks, and that report is all there is.
    """
    def check(name: str, image: Any) -> str:
        if is_primary(image):
            return USED if lock_owners(pool, image)[0] else SPLIT
        metadata = dict(image.metadata_list())
        if request and metadata.get(MARK) == mark_of(request, name) and WHOLE in metadata:
            return ""
        status = UNREPORTED | image.mirror_image_get_status()
        down = not status["up"] and status["state"] != rbd.MIRROR_IMAGE_STATUS_STATE_UNKNOWN
        if down or status["state"] == rbd.MIRROR_IMAGE_STATUS_STATE_ERROR:
            return BROKEN
        return BEHIND if request or status["state"] == rbd.MIRROR_IMAGE_STATUS_STATE_SYNCING else ""
    return _flaws(pool, names, check, BEHIND)


def snapshots(pool: Any, names: list[str]) -> dict[str, str]:
    """Check snapshots, which are given as IMAGE@SNAPSHOT."""
    return _flaws(pool, names, lambda *_: "", NO_SNAPSHOT)


def _flaws(pool: Any, names: list[str], check: Callable[[str, Any], str], absent: str) -> dict[str, str]:
    def one(name: str) -> str:
        of, _, snapshot = name.partition("@")
        try:
            with rbd.Image(pool.io, of, snapshot=snapshot or None, read_only=True) as image:
                return check(name, image)
        except rbd.ImageNotFound:
            return absent
    return {name: flaw for name, flaw in zip(names, rbdparallel.each(names, one)) if flaw}


def _seal(pool: Any, image: Any, mark: str) -> str:
    """Leave an image alone whose lock has a silent owner, because librbd would blocklist that client."""
    if dict(image.metadata_list()).get(MARK) == mark:
        return ""
    if silent_owners(pool, image):
        return SILENT
    allowed()
    try:
        with rbd.Image(pool.io, image.get_name()) as writable:
            writable.metadata_set(WHOLE, "true")
            writable.metadata_set(MARK, mark)
    except (rbd.ReadOnlyImage, rbd.OperationNotSupported):
        return "has a client that refuses changes of its metadata: detach the volume for the check"
    return ""
