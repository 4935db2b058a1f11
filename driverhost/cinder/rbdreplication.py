"""Measures the replication from the active site to each target, like driverhost/rbd/stats.go and replication.go."""
import dataclasses
import threading
import time
from collections.abc import Callable, Collection
from typing import Any

import rados
import rbd

import rbdroster
from lockstep_driver import Failed, pb
from rbdmonitor import Mirrored, Monitor, Report
from rbdnames import storage_id
from rbdpool import WHOLE
from rbdschedule import Schedule
from rbdsetup import Fault, Setup
from rbdspace import Space, free_bytes

FIRST_REPORT_WITHIN = 180  # seconds that a mirror daemon may take to notice a new image
UNSEALED = f"a forced failover would leave it behind: set its metadata {WHOLE} to true, or stop mirroring it if it is no volume"
UNMIRRORED = "it is no longer mirrored: run rbd mirror image enable POOL/IMAGE journal (or snapshot) at the volume's site"

Fields = dict[str, Any]  # of a message of the driver protocol


@dataclasses.dataclass
class Measurement:
    error: Exception | None = None  # why the active site could not be read
    targets: list[Fields] = dataclasses.field(default_factory=list)
    replicas: list[Fields] = dataclasses.field(default_factory=list)
    strays: list[Fields] = dataclasses.field(default_factory=list)
    faults: list[Fault] = dataclasses.field(default_factory=list)
    journals: list[Fields] = dataclasses.field(default_factory=list)
    unreadable: list[str] = dataclasses.field(default_factory=list)  # storage ids, at the active site


