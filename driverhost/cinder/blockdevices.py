"""Opens a volume of a Cinder driver on this node, as cinder-backup does."""
import contextlib
import logging
import os
from collections.abc import Callable, Iterator
from typing import Any, NoReturn

from cinder import utils
from cinder.volume import volume_utils
from oslo_config import cfg

import asroot
import hiding
from imagecalls import GIB
from lockstep_driver import Failed, allowed, pb
from lockstep_driver.filedisk import FileDisk

log = logging.getLogger("driver")

LOCAL = ("file", "local")  # protocols whose volumes are on this node already
WITHOUT_PATH = ("cinder.volume.drivers.rbd", "cinder.volume.drivers.vmware")  # os-brick gives no device for their volumes


def possible(host: Any) -> bool:
    """Report whether this node can reach the raw bytes of the driver's volumes."""
    if any(kind.__module__.startswith(WITHOUT_PATH) for kind in type(host.driver).__mro__):
        return False
    if host._chains:
        return not host.driver.configuration.safe_get("nfs_qcow2_volumes")
    return host.protocol in LOCAL or asroot.possible()


def connector(host: Any) -> dict[str, Any]:
    """Return how the storage knows this node."""
    if host.protocol in LOCAL:
        return {"host": cfg.CONF.host}
    option = host.driver.configuration.safe_get
    return volume_utils.brick_get_connector_properties(bool(option("use_multipath_for_image_xfer")), bool(option("enforce_multipath_for_image_xfer")))


@contextlib.contextmanager
def tolerating(problem: str) -> Iterator[None]:
    """Only log a failure to remove what may be gone already. Drivers say that in many ways."""
    try:
        yield
    except Exception as error:
        allowed()
        log.warning("%s: %s", problem, error)


class Device(FileDisk):
    """A volume that is attached to this node.

    Only the end of its job detaches it. When a job is merely forgotten, its LUN may belong to another volume.
    """

    def __init__(self, path: str, volume: Any, writable: bool, detach: Callable[[], None] = lambda: None) -> None:
        with contextlib.nullcontext() if os.access(path, os.R_OK | (os.W_OK if writable else 0)) else utils.temporary_chown(path):
            super().__init__(path, writable)
        self.detach = detach
        if self.size < volume.size * GIB:
            self.close()
            _refuse(volume, f"it has only {self.size} bytes on this node, so it is no raw disk of {volume.size} GiB")


def open_file(driver: Any, volume: Any, writable: bool) -> Device:
    """Open a volume of NfsDriver on the driver's own mount. Its connection info would guess a format from the bytes."""
    driver._ensure_share_mounted(volume.provider_location)
    path = driver.local_path(volume)
    if driver.get_active_image_from_info(volume) != os.path.basename(path):
        _refuse(volume, "its snapshots have made it a chain of qcow2 files: back up a snapshot, or restore to a new volume")
    _require_raw(volume, volume.admin_metadata)
    if "format" not in volume.admin_metadata and os.path.getsize(path) != volume.size * GIB:
        _refuse(volume, "its record names no format, and its file has another size than a raw one")
    return Device(path, volume, writable)


def attach(host: Any, volume: Any, properties: dict[str, Any], writable: bool) -> Device:
    """Export a volume, and attach it. After a failure, the end of the job removes the export."""
    _require_raw(volume, volume.admin_metadata)
    host.driver.validate_connector(properties)
    exported = host.driver.create_export(host.context, volume, properties) or {}
    hiding.note(exported.get("provider_auth"))
    volume.update(exported)
    brick, data = _connect(host, volume, properties)
    _require_raw(volume, data)
    device = brick.connect_volume(data)

    def detach() -> None:
        with tolerating(f"volume {volume.id} stays attached to this node"):
            brick.disconnect_volume(data, device, force=True)
    try:
        if not isinstance(device.get("path"), str):
            _refuse(volume, f"os-brick's {type(brick).__name__} gives no device")
        return Device(device["path"], volume, writable, detach)
    except Exception:
        detach()
        raise


def detach_leftover(host: Any, volume: Any, properties: dict[str, Any]) -> None:
    """Remove the device that an earlier process has attached. Its connection info was secret, so the driver must tell it again."""
    with tolerating(f"volume {volume.id} may stay attached to this node"):
        brick, data = _connect(host, volume, properties)
        brick.disconnect_volume(data, None, force=True)


def _connect(host: Any, volume: Any, properties: dict[str, Any]) -> tuple[Any, dict[str, Any]]:
    info, option = host.driver.initialize_connection(volume, properties), host.driver.configuration.safe_get
    hiding.note(info["data"].get("auth_password"))
    brick = volume_utils.brick_get_connector(info["driver_volume_type"], use_multipath=bool(properties.get("multipath")),
                                             device_scan_attempts=option("num_volume_device_scan_tries") or 3, conn=info)
    return brick, info["data"]


def _require_raw(volume: Any, facts: dict[str, Any]) -> None:
    if (facts.get("format") or "raw") != "raw":
        _refuse(volume, f"its format is {facts['format']}, and only raw is supported")


def _refuse(volume: Any, why: str) -> NoReturn:
    raise Failed(f"cannot open the blocks of volume {volume.id}: {why}", pb.CODE_UNSUPPORTED)
