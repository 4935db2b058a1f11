"""Checks imported volumes and snapshots, as far as Cinder's interface for drivers allows.

It has no call that asks whether a volume exists, and none about a replica. The calls that prepare an
adoption come closest. But a driver may refuse them for any volume, or name its volumes in its own way.
So a volume counts as missing only if the driver has found another one.
"""
import logging
import math
from collections.abc import Callable
from typing import Any

from lockstep_driver import allowed, report_progress

log = logging.getLogger("driver")

Flaw = dict[str, Any]


class Inheritance:
    """The check of one backend, over all its batches."""

    def __init__(self, host: Any) -> None:
        def offered(*calls: str) -> list[Any]:
            return [getattr(host.driver, call) if host.overrides(call) else None for call in calls]
        self._volumes = Lookup("volume", *offered("manage_existing_get_size", "get_manageable_volumes"))
        self._snapshots = Lookup("snapshot", *offered("manage_existing_snapshot_get_size", "get_manageable_snapshots"))

    def flaws(self, volumes: list[Any], snapshots: list[Any], replicated: list[str]) -> list[Flaw]:
        found = self._volumes.flaws(volumes) + self._snapshots.flaws(snapshots)
        named = {one["id"] for one in found}
        return found + [unchecked(id, "replicas, about which Cinder's drivers say nothing") for id in replicated if id not in named]


class Lookup:
    """Looks for the records of one kind: volume or snapshot."""

    def __init__(self, kind: str, size_of: Callable[..., Any] | None, listing: Callable[..., Any] | None) -> None:
        """The calls are the driver's for the size of a reference, and for all that it could adopt."""
        self._kind, self._size_of, self._listing = kind, size_of, listing
        self._finds_by_name = False

    def flaws(self, records: list[Any]) -> list[Flaw]:
        sizes, refusals = self._by_name(records)
        self._finds_by_name |= bool(sizes)
        if len(sizes) < len(records):
            sizes = {**self._listed(records), **sizes}
        found = []
        for record in records:
            size = sizes.get(record.id)
            if size is None and self._finds_by_name and record.id in refusals:
                found.append({"id": record.id, "kind": "missing",
                              "problem": f"the driver finds others, but not {record.name}: look for it at the storage ({refusals[record.id]})"})
            elif size is None:
                found.append(unchecked(record.id, f"{self._kind}s that the driver cannot look up"))
            elif self._kind == "volume" and size < record.size:  # many arrays round up
                found.append({"id": record.id, "kind": "size",
                              "problem": f"{record.name} has {size} GiB, not {record.size}: correct the size in Cinder, or grow it"})
        return found

    def _by_name(self, records: list[Any]) -> tuple[dict[str, int], dict[str, str]]:
        """Return the sizes in GiB and the driver's refusals, by id."""
        import hiding
        sizes, refusals = {}, {}
        for record in records:
            allowed()
            try:
                if self._size_of:
                    sizes[record.id] = math.ceil(float(self._size_of(record, {"source-name": record.name})))
            except Exception as error:
                allowed()
                refusals[record.id] = hiding.hide(str(error))
            report_progress()
        return sizes, refusals

    def _listed(self, records: list[Any]) -> dict[str, int]:
        """Return the sizes of what the driver recognises in its list, by id."""
        ids = {getattr(record, "name_id", record.id): record.id for record in records}
        try:
            listed = self._listing(records, None, 10**6, 0, ["reference"], ["asc"]) if self._listing else []
            return {ids[one["cinder_id"]]: math.ceil(float(one["size"])) for one in listed if one.get("cinder_id") in ids}
        except Exception as error:
            allowed()
            log.warning("%ss not listed: %s", self._kind, error)
            return {}


def unchecked(id: str, what: str) -> Flaw:
    return {"id": id, "kind": "unchecked", "problem": what}
