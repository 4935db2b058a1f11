"""The names of the images of rbddriver.py. Cinder's records know them, too, but need seconds for thousands of volumes."""
import re
from typing import Any

DELETED = ".deleted"  # ends the name of a deleted volume that Cinder has kept for its clones
DRILL = "lockstep-drill-"  # begins the name of a snapshot that a drill has taken
UUID = "[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}"


def image_of(volume: Any) -> str:
    return _template() % (volume.name_id or volume.id)


def is_volume(image: str) -> bool:
    """Report whether an image has the name of a volume. No failover or resync touches any other."""
    return bool(re.fullmatch(UUID.join(map(re.escape, _template().split("%s"))), image))


def is_internal(snapshot: str) -> bool:
    """Report whether Ceph, Cinder or a driver has taken a snapshot for its own use, like userSnapshots in driverhost/rbd."""
    return snapshot.startswith((".rbd-mirror.", ".mirror.", DRILL, "copy-")) or bool(re.search(r"\.clone_snap$|^backup\..*\.snap\.", snapshot))


def storage_id(image: str) -> str:
    """Return the UUID in the name of a volume's image."""
    prefix, suffix = _template().split("%s")
    return image.removeprefix(prefix).removesuffix(suffix)


def _template() -> str:
    from oslo_config import cfg  # an answer about the sites must not wait for it
    return cfg.CONF.volume_name_template
