"""Makes Cinder's calls for groups. If a driver lacks them, a group is only a list, and cannot replicate."""
import json
import logging
from collections.abc import Callable, Iterable
from typing import Any

import records
from lockstep_driver import Failed, allowed, pb

log = logging.getLogger("driver")

FAILED = ("error", "error_deleting", "failover-error")


class Groups:
    """The groups of one driver."""

    def __init__(self, driver: Any, context: Any, volume: Callable[..., Any]) -> None:
        """The function volume returns the record for a message."""
        self._driver, self._context, self._volume = driver, context, volume

    def change(self, request: Any, group: Any, pool: str) -> dict[str, Any]:
        """Return the fields of a GroupResponse. Cinder's drivers see the volumes as they were before the change."""
        added = [self._volume(one, group=None, group_id=None) for one in request.volumes if one.id in request.added]
        removed = [self._volume(one, group=group.obj_clone(), group_id=group.id) for one in request.removed]
        volumes = [self._volume(one) for one in request.volumes if one.id not in request.added] + removed
        group.volumes = records.listed(volumes)
        if request.change == "create":
            reported = self._call("create_group", group)
            return {"provider_data": json.dumps({"pool": pool}), "replicating": reported.get("replication_status") == "enabled"}
        if request.change == "update":
            self._call("update_group", group, add_volumes=added, remove_volumes=removed)
        elif request.change == "replicate":
            announce(group, "enabling")
            self._call("enable_replication", group, group.volumes)
        elif request.change == "delete":
            self._call("delete_group", group, group.volumes)
        else:
            raise NotImplementedError(f"the change {request.change} of a group")
        return {}

    def release(self, volume: Any) -> None:
        """Take a volume out of its group, because Cinder deletes none that is in one."""
        try:
            group = volume.group.obj_clone()
            group.volumes = records.listed([volume])
            self._call("update_group", group, add_volumes=[], remove_volumes=[volume])
        except Exception as error:  # it may never have joined, or an earlier call has taken it out
            allowed()
            log.warning("volume %s not taken out of its group: %s", volume.id, error)
        if volume.group.replication_status != "failed-over":  # else a driver may need the group to choose the site
            volume.group = volume.group_id = None
            volume.obj_reset_changes(["group", "group_id"])

    def fail_over(self, group: Any, volumes: list[Any], target: str) -> dict[str, Any]:
        """Fail over a group alone, and return the updates of its volumes by id."""
        group.volumes = records.listed(volumes)
        announce(group, "failing-over")
        reported, updates = self._driver.failover_replication(self._context, group, group.volumes, target)
        check("failover_replication", [reported])
        return {one["id"]: one for one in updates or []}

    def _call(self, name: str, *args: Any, **kwargs: Any) -> dict[str, Any]:
        """Return what the driver reports about the group."""
        try:
            answer = getattr(self._driver, name)(self._context, *args, **kwargs)
        except NotImplementedError as error:
            if name == "enable_replication":  # the group would look protected
                raise Failed("the driver cannot replicate a group: it lacks enable_replication", pb.CODE_UNSUPPORTED) from error
            return {}
        reported, *updates = answer if isinstance(answer, tuple) else (answer,)
        check(name, [reported, *(one for some in updates for one in some or [])])
        return reported or {}


def announce(group: Any, replication_status: str) -> None:
    """Set the status that Cinder gives a group during a call. Each volume has a copy of the group, because records may not form a circle."""
    for record in group, *(volume.group for volume in group.volumes):
        record.status, record.replication_status = "available", replication_status
        record.obj_reset_changes()
    for volume in group.volumes:
        volume.replication_status = replication_status
        volume.obj_reset_changes()


def failed(update: dict[str, Any] | None) -> bool:
    return any((update or {}).get(key) in FAILED for key in ("status", "replication_status"))


def check(call: str, updates: Iterable[dict[str, Any] | None]) -> None:
    if any(map(failed, updates)):
        raise Failed(f"the driver reports an error for the group in {call}")
