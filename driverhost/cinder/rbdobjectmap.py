"""Reads and updates the object maps of RBD images, like driverhost/rbd/internal/cls/objectmap.go."""
import dataclasses
import re
import struct
from typing import Any

import rados
import rbd

import rbdcls
from lockstep_driver import allowed, report_progress

# The states of an object.
ABSENT = 0  # librbd does not read the object, even if it exists
CHANGED = 1  # it may exist, and may have changed since the previous snapshot
PENDING = 2  # it is being removed
CLEAN = 3  # it exists, and has not changed since the previous snapshot

_INVALID = rbd.RBD_FLAG_OBJECT_MAP_INVALID | rbd.RBD_FLAG_FAST_DIFF_INVALID
_SHIFTS = (6, 4, 2, 0)  # of the four states in a byte


@dataclasses.dataclass
class ObjectMap:
    """The state of each data object of an image or a snapshot."""
    count: int
    states: dict[int, int]  # by object number, except the absent ones

    def state(self, number: int) -> int:
        return self.states.get(number, ABSENT)

    def existing(self) -> set[int]:
        return set(self.states)

    def marked(self) -> set[int]:
        return {number for number, state in self.states.items() if state != CLEAN}


def _name(image: Any, snapshot_id: int) -> str:
    name = f"rbd_object_map.{image.id()}"
    return name if snapshot_id == rbdcls.HEAD else f"{name}.{snapshot_id:016x}"


def load(io: Any, image: Any, snapshot_id: int) -> ObjectMap | None:
    """Return the map of a snapshot or of HEAD, or None if it is missing, corrupt or flagged as invalid."""
    if not image.features() & rbd.RBD_FEATURE_OBJECT_MAP:
        return None
    name = _name(image, snapshot_id)
    try:
        _, flags = io.execute(rbdcls.header(image.id()), "rbd", "get_flags", struct.pack("<Q", snapshot_id))
        if rbdcls.Decoder(flags).uint(64) & _INVALID:
            return None
        size, _ = io.stat(name)
        _, answer = io.execute(name, "rbd", "object_map_load", b"", size)
    except (rados.ObjectNotFound, rados.InvalidArgumentError):
        return None
    report_progress()
    return _decode(answer)


def _decode(answer: bytes) -> ObjectMap:
    header = rbdcls.Decoder(answer).string()
    count = rbdcls.Decoder(header).structure().uint(64)
    size = -(-count // len(_SHIFTS))
    packed = answer[4 + len(header):][:size]
    if len(packed) < size:
        raise rados.Error("the object map is truncated")

    states = {}
    for used in re.finditer(rb"[^\0]", packed):  # skips the holes of a thin volume without a loop in Python
        byte = packed[used.start()]
        for number, shift in enumerate(_SHIFTS, used.start() * len(_SHIFTS)):
            state = byte >> shift & CLEAN
            if state != ABSENT and number < count:
                states[number] = state
    return ObjectMap(count, states)


def update(io: Any, image: Any, states: dict[int, int]) -> None:
    """Set the states of objects in the image's map. The caller holds the exclusive lock."""
    ranges: list[tuple[int, int, int]] = []  # first object, end and state
    for number, state in sorted(states.items()):
        first = number
        if ranges and ranges[-1][1:] == (number, state):
            first, _, _ = ranges.pop()
        ranges.append((first, number + 1, state))

    # An update rewrites a whole block of the map, and would not see others in the same transaction.
    any_current_state = 0
    for first, end, state in ranges:
        allowed()
        with rados.WriteOpCtx() as operation:
            operation.execute("rbd", "object_map_update", struct.pack("<QQBB", first, end, state, any_current_state))
            io.operate_write_op(operation, _name(image, rbdcls.HEAD))
        report_progress()


def invalidate(io: Any, image: Any) -> None:
    """Make librbd ignore the image's map. It still believes a map if only its record of changes is flagged as invalid."""
    if image.features() & rbd.RBD_FEATURE_OBJECT_MAP:
        allowed()
        rbdcls.write(io, image.id(), [("set_flags", struct.pack("<QQQ", _INVALID, _INVALID, rbdcls.HEAD))], {})
