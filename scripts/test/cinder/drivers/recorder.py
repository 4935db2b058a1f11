"""A Cinder driver without storage. It writes down each call with every field that it can read.

It reports whatever a driver may report, so that the record also shows what comes back.
"""
import datetime
import json
from typing import Any

from cinder import coordination, exception, objects
from cinder.volume import configuration, driver
from oslo_config import cfg

OPTIONS = [cfg.StrOpt("record_path", help="File that gets a line for each call.")]
cfg.CONF.register_opts(OPTIONS, group=configuration.SHARED_CONF_GROUP)

# Records that lead back to the one that names them.
BACKWARD = {"Volume": {"snapshots", "cluster"}, "VolumeAttachment": {"volume"}, "VolumeType": {"projects"}, "Group": {"volumes"},
            "GroupSnapshot": {"snapshots", "group"}}

Update = dict[str, Any]


def readable(value: Any) -> Any:
    """Return a value as JSON can hold it."""
    if isinstance(value, objects.base.CinderObject) and not isinstance(value, objects.base.ObjectListBase):
        return {name: field(value, name) for name in value.fields if name not in BACKWARD.get(value.obj_name(), ())}
    if isinstance(value, dict):
        return {key: readable(one) for key, one in value.items()}
    if isinstance(value, (list, tuple, objects.base.ObjectListBase)):
        return [readable(one) for one in value]
    return "a time" if isinstance(value, datetime.datetime) else value


def field(record: Any, name: str) -> Any:
    try:
        return readable(getattr(record, name))
    except Exception as error:
        return f"unreadable: {type(error).__name__}"


