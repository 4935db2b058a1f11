"""The drills of rbddriver.py, by the steps of driverhost/rbd/drill.go. Both keep the same ledger."""
import contextlib
import json
import random
import secrets
import time
from collections.abc import Callable, Iterable
from typing import Any, TypeVar

import rados
import rbd

import rbdparallel
import rbdrollback
import rbdroster
import rbdsnapshot
from imagecalls import GIB
from lockstep_driver import Failed, allowed, copy_name, fits, pause, pb, report_progress
from rbdcls import FEATURE_NON_PRIMARY
from rbdflaws import SILENT, SPLIT, owners, silent_owners
from rbdnames import DRILL, image_of
from rbdpool import is_primary, prove, send, whole

KEY = LEDGER = "lockstep.drill"  # the key in an image's metadata for its last snapshot, and the object that lists what drills have left
OBJECT, PIECE, SAMPLES, SECTOR = 4 << 20, 64 << 10, 8, 512
FORGET = 45  # seconds for which Ceph may believe that a killed driver still uses an image

T = TypeVar("T")
Copy = dict[str, Any]  # the fields of DrillCopy


def begin(source: Any, target: Any, request: Any) -> list[Copy]:
    fits(request, len(request.volumes) * OBJECT / GIB, *_space(target))
    entries = {copy_name(request, volume): image_of(volume) for volume in request.volumes}
    ours = _enter(source, entries)
    _enter(target, entries)
    snapshot = DRILL + secrets.token_hex(16)
    marks = _each(request.volumes, lambda volume: _mark(source, image_of(volume), snapshot, ours))
    until = time.monotonic() + request.within / 1e9

    def wait(number: int) -> Copy:
        problem, marked = marks[number]
        found: Copy = {}
        late = _await(lambda: _received(target, request.volumes[number], snapshot, found), 0 if problem else until)
        return {**found, "problem": problem or late, "age": -1 if problem or late else time.monotonic_ns() - marked}

    def test(number: int) -> None:
        volume, found = request.volumes[number], copies[number]
        try:
            found["problem"] = found["problem"] or _examine(source, target, image_of(volume), snapshot, copy_name(request, volume), found)
            if not found["problem"]:
                found["problem"] = _examine_promotion(source, target, image_of(volume), request.within / 1e9, found)
        except rbd.Error as error:
            found["problem"] = str(error)
    copies = _each(range(len(marks)), wait)
    _each(range(len(marks)), test)
    return copies


def end(active: Any, other: Any | None, request: Any) -> None:
    """Keep the ledgers until both sites are clean. The other site is None if it is lost."""
    left, pools = _ledger(active), [pool for pool in (other, active) if pool]
    if not left:
        return
    left |= _ledger(pools[0])
    images = sorted(set(left.values()) - {""})
    for pool in pools:
        _each([name for name in rbd.RBD().list(pool.io) if left.get(name)], lambda name: remove_copy(pool, name))
    for pool in pools:
        ours, replicas = _enter(pool, {}), {name for name, image in pool.images().items() if not image["primary"]}
        _each([name for name in images if name not in replicas], lambda name: _unmark(pool, name, ours))
    if not other:
        raise Failed("the other site may still have copies or snapshots, and does not answer")
    stranded = _stranded(pools)
    until = time.monotonic() + request.within / 1e9
    done = {name: image for name, image in left.items() if image and (image not in stranded or request.id in name)}
    for pool in pools:
        for problem in filter(None, _each(set(done.values()), lambda name: _await(lambda: _unclean(pool, name, stranded), until))):
            raise Failed(problem)
        with rados.WriteOpCtx() as op:
            pool.io.remove_omap_keys(op, tuple(name for name, image in _ledger(pool).items() if not image or name in done))
            pool.io.operate_write_op(op, LEDGER)


def _stranded(pools: list[Any]) -> set[str]:
    """Return the mirrored images that no site may change. They keep their snapshots until a failback, and hold up no later drill."""
    everywhere = [one for pool in pools for one in pool.images().items()]
    return {name for name, _ in everywhere} - {name for name, image in everywhere if image["primary"]}


def _each(items: Iterable[Any], work: Callable[[Any], T]) -> list[T]:
    def one(item: Any) -> T:
        allowed()
        return work(item)
    return rbdparallel.each(items, one)


def _await(check: Callable[[], str], until: float) -> str:
    """Return the last problem that a check has found before a time, or nothing."""
    while (problem := check()) and time.monotonic() < until:
        pause(0.1)
    return problem


