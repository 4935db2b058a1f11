"""Translates between the messages of driver.proto and Cinder's records."""
import datetime
import json
import threading
from typing import Any

from cinder import context, objects

import hiding
import recordsaves
from lockstep_driver import Failed, pb

NIL = "00000000-0000-0000-0000-000000000000"
LIMIT = "qos:"  # begins the extra specs that limit a volume, such as qos:total_iops_sec
REPORTED = recordsaves.REPORTED
KEPT = ("provider_geometry", "_name_id", "metadata", "admin_metadata", "pool")  # in provider_data, as JSON


def volume_type(message, replicated):
    """Return a type. The kit may leave it out, and only say whether a volume is replicated."""
    specs = {"replication_enabled": "<is> True"} if replicated else {}
    id, specs = message.id or NIL, {**specs, **message.extra_specs}
    qos = limits(message)
    setattr(_given, LIMIT + id, qos)
    found = {"id": id, "name": message.name or "__DEFAULT__", "description": None, "is_public": True, "extra_specs": specs, "qos_specs_id": id if qos else None,
             "deleted": False, "created_at": None, "updated_at": None, "deleted_at": None}
    setattr(_given, id, found)
    return objects.VolumeType(context.get_admin_context(), **found)


def limits(message: pb.VolumeType) -> dict[str, str]:
    """Return the QoS specs of a type, with those among its extra specs."""
    return {**{key[len(LIMIT):]: value for key, value in message.extra_specs.items() if key.startswith(LIMIT)}, **message.qos}


def kept(message):
    """Return what the host keeps with a volume, beside the fields that the protocol has."""
    return json.loads(message.details.provider_data or "{}")


def volume(message, host, cluster, **changes):
    """Return a record that is complete, so that nothing is looked up in a database."""
    more, own = message.details, kept(message)
    status = more.status or message.status or "available"
    attached = message.status in ("in-use", "detaching") or any(one.status == "attached" for one in more.attachments)
    made = moment(more.created_at)
    hiding.note(more.provider_auth)
    values = {
        **shared(message), "size": message.size_gib, "status": status, "previous_status": message.status if status in ("extending", "retyping") else None,
        "host": host, "cluster_name": cluster or None, "multiattach": message.multiattach, "volume_type_id": message.type.id or NIL,
        "attach_status": "attached" if attached else "detached", "availability_zone": "nova", "bootable": more.bootable, "shared_targets": True,
        "scheduled_at": made, "launched_at": None if status == "creating" else made, "terminated_at": now() if status in ("deleting", "unmanaging") else None,
        "replication_status": more.replication_status or (None if status == "creating" else "enabled" if message.replicated else "disabled"),
        "replication_extended_status": more.replication_extended_status or None, "replication_driver_data": message.replication_driver_data or None,
        "provider_auth": more.provider_auth or None, "provider_geometry": own.get("provider_geometry"), "_name_id": own.get("_name_id") or message.name_id or None,
        "snapshot_id": more.snapshot_id or None, "source_volid": more.source_volume_id or None,
        "metadata": {**own.get("metadata", {}), **message.metadata}, "admin_metadata": {**own.get("admin_metadata", {}), **more.admin_metadata},
        "glance_metadata": {}, **changes,
    }
    record = filled(objects.Volume, {"group_id": more.group.id or None, "consistencygroup_id": status == "creating" and more.group.id or None, **values})
    if "group" not in changes:
        record.group = group(more.group, host, cluster) if more.HasField("group") else None
    record.volume_type = volume_type(message.type, message.replicated)
    record.volume_attachment = objects.VolumeAttachmentList(objects=[attachment(one, record) for one in more.attachments])
    record.snapshots = objects.SnapshotList(objects=[])
    return _give(record, message)


def _give(record: Any, message: Any) -> Any:
    """Return a record that the driver may look up and save during this call."""
    setattr(_given, record.id, record)
    return recordsaves.track(record, message)


def listed(volumes):
    return objects.VolumeList(objects=volumes)


def group(message, host, cluster):
    """Return the record of a group. Only a call for the group knows its volumes, and adds them."""
    types = [volume_type(kind, False) for kind in message.volume_types]
    record = filled(objects.Group, {
        "id": message.id, "name": message.name or None, "description": message.description or None, "project_id": message.project_id or "lockstep",
        "user_id": message.user_id or "lockstep", "host": host, "cluster_name": cluster or None, "availability_zone": "nova", "status": message.status,
        "replication_status": message.replication_status, "group_type_id": message.type.id, "volume_type_ids": [kind.id for kind in types],
        "created_at": moment(message.created_at), "updated_at": moment(message.created_at), "deleted": False})
    record.volume_types, record.group_snapshots = objects.VolumeTypeList(objects=types), objects.GroupSnapshotList(objects=[])
    setattr(_given, message.type.id, {"id": message.type.id, "name": message.type.name, "group_specs": dict(message.type.extra_specs)})
    return _give(record, message)


def pool_of_group(message):
    return json.loads(message.provider_data or "{}").get("pool")


