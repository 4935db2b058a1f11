"""Checks the images of one backend and measures their replicas, for `lockstep assess`.

It reads a request from standard input, and prints the result: cmd/internal/cinder/assess/ceph.go declares both.
Cinder owns the storage, so this program sends only reads. It takes no lock, and neither watches nor notifies.
"""
from __future__ import annotations

import calendar
import dataclasses
import json
import sys
import time
from collections.abc import Callable, Iterator
from concurrent import futures
from typing import Any, TypeVar

try:
    import rados
    import rbd
except ImportError as missing:
    sys.exit(f"{sys.executable} lacks the module {missing.name}: pass --python with the Python that runs cinder-volume")

import rbdcls
import rbdflaws
import rbdlag

THREADS = 16
BATCH = 1000  # images that wait for a thread

# In seconds:
TIMEOUT = 20  # of each request
COMMIT_MARGIN = 5  # that a client may need to save its position in the journal
WATCH_FOR = 75  # rbd-mirror may save its position in a journal only every 30 s; ceph.go announces this wait
WATCH_EVERY = 3
REPORT_EXPIRES = 300  # rbd-mirror reports every 30 s

ERRORS = (rados.Error, rbd.Error)
# These errors are about a whole site, and say nothing about one image.
SITE_ERRORS = (rados.TimedOut, rbd.Timeout, rados.ConnectionShutdown, rbd.ConnectionShutdown, rados.PermissionError, rbd.PermissionError)

Item = TypeVar("Item")
Result = TypeVar("Result")


class MissingPool(Exception):
    """A site has accepted the login, but lacks the pool."""


class Site:
    """A connection to the pool of one site. It ends with the process."""

    def __init__(self, settings: dict[str, str], pool: str) -> None:
        self.id = settings["id"]
        options = dict.fromkeys(("client_mount_timeout", "rados_mon_op_timeout", "rados_osd_op_timeout"), str(TIMEOUT))
        options.update(admin_socket="", log_file="", log_to_stderr="false", err_to_stderr="false")
        if settings["keyring"]:
            options["keyring"] = settings["keyring"]
        self.cluster = rados.Rados(rados_id=settings["user"], clustername=settings["cluster"], conffile=settings["conf"], conf=options)
        self.cluster.connect()
        try:
            self.io = self.cluster.open_ioctx(pool)
        except rados.ObjectNotFound:
            raise MissingPool(f'site {self.id} has no pool "{pool}": check rbd_pool in cinder.conf') from None
        self.mirror_mode = rbd.RBD().mirror_mode_get(self.io)

    def open(self, name: str) -> Any:
        return rbd.Image(self.io, name, read_only=True)


@dataclasses.dataclass
class Original:
    """The image of a volume at the active site."""
    volume: dict[str, Any]
    flaw: str = ""
    error: str = ""  # why the image could not be read
    image_id: str = ""
    global_id: str = ""  # empty unless the image is mirrored from here
    uses_snapshots: bool = False
    missing_snapshots: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Replica:
    """What is known about a replica. It is unknown until it has a lag or is broken."""
    original: Original
    lag: float | None = None
    broken: bool = False
    detail: str = ""
    history: rbdlag.JournalHistory = dataclasses.field(default_factory=rbdlag.JournalHistory)
    positions: set[rbdcls.Position] = dataclasses.field(default_factory=set)  # at which it was seen in the journal

    def is_pending(self) -> bool:
        return self.lag is None and not self.detail


def each(items: list[Item], work: Callable[[Item], Result]) -> list[Result]:
    results: list[Result] = []
    with futures.ThreadPoolExecutor(THREADS) as executor:
        for start in range(0, len(items), BATCH):
            results += executor.map(work, items[start:start + BATCH])
    return results


