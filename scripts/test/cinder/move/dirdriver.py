"""A driver for Cinder whose volumes are sparse files: ROOT/SITE/POOL/NAME.

Like the driver of an array, it needs the name that Cinder derives from name_id, the pool, and the
fields that only Cinder's database holds. A volume whose record has lost one of them does not work.
"""
import uuid
from pathlib import Path
from typing import Any

from cinder import exception
from cinder.volume import driver, volume_utils
from oslo_config import cfg

POOLS = "fast", "slow"
GIB = 1 << 30
PAIR = '{"pair": 7}'

Model = dict[str, Any]


def copy(source: Path, to: Path) -> None:
    """Copy the first block, which is all that tests write."""
    with source.open("rb") as old, to.open("wb") as new:
        new.write(old.read(4096))
        new.truncate(source.stat().st_size)


def size_of(path: Path) -> int:
    if not path.exists():
        raise exception.ManageExistingInvalidReference(existing_ref=path.name, reason="it is not in the pool")
    return path.stat().st_size // GIB


class DirDriver(driver.VolumeDriver):
    VERSION = "1.0"
    SUPPORTS_ACTIVE_ACTIVE = True

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.configuration.append_config_values([cfg.StrOpt("dir_root")])
        self.root = Path(self.configuration.dir_root)
        self.site = kwargs.get("active_backend_id") or "default"
        self.targets = [device["backend_id"] for device in self.configuration.replication_device]

    def check_for_setup_error(self) -> None:
        for site in "default", *self.targets:
            for pool in POOLS:
                (self.root / site / pool).mkdir(parents=True, exist_ok=True)
        (self.root / "opened").touch()

    def get_volume_stats(self, refresh: bool = False) -> Model:
        replication = {"replication_enabled": True, "replication_targets": self.targets}
        pool: Model = {"total_capacity_gb": 10**6, "free_capacity_gb": 10**6, "multiattach": True, "QoS_support": True, **replication}
        return {"volume_backend_name": self.configuration.volume_backend_name, "vendor_name": "test", "driver_version": self.VERSION,
                "storage_protocol": "iSCSI", "shared_targets": True, "sparse_copy_volume": True, **replication,
                "pools": [{"pool_name": name, "speed": name, **pool} for name in POOLS]}

    def path(self, volume: Any, site: str = "") -> Path:
        return self.root / (site or self.site) / volume_utils.extract_host(volume.host, "pool") / volume.name

    def snapshot_path(self, snapshot: Any) -> Path:
        return Path(f"{self.path(snapshot.volume)}@{snapshot.name}")

    def create_volume(self, volume: Any) -> Model:
        self.path(volume).touch()
        self.extend_volume(volume, volume.size)
        model = {"provider_location": f"lun {volume.name}", "provider_id": volume.id[:8], "replication_status": "disabled"}
        return {**model, "replication_status": "enabled", "replication_driver_data": PAIR} if volume.is_replicated() else model

    def extend_volume(self, volume: Any, new_size: int) -> None:
        with self.path(volume).open("r+b") as file:
            file.truncate(new_size * GIB)

    def create_cloned_volume(self, volume: Any, source: Any) -> Model:
        copy(self.path(source), self.path(volume))
        return self.create_volume(volume)

    def create_volume_from_snapshot(self, volume: Any, snapshot: Any) -> Model:
        assert snapshot.provider_location == snapshot.name, "the snapshot has lost its provider_location"
        copy(self.snapshot_path(snapshot), self.path(volume))
        return self.create_volume(volume)

    def migrate_volume(self, context: Any, volume: Any, host: Model) -> tuple[bool, Model]:
        """Give the data the name of another id, as Cinder's own copy does. That one needs sudo."""
        name_id = str(uuid.uuid4())
        name = cfg.CONF.volume_name_template % name_id
        self.path(volume).rename(self.root / self.site / volume_utils.extract_host(host["host"], "pool") / name)
        return True, {"_name_id": name_id, "provider_location": f"lun {name}"}

    def delete_volume(self, volume: Any) -> None:
        self.path(volume).unlink(missing_ok=True)

    def create_snapshot(self, snapshot: Any) -> Model:
        copy(self.path(snapshot.volume), self.snapshot_path(snapshot))
        return {"provider_location": snapshot.name, "provider_id": snapshot.id[:8]}

    def delete_snapshot(self, snapshot: Any) -> None:
        self.snapshot_path(snapshot).unlink(missing_ok=True)

    def create_export(self, context: Any, volume: Any, connector: Model) -> Model | None:
        return None if volume.provider_auth else {"provider_auth": f"CHAP user chap-{volume_utils.generate_password()}"}

    def ensure_export(self, context: Any, volume: Any) -> None:
        pass

    def remove_export(self, context: Any, volume: Any) -> None:
        pass

    def initialize_connection(self, volume: Any, connector: Model) -> Model:
        assert self.path(volume).exists(), "the volume has lost its name_id or its pool"
        assert volume.provider_location == f"lun {volume.name}", "the volume has lost its provider_location"
        return {"driver_volume_type": "local", "data": {"device_path": str(self.path(volume)), "auth_password": volume.provider_auth.split()[2]}}

    def terminate_connection(self, volume: Any, connector: Model | None, **_: Any) -> bool:
        """Report whether another server on the host still uses the connection."""
        return connector is not None and sum(one.attached_host == connector["host"] for one in volume.volume_attachment) > 1

    def manage_existing_get_size(self, volume: Any, existing_ref: Model) -> int:
        return size_of(self.path(volume).with_name(existing_ref["source-name"]))

    def manage_existing_snapshot_get_size(self, snapshot: Any, existing_ref: Model) -> int:
        return size_of(Path(f"{self.path(snapshot.volume)}@{existing_ref['source-name']}"))

    def failover(self, context: Any, volumes: list[Any], secondary_id: str, groups: Any = None) -> tuple[str, list[Model], list[Model]]:
        for volume in volumes if secondary_id != self.site else []:
            assert volume.replication_driver_data == PAIR, "the volume has lost its replication_driver_data"
            for path in self.path(volume).parent.glob(volume.name + "*"):
                copy(path, self.path(volume, secondary_id).with_name(path.name))
        status = "enabled" if secondary_id == "default" else "failed-over"
        return secondary_id, [{"volume_id": volume.id, "updates": {"replication_status": status}} for volume in volumes], []

    def failover_completed(self, context: Any, active_backend_id: str | None = None) -> None:
        self.site = active_backend_id or "default"

    def failover_host(self, context: Any, volumes: list[Any], secondary_id: str, groups: Any = None) -> tuple[str, list[Model], list[Model]]:
        result = self.failover(context, volumes, secondary_id, groups)
        self.failover_completed(context, secondary_id)
        return result
