"""Keeps what a driver saves on its records. As with Cinder's database, a change is committed when save returns.

Two kinds of change wait for the answer of their call: those of a failover, whose results are one
commit, and those that the log's format cannot take alone yet.
"""
import contextlib
import functools
import json
import logging
import threading
from collections.abc import Callable, Iterator
from typing import Any

import hiding
from lockstep_driver import Failed, pb
from lockstep_driver.saves import saves

log = logging.getLogger("driver")

Values = dict[str, Any]

REPORTED = ("provider_id", "provider_location", "replication_extended_status", "replication_driver_data", "provider_auth")
PAIRS = ("metadata", "admin_metadata")
OWN = ("provider_geometry", "_name_id")  # in provider_data

# By kind of record: the field of Save that names it, and the name there of each plain field that can be kept.
LABELS = {"display_name": "name", "display_description": "description"}
KINDS = {
    "Volume": ("volume_id", {**LABELS, "bootable": "bootable"}),
    "Snapshot": ("snapshot_id", LABELS),
    "Group": ("group_id", {"name": "name", "description": "description"}),
    "VolumeAttachment": ("attachment_id", {"mountpoint": "mountpoint"}),
}

# The end of an operation sets these, in Cinder as here.
PROGRESS = ("status", "previous_status", "progress", "replication_status", "attach_status", "launched_at")

_call = threading.local()


def track(record: Any, message: Any) -> Any:
    """Note what the agent has of a record. Saves keep the message up to date."""
    record.obj_reset_changes()
    record.lockstep_message = message
    record.lockstep_values = {key: getattr(record, key) for key in record.fields if key not in record.OPTIONAL_FIELDS and key in record}
    return record


def save(record: Any, only: Any = None) -> None:
    """Commit the changes of a record, or only those of some fields."""
    if getattr(record, "lockstep_temporary", False):
        return
    names = {name for name in record.obj_what_changed() if only is None or name in only}
    fields = _fields(record, names)
    carried = fields and fields.keys() <= {"update", *PAIRS}
    try:
        if getattr(_call, "failing_over", False) and (carried or not fields):
            _held()[record.id] = record
            return
        _commit(record, fields)
    except Failed as error:
        if pb.CODE_UNSUPPORTED not in error.codes:
            raise
        if carried:
            _held()[record.id] = record
            return
        _not_kept(error)
    if names:
        record.obj_reset_changes(names)


def _fields(record: Any, names: set[str]) -> Values:
    """Return the fields of a Save for the changes of a record. It fails if one of them cannot be kept."""
    kind, message = record.obj_name(), record.lockstep_message
    reported = {"Volume": REPORTED, "Snapshot": REPORTED[:2]}.get(kind, ())
    fields: Values = {}
    for name in sorted(names):
        value = getattr(record, name)
        if name in reported:
            fields.setdefault("update", {})[name] = str(value or "")
        elif name in KINDS[kind][1]:
            fields[KINDS[kind][1][name]] = value if isinstance(value, bool) else value or ""
        elif name in PAIRS:
            before, value = getattr(record, "_orig_" + name), value or {}
            fields[name] = {"set": {key: str(one) for key, one in value.items() if before.get(key) != one}, "drop": sorted(before.keys() - value.keys())}
        elif name == "connection_info":
            fields.update(_connection(record, value or {}))
        elif name == "connector" and value:
            fields["connector"] = json.dumps(value).encode()
        elif not (name in OWN or _dispensable(record, name)):
            raise Failed(f"the driver saves {name} of {kind} {record.id}, which Lockstep cannot keep", pb.CODE_UNSUPPORTED)
    if kind == "Volume":
        hiding.note(record.provider_auth)
        before = json.loads(message.details.provider_data or "{}")
        own = {**before, **{name: getattr(record, name) for name in OWN if name in names}}
        for name in filter(fields.get, PAIRS):  # a key that the driver has returned earlier must not come back
            own[name] = {key: value for key, value in own.get(name, {}).items() if key not in (*fields[name]["set"], *fields[name]["drop"])}
        if (own := {key: value for key, value in own.items() if value}) != before:
            fields.setdefault("update", {})["provider_data"] = json.dumps(own, sort_keys=True) if own else ""
    return fields


