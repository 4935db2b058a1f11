"""Separates the clones that Cinder has made from their sources, like driverhost/rbd/flatten.go."""
import contextlib
from typing import Any

import rbd

from lockstep_driver import Failed, pb
from rbdimages import detach
from rbdnames import DELETED, DRILL, image_of, is_volume


def flatten(pool: Any, volume: Any, snapshot: str | None = None) -> None:
    """Give data of their own to the volumes that descend from a volume or its snapshot."""
    _flatten_descendants(pool, image_of(volume), snapshot)


def _flatten_descendants(pool: Any, parent: str, snapshot: str | None = None) -> None:
    """Flatten the youngest generation first. A server does not notice that its volume's parent was flattened, and would read zeros."""
    for clone in pool.clones(parent, snapshot):
        name = clone["image"]
        if clone["pool"] != pool.io.name or not is_volume(name.removesuffix(DELETED)):
            continue
        _flatten_descendants(pool, name)
        try:
            with contextlib.suppress(rbd.ImageNotFound), rbd.Image(pool.io, name) as image:
                image.parent_info()  # raises ImageNotFound if only its snapshots share data
                detach(image)
        except rbd.Error as error:
            raise Failed(f"copy the data that {name} shares with {parent}: {error}", pb.CODE_BUSY) from error


def drop_own_snapshots(pool: Any, volume: Any) -> None:
    """Free a volume that is to be deleted, after flatten. RBDDriver would keep it under another name, which no failover promotes."""
    with contextlib.suppress(rbd.ImageNotFound), rbd.Image(pool.io, image_of(volume), read_only=True) as image:
        for snapshot in list(image.list_snaps()):
            if snapshot["name"].endswith(".clone_snap") or snapshot["name"].startswith(DRILL):
                pool.drop(volume, snapshot["name"])
