"""Keeps track of a site's mirrored images with few requests, like driverhost/rbd/monitor.go.

The role of an image is expensive to read, so it is read only when something suggests a change, and
in rotation. Nothing that changes an image may rely on it.
"""
import calendar
import dataclasses
import math
import time
from collections.abc import Collection
from typing import Any, NamedTuple

import rados
import rbd

import rbdcls
import rbdlag
import rbdparallel
import rbdroster
import siterecord
from rbdjournalsize import JournalSizes
from rbdnames import is_volume
from rbdpool import MAY_ANSWER_LATER, UNANSWERED, WHOLE, is_primary

# Seconds between reads. A small pool is read more often, which costs little.
LIST_EVERY = 10
LIST_TIME_PER_IMAGE = 0.03
BUSY_JOURNAL_EVERY = 10
IDLE_JOURNAL_EVERY = 30
JOURNAL_TIME_PER_IMAGE = 0.1
UNSEALED_EVERY = 30
UNREADABLE_EVERY = 30  # each try holds up a measurement until its request times out

COMMIT_MARGIN = 5  # seconds that a client may need to save its position in the journal

# Every primary image passes through these states every 30 seconds.
IN_TRANSITION = {rbd.MIRROR_IMAGE_STATUS_STATE_STARTING_REPLAY, rbd.MIRROR_IMAGE_STATUS_STATE_STOPPING_REPLAY}


class Report(NamedTuple):
    """What the mirror daemon of another site says about its replica."""
    updated: float  # seconds since 1970
    mirror_uuid: str
    up: bool
    state: int
    description: str


@dataclasses.dataclass
class Mirrored:
    """What is known about an image in its present role."""
    id: str
    global_id: str  # changes when mirroring is enabled again
    is_primary: bool
    uses_snapshots: bool
    is_sealed: bool = False  # a forced failover would promote its replica
    first_seen: float = dataclasses.field(default_factory=time.monotonic)
    role_read: float = -math.inf
    journal_read: float = -math.inf
    states_at_role: tuple[int | None, ...] = ()  # of the mirror daemons, when the role was read

    # By the mirror UUID of the other site:
    reports: dict[str, Report] = dataclasses.field(default_factory=dict)
    histories: dict[str, rbdlag.JournalHistory] = dataclasses.field(default_factory=dict)
    recovery_points: dict[str, float] = dataclasses.field(default_factory=dict)


