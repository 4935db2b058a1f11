"""Gives a replica with snapshot mirroring its newest complete state, like driverhost/rbd/rollback.go.

rbd-mirror takes a mirror snapshot at the replica first, and then copies the new data into the image.
So the newest complete state is in the incomplete snapshot. Ceph's own forced promotion takes the last
complete snapshot instead, and loses a whole copy. Either driver can finish a rollback of the other.
"""
import dataclasses
import itertools
from collections.abc import Callable
from typing import Any

import rados
import rbd

import rbdcls
import rbdobjectmap
import rbdparallel
from imagecalls import GIB
from lockstep_driver import allowed, report_progress
from rbdcls import HEAD, Snapshot
from rbdobjectmap import ObjectMap

# Extended attributes of an image's header. Unlike image metadata, they are not replicated.
UNFINISHED = "lockstep.rollback"  # the snapshot to which an unfinished rollback leads
OLDER = "lockstep.rolled_back"  # the last failover that had to use Plan.older

BATCH = 256  # objects that are rolled back between two updates of the object map


class Incomplete(LookupError):
    """A replica has no complete state of its volume."""


@dataclasses.dataclass
class Plan:
    to: int = HEAD  # the snapshot with the newest complete state
    last_complete: Snapshot | None = None  # the newest mirror snapshot whose copy has ended
    older: bool = False  # the data of that copy may be overwritten, so the rollback leads to an earlier state
    interrupted: Snapshot | None = None  # the mirror snapshot whose copy is under way
    partial: list[str] = dataclasses.field(default_factory=list)  # user snapshots that lack data

    def is_needed(self) -> bool:
        return bool(self.interrupted or self.partial)


