"""Makes Cinder's calls that revert to snapshots, adopt them, and take them of groups."""
import json
from collections.abc import Callable
from typing import Any

import programs
from lockstep_driver import Failed, allowed, pb

Answer = dict[str, Any]


class SnapshotCalls:
    """The part of CinderDriver that serves the service Snapshots. What needs Cinder is imported late, because that takes long."""

    driver: Any
    context: Any
    volume: Callable[..., Any]
    snapshot: Callable[[Any], Any]
    snapshot_exists: Callable[[Any], bool]
    _group: Callable[[Any], Any]
    _some_pool: Callable[[Any], str]
    _chains: Any = None

    def revert_volume(self, request: Any) -> Answer:
        import records
        snapshot = self.snapshot(request.snapshot)
        if self._chains:
            self._chains.settle(snapshot.volume)
        with programs.ending_with_call():
            self.driver.revert_to_snapshot(self.context, snapshot.volume, snapshot)
        return {"update": records.update(None, snapshot.volume, request.snapshot.volume)}

    def manage_snapshot(self, request: Any) -> Answer:
        snapshot = self.snapshot(request.snapshot)
        adopted = not request.call.first and self.snapshot_exists(snapshot)
        reference = parsed(snapshot.name if adopted else request.reference)
        snapshot.volume_size = max(1, int(self.driver.manage_existing_snapshot_get_size(snapshot, reference)))
        snapshot.obj_reset_changes(["volume_size"])
        reported = None if adopted else self.driver.manage_existing_snapshot(snapshot, reference)
        return {"size_gib": snapshot.volume_size, "update": update(reported, snapshot)}

    def unmanage_snapshot(self, request: Any) -> None:
        snapshot = self.snapshot(request.snapshot)
        try:
            self.driver.unmanage_snapshot(snapshot)
        except Exception:
            allowed()
            if self.snapshot_exists(snapshot):
                raise

    def manageable_snapshots(self, request: Any) -> Answer:
        import records
        known = [records.snapshot(one, self.volume(one.volume, self._some_pool(one.volume))) for one in request.known]
        found = self.driver.get_manageable_snapshots(known, None, 10**6, 0, ["reference"], ["asc"])
        return {"snapshots": [{"reference": text(one["reference"]), "source": text(one.get("source_reference") or {}), "size_gib": max(1, int(one["size"])),
                               "unsafe": "" if one["safe_to_manage"] else one["reason_not_safe"] or "the driver gives no reason"}
                              for one in found if not one.get("cinder_id")]}

    def create_group_snapshot(self, request: Any) -> Answer:
        """Begin again after a lost call, because all snapshots must be of one moment."""
        snapshots = [self.snapshot(one) for one in request.snapshots]
        if not request.call.first and any(map(self.snapshot_exists, snapshots)):
            self.delete_group_snapshot(request)
        reported = self._call_for_group("create_group_snapshot", "creating", request, snapshots)
        return {"updates": {one.id: pb.SnapshotUpdate(**update(reported.get(one.id), one)) for one in snapshots}}

    def delete_group_snapshot(self, request: Any) -> None:
        self._call_for_group("delete_group_snapshot", "deleting", request, [self.snapshot(one) for one in request.snapshots])

    def _call_for_group(self, call: str, status: str, request: Any, snapshots: list[Any]) -> dict[str, Answer]:
        """Return what the driver reports, by the id of the snapshot."""
        import groups
        import records
        from cinder import objects
        group = self._group(request.group)
        group.volumes = records.listed([one.volume for one in snapshots])
        record = records.filled(objects.GroupSnapshot, {
            "id": request.id, "name": request.name or None, "status": status, "group": group, "group_id": group.id, "group_type_id": group.group_type_id,
            "project_id": group.project_id, "user_id": group.user_id, "created_at": records.now(), "deleted": False})
        for one in snapshots:
            one.group_snapshot_id, one.group_snapshot = record.id, record.obj_clone()  # records may not form a circle
            one.obj_reset_changes()
        record.snapshots = objects.SnapshotList(objects=snapshots)
        try:
            reported, updates = getattr(self.driver, call)(self.context, record, record.snapshots)
        except NotImplementedError as error:
            raise Failed("the driver takes no snapshots of such a group", pb.CODE_UNSUPPORTED) from error
        groups.check(call, [reported, *(updates or [])])
        return {one["id"]: one for one in updates or []}


def update(reported: Answer | None, snapshot: Any) -> Answer:
    """Return the fields of a SnapshotUpdate."""
    import records
    return {key: value for key, value in records.update(reported, snapshot).items() if key in ("provider_id", "provider_location")}


def parsed(reference: str) -> Answer:
    """Return a reference in Cinder's form."""
    found = json.loads(reference) if reference.startswith("{") else {"source-name": reference}
    if found.get("source-name", reference) != reference:  # Lockstep could not tell whose data it is
        raise Failed("give the name of the data without JSON", pb.CODE_INVALID)
    return found


def text(reference: Answer) -> str:
    return reference.get("source-name") or json.dumps(reference)
