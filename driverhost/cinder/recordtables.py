"""The part of Cinder's database that concerns the records of the current call."""
import json
import uuid
from typing import Any

from cinder import objects

import records
import recordsaves
from lockstep_driver import Failed, pb


def save(record: Any) -> None:
    """Stand in for the method save of a record, which may be a driver's copy of one."""
    if getattr(record, "lockstep_temporary", False):
        return
    if not hasattr(record, "lockstep_message"):
        original = records.given(None, record.id)
        record.lockstep_temporary = getattr(original, "lockstep_temporary", False)
        record.lockstep_message, record.lockstep_values = original.lockstep_message, original.lockstep_values
        for name in (name for name in recordsaves.PAIRS if name in record.fields):  # a copy has lost what its metadata were
            setattr(record, "_orig_" + name, dict(getattr(original, "_orig_" + name)))
    recordsaves.save(record)


def create_temporary(snapshot: Any) -> None:
    """Stand in for the creation of a snapshot that a driver takes and deletes within one call."""
    snapshot.id, snapshot.lockstep_temporary = str(uuid.uuid4()), True


def destroy(snapshot: Any) -> None:
    if not getattr(snapshot, "lockstep_temporary", False):
        raise Failed(f"the driver destroys the record of snapshot {snapshot.id}, which only Lockstep may do", pb.CODE_UNSUPPORTED)


def update(_: Any, id: str, values: dict[str, Any]) -> Any:
    record = records.given(None, id)
    for name, value in values.items():
        if name not in record.fields:
            raise Failed(f"the driver saves {name} of {record.obj_name()} {id}, which Lockstep cannot keep", pb.CODE_UNSUPPORTED)
        setattr(record, name, value)
    recordsaves.save(record, only=values)
    return record


def attachment_update(context: Any, id: str, values: dict[str, Any]) -> Any:
    """In the database, two fields are JSON."""
    values = dict(values)
    for name in "connection_info", "connector":
        if isinstance(values.get(name), str):
            values[name] = json.loads(values[name])
    return update(context, id, values)


class Pairs:
    """The calls for one kind of metadata, without the further arguments that only Cinder's API uses."""

    def __init__(self, name: str) -> None:
        self._name = name

    def get(self, _: Any, id: str) -> dict[str, str]:
        return dict(getattr(records.given(None, id), self._name))

    def update(self, context: Any, id: str, metadata: dict[str, Any], delete: bool) -> dict[str, str]:
        return self._replace(id, dict(metadata) if delete else {**self.get(context, id), **metadata})

    def delete(self, context: Any, id: str, key: str) -> None:
        self._replace(id, {name: value for name, value in self.get(context, id).items() if name != key})

    def _replace(self, id: str, pairs: dict[str, Any]) -> dict[str, str]:
        return dict(getattr(update(None, id, {self._name: pairs}), self._name))


def calls() -> dict[str, Any]:
    """Return the functions of the database by their names."""
    found = {"volume_attachment_get": records.given, "volume_attachment_update": attachment_update}
    for kind in "volume", "snapshot", "group":
        found.update({f"{kind}_get": records.given, f"{kind}_update": update})
    for kind, name in ("volume", "metadata"), ("volume", "admin_metadata"), ("snapshot", "metadata"):
        found.update({f"{kind}_{name}_{verb}": getattr(Pairs(name), verb) for verb in ("get", "update", "delete")})
    return found


def replace_methods() -> None:
    """Let the methods of Cinder's records work without its database."""
    for kind in objects.Volume, objects.Snapshot, objects.Group, objects.VolumeAttachment:
        kind.get_by_id, kind.save = records.given, save
        kind.refresh = lambda _: None  # a call has one object for each record
    objects.Volume.delete_metadata_key = lambda volume, key: Pairs("metadata").delete(None, volume.id, key)
    objects.Snapshot.delete_metadata_key = lambda snapshot, _, key: Pairs("metadata").delete(None, snapshot.id, key)
    objects.VolumeAttachmentList.get_all_by_volume_id = lambda _, id: records.given(None, id).volume_attachment
    objects.Snapshot.create, objects.Snapshot.destroy = create_temporary, destroy