def read_original(site: Site, volume: dict[str, Any], has_target: bool) -> Original:
    found = Original(volume)
    try:
        with site.open(volume["image"]) as image:
            found.flaw = rbdflaws.mirroring_flaw(image, volume["replicated"], has_target)
            if not found.flaw:
                found.flaw = rbdflaws.size_flaw(image, volume["size_gib"])
            if not found.flaw and volume["replicated"] and rbdflaws.silent_owners(site, image):
                found.flaw = rbdflaws.SILENT
            found.missing_snapshots = sorted(set(volume.get("snapshots", [])) - {snapshot["name"] for snapshot in image.list_snaps()})
            info = image.mirror_image_get_info()
            if info["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED and info["primary"]:
                found.image_id = image.id()
                found.global_id = info["global_id"]
                found.uses_snapshots = image.mirror_image_get_mode() == rbd.RBD_MIRROR_IMAGE_MODE_SNAPSHOT
    except rbd.ImageNotFound:
        found.flaw = rbdflaws.ABSENT
    except SITE_ERRORS:
        raise
    except ERRORS as error:
        found.error = f"the image cannot be read: {error}"
    return found


def read_replica(target: Site, original: Original) -> Replica:
    """Return a pending replica if only its journal can tell the lag."""
    if original.error:
        return Replica(original, detail=original.error)
    if not original.global_id:
        return Replica(original, broken=True, detail=f"the image at the active site {original.flaw or rbdflaws.UNMIRRORED}")
    try:
        with target.open(original.volume["image"]) as image:
            info = image.mirror_image_get_info()
            if info["global_id"] != original.global_id:
                return Replica(original, broken=True, detail="the image there is not a replica of this volume")
            if info["primary"]:
                return Replica(original, broken=True, detail=f"the image {rbdflaws.SPLIT}")
            return judge_status(original, image.mirror_image_get_status())
    except rbd.ImageNotFound:
        return Replica(original, broken=True, detail="the replica does not exist")
    except SITE_ERRORS:
        raise
    except ERRORS as error:
        return Replica(original, detail=f"the replica cannot be read: {error}")


def judge_status(original: Original, status: dict[str, Any]) -> Replica:
    """Interpret the last report of the target's mirror daemon. The bindings omit its fields if there is none."""
    if not status.get("up"):
        return Replica(original, broken=True, detail="no running rbd-mirror daemon reports on the replica")
    if status["state"] in (rbd.MIRROR_IMAGE_STATUS_STATE_SYNCING, rbd.MIRROR_IMAGE_STATUS_STATE_STARTING_REPLAY):
        return Replica(original, detail="rbd-mirror is starting, or is still copying the image")
    if status["state"] != rbd.MIRROR_IMAGE_STATUS_STATE_REPLAYING:
        return Replica(original, broken=True, detail=f'rbd-mirror has stopped replaying, and reports "{status["description"]}"')
    age = time.time() - calendar.timegm(status["last_update"].utctimetuple())
    if abs(age) > REPORT_EXPIRES:
        return Replica(original, detail=f"the last report of rbd-mirror is {age:.0f} s old: check the daemon and the clocks")
    if not original.uses_snapshots:
        return Replica(original)
    taken = rbdlag.last_snapshot(status["description"])
    if not taken:
        return Replica(original, detail="rbd-mirror has not reported a complete mirror snapshot")
    return Replica(original, lag=max(0, time.time() - taken))


def sample_journal(active: Site, peer: str, replica: Replica) -> None:
    committed_until = time.time() - float(active.cluster.conf_get("rbd_journal_commit_age")) - COMMIT_MARGIN
    try:
        journal = rbdcls.journal(active.io, replica.original.image_id)
    except SITE_ERRORS:
        raise
    except ERRORS as error:
        replica.detail = f"the journal cannot be read: {error}"
        return
    if peer not in journal.peers:
        replica.detail = "the replica does not read the journal: it is being copied, or was disconnected"
        return
    replica.positions.add(journal.peers[peer])
    replica.history.add(committed_until, journal.image, journal.peers[peer])
    if replica.history.recovery_point:
        replica.lag = time.time() - replica.history.recovery_point


def watch_journals(active: Site, peer: str, pending: list[Replica]) -> None:
    """A journal has no times, so wait until each replica has reached the position that its volume has now."""
    def sample(replicas: list[Replica]) -> list[Replica]:
        each(replicas, lambda replica: sample_journal(active, peer, replica))
        return [replica for replica in replicas if replica.is_pending()]

    pending = sample(pending)
    deadline = time.monotonic() + WATCH_FOR
    while pending and time.monotonic() < deadline:
        time.sleep(WATCH_EVERY)
        pending = sample(pending)
    for replica in pending:
        if len(replica.positions) == 1:
            replica.broken = True
            replica.detail = f"the mirror has stalled: writes are waiting, and none was replayed in {WATCH_FOR} s"
        else:
            replica.detail = f"the replica is advancing, but is more than {WATCH_FOR} s behind"


def measure(active: Site, target: Site, originals: list[Original]) -> list[dict[str, Any]]:
    replicas = each([one for one in originals if one.volume["replicated"]], lambda original: read_replica(target, original))
    pending = [replica for replica in replicas if replica.is_pending()]
    if pending:
        watch_journals(active, rbd.RBD().mirror_uuid_get(target.io), pending)
    return [{"id": one.original.volume["id"], "lag_seconds": one.lag, "broken": one.broken, "detail": one.detail,
             "from_journal": not one.original.uses_snapshots} for one in replicas]


def flaws(originals: list[Original]) -> Iterator[str]:
    for original in originals:
        name = original.volume["image"]
        if original.flaw:
            yield f"{name} {original.flaw}"
        for snapshot in original.missing_snapshots:
            yield f"{name}@{snapshot} {rbdflaws.NO_SNAPSHOT}"


def describe(settings: dict[str, str], error: Exception) -> str:
    return (f"client.{settings['user']} cannot read site {settings['id']}: {error}: "
            f"check {settings['conf'] or 'ceph.conf'}, --ceph-user and --ceph-keyring")


def assess(request: dict[str, Any]) -> dict[str, Any]:
    targets = request.get("targets", [])
    try:
        active = Site(request["active"], request["pool"])
        originals = each(request.get("volumes", []), lambda volume: read_original(active, volume, bool(targets)))
    except MissingPool as error:
        sys.exit(str(error))
    except ERRORS as error:
        sys.exit(describe(request["active"], error))

    found = list(flaws(originals))
    if targets and active.mirror_mode != rbd.RBD_MIRROR_MODE_IMAGE:
        found.append(f'pool {request["pool"]} lacks the mirror mode "image": run rbd mirror pool enable {request["pool"]} image')

    measured: dict[str, Any] = {}
    for settings in targets:
        try:
            measured[settings["id"]] = {"replicas": measure(active, Site(settings, request["pool"]), originals)}
        except MissingPool as error:
            measured[settings["id"]] = {"error": str(error)}
        except ERRORS as error:
            measured[settings["id"]] = {"error": describe(settings, error)}
    return {"flaws": found, "unreadable": sum(bool(one.error) for one in originals), "targets": measured}


if __name__ == "__main__":
    json.dump(assess(json.load(sys.stdin)), sys.stdout)