def _dispensable(record: Any, name: str) -> bool:
    """Report whether nothing is lost without the change of a field."""
    if name in record.OPTIONAL_FIELDS:  # another record, which has its own save
        return name != "glance_metadata"
    if name == "updated_at" or getattr(record, name) == record.lockstep_values.get(name):
        return True
    if getattr(_call, "failing_over", False):
        return name in PROGRESS
    busy = str(record.lockstep_values.get("status")).endswith("ing")
    return busy and name in PROGRESS and (name, getattr(record, name)) != ("replication_status", "error")


def _connection(attachment: Any, flat: Values) -> Values:
    """Return the fields of a Save for connection info in the flat form that Cinder stores."""
    before = json.loads(attachment.lockstep_message.info or "{}")
    if "driver_volume_type" not in flat and not before:
        log.warning("attachment %s has no connection info to change: the driver is asked when Nova needs it", attachment.id)
        return {}
    outer = {"driver_volume_type", *before} - {"data"}
    added = {key: value for key, value in {"qos_specs": None, "encrypted": False, "cacheable": False, "attachment_id": attachment.id}.items()
             if key not in before.get("data", {})}
    data = {key: value for key, value in flat.items() if key not in outer and (key, value) not in added.items()}
    return {"info": json.dumps({**{key: flat[key] for key in outer & flat.keys()}, "data": data}).encode()}


def _commit(record: Any, fields: Values) -> None:
    """Commit the fields of a Save, and bring the record's message up to date."""
    if not fields:
        return
    kind, message = record.obj_name(), record.lockstep_message
    try:
        saves.commit(**{KINDS[kind][0]: record.id}, **fields)
    except Failed as error:
        raise Failed(f"the driver's change of {kind} {record.id} is not kept: {error}", *error.codes) from error
    _held().pop(record.id, None)
    for name, value in fields.get("update", {}).items():
        setattr(message if hasattr(message, name) else message.details, name, value)
    for name in filter(fields.get, PAIRS):
        pairs = pairs_of(message, name)
        pairs.update(fields[name]["set"])
        for key in fields[name]["drop"]:
            pairs.pop(key, None)
    if "info" in fields:
        message.info = fields["info"]


def pairs_of(message: Any, name: str) -> Any:
    """Return the metadata or admin metadata in the message of a volume or a snapshot."""
    return getattr(message if hasattr(message, name) else message.details, name)


def _not_kept(error: Failed) -> None:
    """Fail, unless the driver runs without a log that could keep anything, as in 'lockstep driver verify'."""
    if saves.served:
        raise error
    log.error("%s", error)


def answered(record: Any, reported: Values) -> None:
    """Commit what the answer of a call cannot carry: changes of a snapshot's metadata, and of keys that a volume's record has.

    Metadata that a driver returns drop no key, although they would in Cinder.
    """
    _held().pop(record.id, None)
    fields = {}
    for name in (name for name in PAIRS if name in record.fields):
        have, now = pairs_of(record.lockstep_message, name), getattr(record, name) or {}
        wanted = {key: str(value) for key, value in {**now, **(reported.get(name) or {})}.items()}
        changed = {key: value for key, value in wanted.items() if have.get(key) != value and (key in have or record.obj_name() == "Snapshot")}
        dropped = sorted(have.keys() & getattr(record, "_orig_" + name).keys() - wanted.keys())
        if changed or dropped:
            fields[name] = {"set": changed, "drop": dropped}
    try:
        _commit(record, fields)
    except Failed as error:
        _not_kept(error)


def _held() -> Values:
    """Return the records whose saved changes wait for the answer of this thread's call."""
    return vars(_call).setdefault("held", {})


@contextlib.contextmanager
def failing_over() -> Iterator[None]:
    _call.failing_over = True
    try:
        yield
    finally:
        _call.failing_over = False


def to_the_end(work: Callable[..., Any]) -> Callable[..., Any]:
    """Return a call that commits the saved changes which its answer lacks, even if it fails."""
    @functools.wraps(work)
    def call(*args: Any) -> Any:
        try:
            answer = work(*args)
        except Exception:
            try:
                _commit_held()
            except Failed as error:  # the call's own error says more
                log.error("%s", error)
            raise
        try:
            _commit_held()
        except Failed as error:
            _not_kept(error)
        return answer
    return call


def _commit_held() -> None:
    for record in vars(_call).pop("held", {}).values():
        if record.lockstep_values.get("status") != "deleting":
            _commit(record, _fields(record, record.obj_what_changed() - set(PROGRESS)))