def _space(pool: Any) -> tuple[float, float]:
    """Return the free space and the capacity of a pool in GiB, within its quota."""
    _, answer, _ = pool.cluster.mon_command(json.dumps({"prefix": "df", "detail": "detail", "format": "json"}), b"")
    stats = next(one["stats"] for one in json.loads(answer)["pools"] if one["name"] == pool.io.name)
    total = stats["max_avail"] + stats["stored"]
    total = min(total, stats.get("quota_bytes") or total)
    return max(total - stats["stored"], 0) / GIB, total / GIB


def _ledger(pool: Any) -> dict[str, str]:
    return rbdroster.entries(pool, LEDGER)


def _enter(pool: Any, more: dict[str, str]) -> set[str]:
    """Add entries and this connection to the ledger, and return all its names."""
    entries = more | {f"client.{pool.cluster.get_instance_id()}": ""}
    with rados.WriteOpCtx() as op:
        pool.io.set_omap(op, tuple(entries), tuple(image.encode() for image in entries.values()))
        pool.io.operate_write_op(op, LEDGER)
    return set(_ledger(pool))


def _mark(source: Any, name: str, snapshot: str, ours: set[str]) -> tuple[str, int]:
    """Take the snapshot of a volume. Return a problem, and the time of the snapshot."""
    try:
        with rbd.Image(source.io, name) as image:
            if image.mirror_image_get_info()["state"] != rbd.RBD_MIRROR_IMAGE_ENABLED:
                return "it is no longer mirrored: run rbd mirror image enable", 0
            if silent_owners(source, image) - ours:
                return f"it {SILENT}", 0
            marked = time.monotonic_ns()
            rbdsnapshot.take(source, name, snapshot)
            image.metadata_set(KEY, snapshot)
            send(image)
            return "", marked
    except rbd.Error as error:
        return str(error), 0


