"""The recovery points of an instance of the real cloud. Lockstep names them, and Ceph is asked for their data."""
from datetime import UTC, datetime
from typing import Any

import nodes
from lab import PATIENCE, expect, until
from stack_hosts import NOVA_POOL
from stack_instance import RECORD_OFFSET, RECORD_SIZE, SWAP, Records
from stack_protected import ProtectedInstance

SNAPSHOT_PREFIX = "backup.lockstep-point.snap."


class Points:
    def __init__(self, instance: ProtectedInstance) -> None:
        self.instance = instance
        self.cloud = instance.cloud
        self.devices = [device for device, kind in instance.disks.items() if kind != SWAP]

    def history(self) -> Any:
        found, = self.cloud.console.get(f"/v1/points?subject={self.instance.id}")["histories"]
        return found

    def usable(self, site: str) -> list[Any]:
        """Returns the points of all disks that Lockstep calls usable at a site, oldest first."""
        return [point for point in self.history()["points"]
                if site in point["sites"] and not point.get("kept") and len(point["disks"]) == len(self.devices)]

    def await_newer(self, site: str, moment: datetime) -> str:
        """Returns the newest usable point, once that is from after a moment."""
        def newer() -> list[str]:
            return [point["id"] for point in self.usable(site) if datetime.fromisoformat(point["at"]) > moment]
        return until(f"a recovery point of {self.instance.name} at {site}", newer, 2 * PATIENCE)[-1]

    def read(self, site: str, point: str, offset: int, size: int) -> dict[str, bytes]:
        """Returns a range of each disk's snapshot, by device."""
        ceph = self.cloud.ceph
        images = {device: (NOVA_POOL, name) for device, name in self.instance.images.items()}
        images |= {device: (nodes.POOL, f"volume-{volume}") for device, volume in self.instance.volumes.items()}

        found = {}
        for device in self.devices:
            pool_name, name = images[device]
            with ceph.clusters[site].open_ioctx(pool_name) as pool, ceph.rbd.Image(pool, name, SNAPSHOT_PREFIX + point, read_only=True) as image:
                found[device] = image.read(offset, size)
        return found

    def records(self, site: str, point: str) -> Records:
        return {device: data.rstrip(b"\0").decode().split() for device, data in self.read(site, point, RECORD_OFFSET, RECORD_SIZE).items()}


def await_points(site: str, *instances: ProtectedInstance) -> list[str]:
    """Returns a new point of each instance. At the site, it must have all that the guest has written."""
    now = datetime.now(UTC)
    found = []
    for instance in instances:
        points = Points(instance)
        point = points.await_newer(site, now)
        for device, words in points.records(site, point).items():
            expect(words == instance.records[device], f"{device} of {instance.name} has {words} in the point {point}, not {instance.records[device]}")
        found.append(point)
    return found