class Recorder(driver.VolumeDriver):
    VERSION, SUPPORTS_ACTIVE_ACTIVE = "1", True

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.configuration.append_config_values(OPTIONS)
        self.note("__init__", **{key: kwargs[key] for key in ("host", "cluster_name", "is_vol_db_empty", "active_backend_id")})

    def note(self, call: str, **arguments: Any) -> None:
        with open(self.configuration.record_path, "a") as record:
            print(json.dumps({"call": call, **readable(arguments)}, default=str), file=record)

    def do_setup(self, context: Any) -> None:
        self.note("do_setup")

    def check_for_setup_error(self) -> None:
        self.note("check_for_setup_error")

    def update_provider_info(self, volumes: Any, snapshots: Any) -> tuple[None, None]:
        self.note("update_provider_info")
        return None, None

    def get_volume_stats(self, refresh: bool = False) -> Update:
        """Leave no note, because both sides call it by the clock."""
        pool = {"total_capacity_gb": 1000, "free_capacity_gb": 1000, "reserved_percentage": 0, "multiattach": True, "replication_enabled": True,
                "group_replication_enabled": True}
        return {"volume_backend_name": "array", "vendor_name": "Lockstep", "driver_version": self.VERSION, "storage_protocol": "iSCSI",
                "replication_enabled": True, "replication_targets": ["site-b"],
                "pools": [{"pool_name": name, "speed": name, **pool} for name in ("fast", "slow")]}

    def made(self, volume: Any) -> Update:
        name = volume.display_name
        return {"provider_id": f"id of {name}", "provider_location": f"place of {name}", "provider_auth": f"CHAP user password-of-{name}",
                "provider_geometry": "4096 4096", "replication_status": "enabled", "replication_driver_data": f"pair of {name}",
                "metadata": {**volume.metadata, "array": "a"}}

    @coordination.synchronized("recorder-{volume.id}")
    def create_volume(self, volume: Any) -> Update:
        self.note("create_volume", volume=volume)
        return self.made(volume)

    def create_cloned_volume(self, volume: Any, src_vref: Any) -> Update:
        self.note("create_cloned_volume", volume=volume, source=src_vref)
        return self.made(volume)

    def create_volume_from_snapshot(self, volume: Any, snapshot: Any) -> Update:
        self.note("create_volume_from_snapshot", volume=volume, snapshot=snapshot)
        return self.made(volume)

    def create_snapshot(self, snapshot: Any) -> Update:
        self.note("create_snapshot", snapshot=snapshot)
        return {"provider_id": "id of the snapshot", "provider_location": "place of the snapshot"}

    def delete_snapshot(self, snapshot: Any) -> None:
        self.note("delete_snapshot", snapshot=snapshot)

    def snapshot_revert_use_temp_snapshot(self) -> bool:
        return False

    def revert_to_snapshot(self, context: Any, volume: Any, snapshot: Any) -> None:
        self.note("revert_to_snapshot", volume=volume, snapshot=snapshot)

    def manage_existing_snapshot_get_size(self, snapshot: Any, existing_ref: Any) -> int:
        self.manage_existing_get_size(snapshot.volume, existing_ref)
        return snapshot.volume.size

    def manage_existing_snapshot(self, snapshot: Any, existing_ref: Any) -> Update:
        self.note("manage_existing_snapshot", snapshot=snapshot, existing_ref=existing_ref)
        return {"provider_id": "id of what was found"}

    def get_manageable_snapshots(self, *_: Any) -> list[Update]:
        return self.get_manageable_volumes()

    def unmanage_snapshot(self, snapshot: Any) -> None:
        self.note("unmanage_snapshot", snapshot=snapshot)

    def create_group_snapshot(self, context: Any, group_snapshot: Any, snapshots: Any) -> tuple[Update, list[Update]]:
        self.note_group("create_group_snapshot", group_snapshot.group, group_snapshot=group_snapshot, snapshots=snapshots)
        return {"status": "available"}, [{"id": one.id, "status": "available", "provider_id": "id of the part"} for one in snapshots]

    def delete_group_snapshot(self, context: Any, group_snapshot: Any, snapshots: Any) -> tuple[None, None]:
        self.note_group("delete_group_snapshot", group_snapshot.group, group_snapshot=group_snapshot, snapshots=snapshots)
        return None, None

    def delete_volume(self, volume: Any) -> None:
        self.note("delete_volume", volume=volume)

    def extend_volume(self, volume: Any, new_size: int) -> None:
        self.note("extend_volume", volume=volume, new_size=new_size)

    def retype(self, context: Any, volume: Any, new_type: Any, diff: Any, host: Any) -> tuple[bool, Update]:
        self.note("retype", volume=volume, new_type=new_type, diff=diff, host={**host, "capabilities": host["capabilities"]["speed"]})
        return True, {"provider_id": "id after the retype"}

    def manage_existing_get_size(self, volume: Any, existing_ref: Any) -> int:
        """Only the pool fast has something to adopt. Looking changes nothing, and leaves no note."""
        if existing_ref != {"source-name": "found"} or not volume.host.endswith("#fast"):
            raise exception.ManageExistingInvalidReference(existing_ref=existing_ref, reason="nothing has this name")
        return 3

    def manage_existing(self, volume: Any, existing_ref: Any) -> Update:
        self.note("manage_existing", volume=volume, existing_ref=existing_ref)
        return self.made(volume)

    def get_manageable_volumes(self, *_: Any) -> list[Update]:
        return [{"reference": {"source-name": "found"}, "size": 3, "safe_to_manage": True, "reason_not_safe": None, "cinder_id": None, "extra_info": None}]

    def unmanage(self, volume: Any) -> None:
        self.note("unmanage", volume=volume)

    def validate_connector(self, connector: Any) -> None:
        self.note("validate_connector", connector=connector)

    def create_export(self, context: Any, volume: Any, connector: Any) -> Update:
        self.note("create_export", volume=volume, connector=connector)
        return {"provider_location": "exported", "provider_auth": "CHAP user password-of-the-export"}

    def ensure_export(self, context: Any, volume: Any) -> None:
        self.note("ensure_export", volume=volume)

    def remove_export(self, context: Any, volume: Any) -> None:
        self.note("remove_export", volume=volume)

    def initialize_connection(self, volume: Any, connector: Any) -> Update:
        kept = {row["key"]: row["value"] for row in self.driver_utils.get_driver_initiator_data(connector["initiator"])}
        new = self.driver_utils.insert_driver_initiator_data(connector["initiator"], "chap", "password-of-the-initiator")
        self.note("initialize_connection", volume=volume, connector=connector, initiator_data=kept, inserted=new)
        return {"driver_volume_type": "iscsi", "data": {"auth_password": "password-of-the-connection"}}

    def terminate_connection(self, volume: Any, connector: Any, **kwargs: Any) -> bool:
        self.note("terminate_connection", volume=volume, connector=connector, **kwargs)
        return len(volume.volume_attachment) > 1

    def note_group(self, call: str, group: Any, **arguments: Any) -> None:
        self.note(call, group=group, replicated=group.is_replicated, members=sorted(one.display_name for one in group.volumes), **arguments)

    def create_group(self, context: Any, group: Any) -> Update:
        self.note_group("create_group", group)
        return {"status": "available"}

    def update_group(self, context: Any, group: Any, add_volumes: Any, remove_volumes: Any) -> tuple[None, None, None]:
        self.note_group("update_group", group, add_volumes=add_volumes, remove_volumes=remove_volumes)
        return None, None, None

    def delete_group(self, context: Any, group: Any, volumes: Any) -> tuple[None, None]:
        self.note_group("delete_group", group, volumes=volumes)
        return None, None

    def enable_replication(self, context: Any, group: Any, volumes: Any) -> tuple[None, None]:
        self.note_group("enable_replication", group, volumes=volumes)
        return None, None

    def failover_replication(self, context: Any, group: Any, volumes: Any, secondary_backend_id: str) -> tuple[Update, list[Update]]:
        self.note_group("failover_replication", group, volumes=volumes, secondary_backend_id=secondary_backend_id)
        return {}, [{"id": volume.id, "provider_location": f"with its group at {secondary_backend_id}"} for volume in volumes]

    def failover(self, context: Any, volumes: Any, secondary_id: str, groups: Any) -> tuple[str, list[Update], list[Update]]:
        self.note("failover", volumes=sorted(volumes, key=lambda volume: volume.display_name), secondary_id=secondary_id, groups=groups)
        moved = {"provider_location": f"at {secondary_id}", "provider_auth": f"CHAP user password-of-{secondary_id}"}
        return secondary_id, [{"volume_id": volume.id, "updates": dict(moved)} for volume in volumes], []

    def failover_completed(self, context: Any, active_backend_id: str | None = None) -> None:
        self.note("failover_completed", active_backend_id=active_backend_id)