def _received(target: Any, volume: Any, snapshot: str, found: Copy) -> str:
    """Return a problem unless a replica is complete, and has the snapshot with its data."""
    found["follows"] = False
    try:
        with rbd.Image(target.io, image_of(volume), read_only=True) as replica:
            whole(replica, volume.rewriting)
            found["follows"] = replica.mirror_image_get_info()["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED
            if is_primary(replica):
                return f"its replica {SPLIT}"
            return "" if dict(replica.metadata_list()).get(KEY) == snapshot else "its replica has not followed in time: see rbd mirror image status"
    except rbd.ImageNotFound:
        return "the target has no replica of it: see rbd mirror image status"
    except (LookupError, rbd.Error) as error:
        return str(error)


def _examine(source: Any, target: Any, name: str, snapshot: str, copy: str, found: Copy) -> str:
    """Clone the snapshot of a replica, compare pieces with the source, and write to the clone."""
    remove_copy(target, copy)  # of an earlier attempt
    with rbd.Image(target.io, name, read_only=True) as replica:
        features = replica.features() & ~(rbd.RBD_FEATURE_JOURNALING | rbd.RBD_FEATURE_OPERATIONS | FEATURE_NON_PRIMARY)
    rbd.RBD().clone(target.io, name, snapshot, target.io, copy, features=features)
    found["location"] = f"{target.io.name}/{copy}"
    with rbd.Image(source.io, name, snapshot=snapshot, read_only=True) as original, rbd.Image(target.io, copy) as image:
        offsets = _sample(original)
        differing = [at for at in offsets if image.read(at, PIECE) != (want := original.read(at, PIECE)) and not _raced(source, target, name, at, want)]
        found.update(compared=len(offsets) * PIECE, equal=not differing and image.size() == original.size())
        image.write(image.read(image.size() - SECTOR, SECTOR), image.size() - SECTOR)
        image.flush()
    found["writable"] = True
    return "" if found["equal"] else _damaged(min(differing, default=0))


def _damaged(offset: int) -> str:
    return f"its replica is damaged: it differs from the volume near byte {offset}: run rbd mirror image resync at the target"


def _examine_promotion(source: Any, target: Any, name: str, within: float, found: Copy) -> str:
    """Compare the bytes that a forced promotion would yield. With snapshot mirroring, those are not the bytes of the drill's snapshot."""
    with rbd.Image(target.io, name, read_only=True) as replica:
        if not rbdrollback.uses_snapshots(replica):
            return ""
    until = time.monotonic() + within
    while True:
        try:
            differing = _compare_promotion(source, target, name, found)
            break
        except (LookupError, rados.Error, rbd.Error) as error:  # the daemon may begin or end a copy meanwhile
            if time.monotonic() > until:
                return f"compare what a failover would promote: {error}"
            pause(0.1)
    found["equal"] = not differing
    return _damaged(min(differing)) if differing else ""


def _compare_promotion(source: Any, target: Any, name: str, found: Copy) -> list[int]:
    """Return sampled offsets at which the newest complete state of a replica differs from the mirror snapshot that it copies."""
    copying = LookupError("rbd-mirror is changing the replica: repeat the drill")
    with rbd.Image(source.io, name, read_only=True) as original, rbd.Image(target.io, name, read_only=True) as promoted:
        plan = rbdrollback.read_plan(target.io, promoted)
        if plan.older or not plan.last_complete:
            raise copying
        original.set_snap_by_id(plan.last_complete.source_id)
        if plan.interrupted:
            promoted.set_snap_by_id(plan.to)
        pieces = {at: original.read(at, PIECE) for at in _sample(original)}
        with rbd.Image(source.io, name, read_only=True) as volume:  # a piece that it no longer has may have raced with the snapshot
            differing = [at for at, want in pieces.items() if promoted.read(at, PIECE) != want and volume.read(at, PIECE) == want]
        after = rbdrollback.read_plan(target.io, promoted)
    if (after.to, after.last_complete) != (plan.to, plan.last_complete):
        raise copying
    found["compared"] += len(pieces) * PIECE
    return differing


def _raced(source: Any, target: Any, name: str, at: int, want: bytes) -> bool:
    """Say whether a write has raced with the snapshot in a piece: the volume no longer has it, or the replica has it by now."""
    with rbd.Image(source.io, name, read_only=True) as volume, rbd.Image(target.io, name, read_only=True) as replica:
        return volume.read(at, PIECE) != want or replica.read(at, PIECE) == want


def _sample(image: Any) -> list[int]:
    """Return the start of an image, and random offsets in objects that hold data."""
    size, spans = image.size(), range(0, image.size(), GIB)
    used: list[int] = []
    for span in {0, *random.sample(spans, min(SAMPLES, len(spans)))}:
        allowed()
        image.diff_iterate(span, min(GIB, size - span), None, lambda at, *_: used.append(at), whole_object=True)
    return [0] + [min(random.choice(used) + random.randrange(0, OBJECT, PIECE), size - PIECE) for _ in range(SAMPLES if used else 0)]


def remove_copy(pool: Any, name: str) -> None:
    """Remove a copy, with the snapshots that a test has taken of it."""
    def attempt() -> str:
        try:
            rbd.RBD().remove(pool.io, name)
        except rbd.ImageHasSnapshots:
            with rbd.Image(pool.io, name) as image:
                _drop(image, "")
            return f"the copy {name} has snapshots"
        except rbd.ImageBusy:
            return f"a client still uses the copy {name}: stop it"
        except rbd.ImageNotFound:
            pass
        return ""
    if problem := _await(attempt, time.monotonic() + FORGET):
        raise Failed(problem, pb.CODE_BUSY)
    report_progress()


def _snapshots(image: Any, prefix: str = DRILL) -> list[str]:
    return [snapshot["name"] for snapshot in image.list_snaps() if snapshot["name"].startswith(prefix)]


def _drop(image: Any, prefix: str = DRILL) -> None:
    for name in _snapshots(image, prefix):
        if image.is_protected_snap(name):
            image.unprotect_snap(name)
        image.remove_snap(name)


def _unmark(pool: Any, name: str, ours: set[str]) -> None:
    """Remove the snapshots of drills from an image, and the lock of a driver that was killed."""
    with contextlib.suppress(rbd.ImageNotFound), rbd.Image(pool.io, name) as image:
        if silent_owners(pool, image) - ours:
            if _snapshots(image):
                raise Failed(f"{name} {SILENT}")
            return
        _drop(image)
        send(image)
        if owners(image) & ours and not image.is_exclusive_lock_owner():
            image.metadata_set(KEY, "ended")  # the replica finishes an interrupted operation only at the next entry of the journal
            prove(image)


def _unclean(pool: Any, name: str, stranded: set[str]) -> str:
    with contextlib.suppress(rbd.ImageNotFound), rbd.Image(pool.io, name, read_only=True) as image:
        if _snapshots(image) and name in stranded:
            return f"{name} has missed a failover, and keeps a snapshot until a failback: abandon this drill, and a later one removes it"
        if _snapshots(image):
            return f"the replica of {name} keeps a snapshot until it follows: see rbd mirror image status, or lockstep reprotect after a failover"
    return ""