class Replication:
    """What is known about all sites during one epoch."""

    def __init__(self, active: str, targets: list[str], epoch: int, connect: Callable[[str], Any]) -> None:
        self.active = active
        self._targets = targets
        self.epoch = epoch
        self._connect = connect
        self._monitors = {site: Monitor() for site in [*targets, active]}
        self._schedules = {site: Schedule(site, connect) for site in self._monitors}
        self._setups: dict[str, Setup] = {}
        self._spaces: dict[str, Space] = {}
        self._journals: list[Fields] = []  # of the active site
        self._last_sync = dict.fromkeys(targets, 0)  # holds while no replica is measured
        self._lock = threading.Lock()  # a measurement that has timed out may still run

    def tend_schedules(self, rpo_target: float) -> None:
        if rpo_target and self._needs_schedules():
            for schedule in self._schedules.values():
                schedule.tend(rpo_target)

    def _needs_schedules(self) -> bool:
        return bool(self._targets) and self._monitors[self.active].has_snapshot_mirroring

    def measure(self) -> Measurement:
        with self._lock:
            found = Measurement()
            sights, found.error = self._observe()

            # A role that a monitor remembers may be outdated, so a stray is confirmed by reading it again.
            suspects = {stray["storage_id"] for stray in self._strays(sights)}
            if suspects:
                sights, found.error = self._observe([name for name in sights[self.active].images if storage_id(name) in suspects])
                found.strays = [stray for stray in self._strays(sights) if stray["storage_id"] in suspects]

            found.unreadable = sorted(map(storage_id, self._monitors[self.active].unreadable))
            found.faults = self._faults(reachable=sights)
            found.journals = self._journals if self.active in sights else []
            for site in self._targets:
                self._describe(site, found)
            return found

    def _observe(self, doubtful: Collection[str] = ()) -> tuple[dict[str, rbdroster.Sight], Exception | None]:
        """Return what the reachable sites show, and the error of the active one. read_site reports that of a target."""
        sights = {}
        for site, monitor in self._monitors.items():
            try:
                with self._connect(site) as pool:
                    if self._targets and not (site in self._setups and self._setups[site].is_recent()):
                        self._setups[site] = Setup(site, pool.io)
                    sight = monitor.update(pool, doubtful)
                    self._measure_space(site, pool)
                    sights[site] = sight
            except (Failed, rados.Error, rbd.Error) as error:
                if site == self.active:  # which is read last
                    return sights, error
        return sights, None

    def _measure_space(self, site: str, pool: Any) -> None:
        if site in self._spaces and self._spaces[site].is_recent():
            return
        space = self._spaces[site] = Space(pool)
        if site == self.active:
            size = self._monitors[site].journal_sizes.total()
            self._journals = [] if size is None else [{"backend_id": site, "bytes": size, "free_bytes": free_bytes(pool, space.journals)}]

    def may_be_full(self) -> bool:
        """Report whether the last measurement has found a full pool at the active site."""
        return self.active in self._spaces and bool(self._spaces[self.active].blocks_data())

    def _strays(self, sights: dict[str, rbdroster.Sight]) -> list[Fields]:
        if self.active not in sights:
            return []
        return rbdroster.strays(sights[self.active], {site: sights[site] for site in self._targets if site in sights}, self.epoch)

    def _faults(self, reachable: Collection[str]) -> list[Fault]:
        """Check both directions of each link."""
        setups = {site: setup for site, setup in self._setups.items() if site in reachable}
        faults = []
        for site, setup in setups.items():
            for source in self._targets if site == self.active else [self.active]:
                faults += setup.faults(source, setups.get(source))
            if self._needs_schedules():
                faults += self._schedules[site].faults
        if any(self._spaces[site].blocks_metadata() for site in reachable):  # a daemon cannot register its watches
            faults = [fault for fault in faults if fault.code != "mirror_daemon"]
        for site in reachable:
            faults += self._spaces[site].faults(site)
        return sorted(set(faults))

    def _describe(self, site: str, found: Measurement) -> None:
        """Add a target and its replicas. A syncing or broken replica affects neither the lag nor the health of the others."""
        if found.error:
            found.targets.append({"backend_id": site, "unknown": True, "error": str(found.error), **self._lag(site, [])})
            return

        monitor = self._monitors[self.active]
        strays = {stray["storage_id"] for stray in found.strays}
        replicas = [_broken(id, site, rbdroster.STRAY) for id in sorted(strays)]
        recovery_points = []
        report_times = []
        for name, image in sorted(monitor.images.items()):
            if not image.is_primary or storage_id(name) in strays:
                continue
            report = self._report(image, site)
            point = int(image.recovery_points.get(report.mirror_uuid, 0) * 1e9) if report else 0
            state, problem = self._state(image, report, site)
            replicas.append({"storage_id": storage_id(name), "backend_id": site, "state": state, "recovery_point": point, "error": problem})
            if report and state == pb.REPLICA_STATE_REPLICATING:
                recovery_points.append(point)
                report_times.append(int(report.updated * 1e9))

        broken = [f"volume {replica['storage_id']}: {replica['error']}" for replica in replicas if replica["error"]]
        link_error = next((fault.message for fault in found.faults if fault.stops_replication_to(site)), "")
        if strays:
            link_error = broken[0]
        elif not link_error and not replicas:
            recovery_points = [time.time_ns()]
        elif not link_error and len(broken) == len(replicas):
            link_error = f"{len(broken)} of {len(replicas)} images are not replicated, such as {broken[0]}"
        found.targets.append({"backend_id": site, "healthy": not link_error, "error": link_error, "volumes": len(replicas), "unhealthy": len(broken),
                              "observed_at": min(report_times, default=0), **self._lag(site, recovery_points)})

        # Earlier releases left unreplicated volumes in the roster. Only the agent can tell those apart, so the target does not count any.
        found.replicas += replicas + [_broken(storage_id(name), site, UNMIRRORED) for name in sorted(monitor.unmirrored)]

    def _lag(self, site: str, recovery_points: list[int]) -> Fields:
        last_sync = min(recovery_points, default=self._last_sync[site])
        self._last_sync[site] = last_sync
        return {"last_sync": last_sync, "lag": max(0, time.time_ns() - last_sync) if last_sync else -1}

    def _report(self, image: Mirrored, site: str) -> Report | None:
        """Return the report of a target's daemon. If the only target has never been reachable, that is the newest one."""
        if site in self._setups:
            return image.reports.get(self._setups[site].mirror_uuid)
        return max(image.reports.values(), default=None) if len(self._targets) == 1 else None

    def _state(self, image: Mirrored, report: Report | None, site: str) -> tuple[Any, str]:
        """Return the state of a replica, and why it is broken."""
        if not report and time.monotonic() - image.first_seen < FIRST_REPORT_WITHIN:
            return pb.REPLICA_STATE_SYNCING, ""
        if not image.is_sealed:
            return pb.REPLICA_STATE_BROKEN, UNSEALED
        if not report:
            return pb.REPLICA_STATE_BROKEN, f"rbd-mirror at site {site} has not begun to copy the image: check its log, and restart it"
        if not report.up:
            return pb.REPLICA_STATE_BROKEN, f"rbd-mirror at site {site} is down, or cannot reach site {self.active}: check the daemon and the link"
        if report.state in (rbd.MIRROR_IMAGE_STATUS_STATE_SYNCING, rbd.MIRROR_IMAGE_STATUS_STATE_STARTING_REPLAY):
            return pb.REPLICA_STATE_SYNCING, ""
        if report.state != rbd.MIRROR_IMAGE_STATUS_STATE_REPLAYING:
            return pb.REPLICA_STATE_BROKEN, f'rbd-mirror at site {site} reports "{report.description}": see rbd mirror image status'
        if not image.recovery_points.get(report.mirror_uuid):
            return pb.REPLICA_STATE_SYNCING, ""
        return pb.REPLICA_STATE_REPLICATING, ""


def _broken(id: str, site: str, problem: str) -> Fields:
    return {"storage_id": id, "backend_id": site, "state": pb.REPLICA_STATE_BROKEN, "error": problem}