def uses_snapshots(image: Any) -> bool:
    """Report whether an image has snapshot mirroring."""
    is_mirrored = image.mirror_image_get_info()["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED
    return is_mirrored and image.mirror_image_get_mode() == rbd.RBD_MIRROR_IMAGE_MODE_SNAPSHOT


def read_plan(io: Any, image: Any) -> Plan:
    return make_plan(rbdcls.snapshots(io, image.id()))


def make_plan(snapshots: list[Snapshot]) -> Plan:
    """Find the newest complete state. It follows from the destinations that the daemon has recorded, not from Ceph's version."""
    plan = Plan()
    for snapshot in snapshots:
        if snapshot.namespace == rbdcls.NAMESPACE_USER:
            plan.partial.append(snapshot.name)
        elif snapshot.namespace != rbdcls.NAMESPACE_MIRROR or snapshot.is_orphan():
            continue
        elif snapshot.non_primary and not snapshot.complete:
            plan.interrupted = snapshot
        else:
            plan = Plan(last_complete=snapshot)

    if not plan.interrupted:
        return plan
    if not plan.last_complete:
        raise Incomplete("its first copy is incomplete")
    if _holds_own_data(plan.last_complete):
        plan.to = plan.last_complete.id
    elif _writes_only_to_head(plan.interrupted, plan.last_complete):
        plan.to = plan.interrupted.id
    else:
        plan.to = plan.last_complete.id
        plan.older = True
    return plan


def _holds_own_data(snapshot: Snapshot) -> bool:
    """That is so for a demotion at this site, and would be so for every snapshot if rbd-mirror copied into the snapshot."""
    return not snapshot.non_primary or snapshot.destinations.get(snapshot.source_id) != HEAD


def _writes_only_to_head(copy: Snapshot, last_complete: Snapshot) -> bool:
    """A copy that carries a user snapshot does not: data written into a snapshot also show in all later ones."""
    if any(last_complete.id < destination < HEAD for destination in copy.destinations.values()):
        return False
    return copy.destinations.get(copy.source_id) == HEAD


@dataclasses.dataclass
class Changes:
    """What the object maps say about a rollback. driverhost/rbd/internal/replica/changes.go gives the reasons."""
    objects: set[int]  # those that may differ from the snapshot that the rollback leads to
    target_has_data: bool


def find_changes(plan: Plan, snapshots: list[Snapshot], load: Callable[[int], ObjectMap | None]) -> Changes | None:
    """Return None if any object map cannot be trusted."""
    newer = [snapshot for snapshot in snapshots if snapshot.id > plan.to and not snapshot.is_drivers_orphan()]
    if any(snapshot.is_orphan() for snapshot in newer):  # Ceph's own promotion may have replaced the image's map
        return None
    carried_ids = []
    if plan.older and plan.last_complete:
        carried_ids = [id for id in plan.last_complete.destinations.values() if id != HEAD]

    maps = []
    for id in [plan.to, HEAD, *(snapshot.id for snapshot in newer), *carried_ids]:
        loaded = load(id)
        if loaded is None:
            return None
        maps.append(loaded)
    target, head, *others = maps
    later, carried = others[:len(newer)], others[len(newer):]
    if any(one.count < target.count for one in later):  # the daemon does not mark what it removes after a snapshot's end
        return None

    objects = target.existing() ^ head.existing()
    for one in head, *others:
        objects |= one.marked()
    return Changes(objects, target_has_data=any(one.states for one in (target, *carried)))


def _read_changes(io: Any, image: Any, plan: Plan) -> Changes | None:
    return find_changes(plan, rbdcls.snapshots(io, image.id()), lambda id: rbdobjectmap.load(io, image, id))


def roll_back(pool: Any, replica: Any, failover: str) -> None:
    """Undo an interrupted copy. After a crash at any step, the next call makes the same plan, and repeats the steps."""
    plan = read_plan(pool.io, replica)
    _check(pool.io, replica, plan)
    if not plan.is_needed():
        return

    with pool.cluster.open_ioctx2(replica.data_pool_id()) as data:
        # Detach the replica from its source, let librbd change it, and record the plan.
        orphan = data.create_self_managed_snap()
        attributes = {UNFINISHED: str(plan.to)}
        if plan.older:
            attributes[OLDER] = failover
        allowed()
        rbdcls.write(pool.io, replica.id(), [rbdcls.add_orphan(orphan), rbdcls.allow_writes()], attributes)

        with rbd.Image(pool.io, replica.get_name()) as image:
            image.lock_acquire(rbd.RBD_LOCK_MODE_EXCLUSIVE)  # keeps a restarted mirror daemon out
            last_calls = []
            if plan.interrupted:
                _restore_objects(pool.io, data, image, plan)
                last_calls.append(rbdcls.end_copy(plan.interrupted.id))

            # The agent reports a missing snapshot as not replicated. A partial one would look available.
            for name in plan.partial:
                if image.is_protected_snap(name):
                    image.unprotect_snap(name)
                image.remove_snap(name)
            allowed()
            rbdcls.write(pool.io, image.id(), last_calls, {UNFINISHED: ""})


def _check(io: Any, replica: Any, plan: Plan) -> None:
    """Raise an error if a plan would not lead to a state of the volume."""
    if rbdcls.attribute(io, replica.id(), UNFINISHED) not in ("", str(plan.to)):
        raise Incomplete("its copy is incomplete: rbd-mirror has changed it during a rollback: recover the volume from the former primary")
    if plan.older and _is_empty(io, replica, plan):
        raise Incomplete("its copy is incomplete: an interrupted copy of a snapshot has overwritten the only complete state")


def _is_empty(io: Any, replica: Any, plan: Plan) -> bool:
    changes = _read_changes(io, replica, plan)
    if changes:
        return not changes.target_has_data

    used: list[int] = []
    with rbd.Image(io, replica.get_name(), read_only=True) as image:
        image.set_snap_by_id(plan.to)
        for span in range(0, image.size(), GIB):
            image.diff_iterate(span, min(GIB, image.size() - span), None, lambda at, *_: used.append(at))
            if used:
                return False
            report_progress()
    return True


def _restore_objects(io: Any, data: Any, image: Any, plan: Plan) -> None:
    """Roll back each object that may have changed. librbd can roll an image back only to a user snapshot."""
    ids = [snapshot.id for snapshot in rbdcls.snapshots(io, image.id())]
    if plan.to not in ids:
        raise LookupError("rbd-mirror has removed the snapshot with the last complete copy")
    data.set_self_managed_snap_write(ids)  # or the rollback would change the snapshots too
    prefix = image.block_name_prefix()

    def restore(number: int) -> None:
        allowed()
        data.rollback_self_managed_snap(f"{prefix}.{number:016x}", plan.to)

    def state_of(number: int) -> int:
        try:
            data.stat(f"{prefix}.{number:016x}")
        except rados.ObjectNotFound:
            return rbdobjectmap.ABSENT
        return rbdobjectmap.CHANGED

    head = rbdobjectmap.load(io, image, HEAD)
    if head is None:
        rbdobjectmap.invalidate(io, image)
    count = image.stat()["num_objs"]
    changes = _read_changes(io, image, plan)
    objects = iter(sorted(number for number in changes.objects if number < count) if changes else range(count))

    # The map follows the objects, so a crash loses no mark of an object that still has to be rolled back.
    while batch := list(itertools.islice(objects, BATCH)):
        rbdparallel.each(batch, restore)
        if head is None:
            continue
        unmarked = [number for number in batch if head.state(number) != rbdobjectmap.CHANGED]
        states = zip(unmarked, rbdparallel.each(unmarked, state_of))
        rbdobjectmap.update(io, image, {number: state for number, state in states if state != head.state(number)})