def shared(message):
    """Return the fields that volumes and snapshots have in common."""
    more = message.details
    return {"id": message.id, "display_name": message.name or None, "display_description": more.description or None,
            "provider_id": message.provider_id or None, "provider_location": message.provider_location or None,
            "project_id": more.project_id or "lockstep", "user_id": more.user_id or "lockstep", "use_quota": True, "deleted": False,
            "created_at": moment(more.created_at) or now(), "updated_at": moment(more.updated_at or more.created_at)}


def now():
    return datetime.datetime.now(datetime.timezone.utc)


def moment(nanoseconds):
    return datetime.datetime.fromtimestamp(nanoseconds / 1e9, datetime.timezone.utc) if nanoseconds else None


def attachment(message, of):
    return _give(filled(objects.VolumeAttachment, {
        "id": message.id, "volume_id": of.id, "instance_uuid": message.instance or None, "attached_host": message.host or None,
        "mountpoint": message.mountpoint or None, "attach_status": message.status, "attach_mode": message.mode or "null",
        "connector": json.loads(message.connector or "null"), "connection_info": connection_info(message), "deleted": False,
        "created_at": moment(message.created_at), "updated_at": moment(message.updated_at), "attach_time": moment(message.attached_at)}), message)


def connection_info(attachment):
    """Return a driver's answer in the flat form that Cinder stores."""
    info = json.loads(attachment.info or "null")
    return {} if not info else {"qos_specs": None, "encrypted": False, "cacheable": False, **info.pop("data"), **info, "attachment_id": attachment.id}


def before_connection(request):
    """Return the volume of a request as it was before the connector came. Cinder records that only after the driver's call."""
    before = pb.Volume()
    before.CopyFrom(request.volume)
    for one in before.details.attachments:
        if one.id == request.attachment_id and one.status == "attaching":
            one.CopyFrom(pb.Attachment(id=one.id, instance=one.instance, status="reserved", created_at=one.created_at, updated_at=one.updated_at))
            before.details.status = "reserved"
    return before


def forget():
    """Forget the records of this thread's last call."""
    vars(_given).clear()


def given(_, id, *args, **kwargs):
    """Return a record of the current call, for a driver that looks it up in the database."""
    if not hasattr(_given, id):
        raise Failed(f"the driver asks Cinder's database for the record {id}, which is not part of the call", pb.CODE_UNSUPPORTED)
    return getattr(_given, id)


def given_type(_, id, *args, **kwargs):
    """Return the type of a volume of the current call, like given."""
    if not hasattr(_given, id):
        raise Failed(f"the driver asks Cinder's database for volume type {id}, which is not part of the call", pb.CODE_UNSUPPORTED)
    return getattr(_given, id)


def given_qos(_, id):
    """Return the QoS specs of a type."""
    return {"id": id, "name": "qos", "consumer": "back-end", "specs": dict(given_type(None, LIMIT + id))}


def given_type_qos(id):
    return {"qos_specs": given_qos(None, id) if given_type(None, id)["qos_specs_id"] else None}


_given = threading.local()  # calls that run at the same time have their own threads


def filled(kind, values):
    """Return a record whose other fields are empty."""
    empty = dict.fromkeys(set(kind.fields) - set(kind.OPTIONAL_FIELDS))
    return kind(context.get_admin_context(), **{**empty, **values})


def snapshot(message, of):
    """Return a snapshot of a volume's record."""
    values = {
        **shared(message), "volume_id": of.id, "volume_size": message.size_gib, "status": message.details.status or "available",
        "progress": "0%" if message.details.status == "creating" else "100%", "metadata": dict(message.details.metadata), "volume_type_id": of.volume_type_id,
    }
    record = filled(objects.Snapshot, values)
    record.volume = of
    return _give(record, message)


def update(reported, record=None, message=None):
    """Return the fields of a VolumeUpdate or SnapshotUpdate: what a driver reports, and what it has changed in the record.

    The message is that of the volume before the call.
    """
    if hasattr(record, "lockstep_message"):
        recordsaves.answered(record, reported or {})
        message = message and record.lockstep_message  # it has what the driver has saved meanwhile
    changes = {**(record.obj_get_changes() if record is not None else {}), **(reported or {})}
    hiding.note(changes.get("provider_auth"))
    found = {key: str(value or "") for key, value in changes.items() if key in REPORTED}
    own = {key: changes[key] for key in KEPT if key in changes}
    if own and message is not None:
        for key, given in ("metadata", message.metadata), ("admin_metadata", message.details.admin_metadata):
            if key in own:  # the volume's record has the others
                own[key] = {name: str(value) for name, value in (own[key] or {}).items() if name not in given}
        own = {key: value for key, value in {**kept(message), **own}.items() if value}
        found["provider_data"] = json.dumps(own, sort_keys=True) if own else ""
    return found


def result(reported, record=None, message=None):
    """Return the fields of a VolumeResult."""
    updates = reported["updates"]
    changes = {**(record.obj_get_changes() if record is not None else {}), **updates}
    states = {key: changes[key] for key in ("status", "replication_status") if key in changes}
    failed = "error" in states.values() or states.get("replication_status") == "failover-error"
    return {"volume_id": reported["volume_id"], "failed": failed, "error": f"the driver reports {states}" if failed else "", "update": update(updates, record, message)}