class Monitor:
    """The mirrored images of one site. One thread at a time may update it."""

    def __init__(self) -> None:
        self.images: dict[str, Mirrored] = {}
        self.unmirrored: set[str] = set()  # images in the roster that two lists in a row have omitted
        self.unreadable: dict[str, float] = {}  # when the role of an image last timed out
        self.has_snapshot_mirroring = False
        self.journal_sizes = JournalSizes()
        self._statuses: dict[str, Any] = {}
        self._roster: set[str] = set()
        self._listed = -math.inf

    def update(self, pool: Any, doubtful: Collection[str] = ()) -> rbdroster.Sight:
        """Read what is due, and the roles of the doubtful images, in the order of rbdroster.look."""
        roster = rbdroster.read(pool)
        due = set(doubtful) | (roster ^ self._roster)
        if due or time.monotonic() - self._listed >= min(len(self.images) * LIST_TIME_PER_IMAGE, LIST_EVERY):
            self._list(pool.io, roster, due)

        commit_delay = float(pool.cluster.conf_get("rbd_journal_commit_age")) + COMMIT_MARGIN
        rbdparallel.each(filter(self._journal_is_due, self.images.values()), lambda image: _read_journal(pool.io, image, commit_delay))
        self.journal_sizes.update(pool, [image.id for image in self.images.values() if image.is_primary and not image.uses_snapshots])

        roles = {name: {"primary": image.is_primary} for name, image in self.images.items()}
        record, _ = siterecord.read(pool.io)
        return rbdroster.Sight(roster, roles, record)

    def _list(self, io: Any, roster: set[str], due: set[str]) -> None:
        statuses = {status["name"]: status for status in rbd.RBD().mirror_image_status_list(io) if is_volume(status["name"])}
        images = {name: image for name, image in self.images.items() if name in statuses}

        # Read the roles that may have changed, and the one that was read longest ago.
        self.unreadable = {name: at for name, at in self.unreadable.items() if name in statuses}
        retried = {name for name, at in self.unreadable.items() if time.monotonic() - at >= UNREADABLE_EVERY}
        oldest = min(images.keys() - self.unreadable.keys(), key=lambda name: images[name].role_read, default=None)
        names = [name for name, status in statuses.items() if name in due or name == oldest or self._may_have_changed(status)]
        names = [name for name in names if name not in self.unreadable] + sorted(retried)
        for name, image in zip(names, rbdparallel.each(names, lambda name: self._read_role(io, statuses[name]))):
            if image:
                images[name] = image
            else:
                images.pop(name, None)

        for name, image in images.items():
            _note_reports(image, statuses[name])
        unlisted = (roster & self._roster) - statuses.keys() - self._statuses.keys()
        self.unmirrored = unlisted & set(rbd.RBD().list(io)) if unlisted else set()
        self.has_snapshot_mirroring = any(image.uses_snapshots for image in images.values())
        self.images = images
        self._statuses = statuses
        self._roster = roster
        self._listed = time.monotonic()

    def _may_have_changed(self, status: dict[str, Any]) -> bool:
        image = self.images.get(status["name"])
        if not image or (image.id, image.global_id) != (status["id"], status["info"]["global_id"]):
            return True
        states = _daemon_states(status)
        if states != image.states_at_role and IN_TRANSITION.isdisjoint(states):
            return True
        return image.is_primary and not image.is_sealed and time.monotonic() - image.role_read >= UNSEALED_EVERY

    def _read_role(self, io: Any, status: dict[str, Any]) -> Mirrored | None:
        """Return None for an image that is gone or unreadable, so that it does not hide the others."""
        try:
            with rbd.Image(io, image_id=status["id"], read_only=True) as handle:
                uses_snapshots = handle.mirror_image_get_mode() == rbd.RBD_MIRROR_IMAGE_MODE_SNAPSHOT
                image = Mirrored(status["id"], status["info"]["global_id"], is_primary(handle), uses_snapshots)
                is_sealed = WHOLE in dict(handle.metadata_list())
        except MAY_ANSWER_LATER:  # if the whole site is silent, the update fails when it reads the record
            self.unreadable[status["name"]] = time.monotonic()
            return self.images.get(status["name"])
        except UNANSWERED:
            raise
        except rbd.Error:
            self.unreadable.pop(status["name"], None)
            return None
        self.unreadable.pop(status["name"], None)
        known = self.images.get(status["name"])
        if known and (known.id, known.global_id, known.is_primary) == (image.id, image.global_id, image.is_primary):
            image = known
        image.is_sealed = is_sealed
        image.states_at_role = _daemon_states(status)
        image.role_read = time.monotonic()
        return image

    def _journal_is_due(self, image: Mirrored) -> bool:
        if not image.is_primary or image.uses_snapshots or not image.reports:
            return False
        every: float = BUSY_JOURNAL_EVERY
        if image.histories and all(history.is_idle for history in image.histories.values()):
            every = max(every, min(len(self.images) * JOURNAL_TIME_PER_IMAGE, IDLE_JOURNAL_EVERY))
        return time.monotonic() - image.journal_read >= every


def _daemon_states(status: dict[str, Any]) -> tuple[int | None, ...]:
    """Return a value that changes when a mirror daemon reacts to a change of an image's role."""
    return (status.get("state"), *(remote["state"] for remote in status["remote_statuses"]))


def _note_reports(image: Mirrored, status: dict[str, Any]) -> None:
    image.reports = {}
    for remote in status["remote_statuses"]:
        updated = calendar.timegm(remote["last_update"].utctimetuple())
        report = Report(updated, remote["mirror_uuid"], remote["up"], remote["state"], remote["description"])
        image.reports[report.mirror_uuid] = report
        if image.uses_snapshots and report.state == rbd.MIRROR_IMAGE_STATUS_STATE_REPLAYING:
            image.recovery_points[report.mirror_uuid] = rbdlag.last_snapshot(report.description)


def _read_journal(io: Any, image: Mirrored, commit_delay: float) -> None:
    """A write may be missing from the commit position of its journal for the commit delay."""
    image.journal_read = time.monotonic()
    committed_until = time.time() - commit_delay
    try:
        journal = rbdcls.journal(io, image.id)
    except rados.ConnectionShutdown:
        raise
    except rados.Error:
        return  # the last recovery point remains true, and the lag grows

    # A replica in its first copy or a resync is not among the peers, and has no recovery point.
    image.histories = {peer: image.histories.get(peer, rbdlag.JournalHistory()) for peer in journal.peers}
    for peer, history in image.histories.items():
        # A client that crashes does not save its last position. Only a running daemon still sends those writes.
        if peer in image.reports and image.reports[peer].up:
            history.add(committed_until, journal.image, journal.peers[peer])
    image.recovery_points = {peer: history.recovery_point for peer, history in image.histories.items()}
