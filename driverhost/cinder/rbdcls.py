"""Calls the object classes in Ceph's OSDs where librbd hides the answer, like driverhost/rbd/internal/cls."""
import dataclasses
import errno
import struct
from collections.abc import Iterator
from typing import Any, NamedTuple

import rados

HEAD = 2**64 - 2  # the snapshot id that stands for the image itself
NAMESPACE_USER = 0
NAMESPACE_MIRROR = 3
FEATURE_NON_PRIMARY = 1 << 10  # makes librbd open a replica with snapshot mirroring read-only

_STATE_NON_PRIMARY = 2  # the lowest state of a mirror snapshot at a replica
_MAX_ANSWER = 1 << 20  # bytes
_DRIVERS_ORPHAN = ".mirror.non_primary.lockstep."

Call = tuple[str, bytes]  # a method of the class "rbd", and its input


class Decoder:
    """Reads Ceph's encoding: little-endian integers, and strings and lists that begin with their length."""

    def __init__(self, data: bytes) -> None:
        self._data = data

    def _take(self, size: int) -> bytes:
        if size > len(self._data):
            raise rados.Error("the answer of the OSD is truncated")
        taken = self._data[:size]
        self._data = self._data[size:]
        return taken

    def uint(self, bits: int) -> int:
        return int.from_bytes(self._take(bits // 8), "little")

    def items(self) -> range:
        return range(self.uint(32))

    def string(self) -> bytes:
        return self._take(self.uint(32))

    def structure(self, known: int = 1) -> "Decoder":
        """Return a decoder for a versioned structure. Fields that a later Ceph appends are skipped."""
        version, oldest_compatible = self._take(2)
        if oldest_compatible > known:
            raise rados.Error(f"the answer of the OSD has encoding {version}, and the driver reads {known}: upgrade the driver")
        return Decoder(self.string())


def _string(data: bytes) -> bytes:
    return struct.pack("<I", len(data)) + data


def _structure(fields: bytes) -> bytes:
    return b"\1\1" + _string(fields)


def _read(io: Any, name: str, cls: str, method: str, data: bytes = b"") -> Decoder:
    _, output = io.execute(name, cls, method, data, _MAX_ANSWER)
    return Decoder(output)


class Position(NamedTuple):
    """An entry in the journal of an image. The default precedes all entries."""
    tag: int = 0  # grows each time that a client takes the image's lock
    entries: int = 0


class Journal(NamedTuple):
    """How far the readers of an image's journal have applied it."""
    image: Position
    peers: dict[str, Position]  # the connected replicas whose first copy is complete, by mirror UUID


def journal(io: Any, image_id: str) -> Journal:
    max_clients = 64
    answer = _read(io, f"journal.{image_id}", "journal", "client_list", _string(b"") + struct.pack("<Q", max_clients))
    image = Position()
    peers = {}
    for _ in answer.items():
        client = answer.structure()
        name = client.string().decode()
        is_replaying = _is_replaying_peer(client.string())
        position = _newest_position(client.structure())
        is_connected = client.uint(8) == 0
        if not name:
            image = position
        elif is_replaying and is_connected:
            peers[name] = position
    return Journal(image, peers)


def _is_replaying_peer(data: bytes) -> bool:
    type_mirror_peer = 1
    state_replaying = 1
    if not data:  # as the client of "rbd journal export"
        return False
    client = Decoder(data).structure(known=2)
    if client.uint(32) != type_mirror_peer:
        return False
    client.string()  # id of the replica
    return client.uint(32) == state_replaying


def _newest_position(positions: Decoder) -> Position:
    if not positions.items():
        return Position()
    newest = positions.structure()
    newest.uint(64)  # object number
    return Position(tag=newest.uint(64), entries=newest.uint(64) + 1)


@dataclasses.dataclass
class Snapshot:
    """A snapshot of an image. Only a mirror snapshot has the fields with defaults."""
    id: int
    name: str
    namespace: int
    non_primary: bool = False  # it was taken while the image was a replica
    complete: bool = False
    source_id: int = 0  # the snapshot of the primary image that it copies
    copied_objects: int = 0
    destinations: dict[int, int] = dataclasses.field(default_factory=dict)  # the local snapshot for each one of the primary image

    def is_orphan(self) -> bool:
        """Report whether the snapshot detaches a replica from its source, as the first step of a forced promotion."""
        return self.non_primary and self.source_id == HEAD

    def is_drivers_orphan(self) -> bool:
        """Report whether add_orphan has added the snapshot."""
        return self.is_orphan() and self.name.startswith(_DRIVERS_ORPHAN)


def image_parts(io: Any, name: str, pool_id: int) -> Iterator[str]:
    """Yield the objects that librbd needs to open and lock an image, apart from its data. Each is yielded before it is read."""
    feature_object_map = 1 << 3
    feature_journaling = 1 << 6
    yield f"rbd_id.{name}"
    image_id = _read(io, f"rbd_id.{name}", "rbd", "get_id").string().decode()
    yield header(image_id)
    features = _read(io, header(image_id), "rbd", "get_features", struct.pack("<Q", HEAD)).uint(64)
    if features & feature_object_map:
        yield f"rbd_object_map.{image_id}"
    if not features & feature_journaling:
        return
    journal_header = f"journal.{image_id}"
    yield journal_header
    if _read(io, journal_header, "journal", "get_pool_id").uint(64) in (pool_id, 2**64 - 1):  # or another pool has the entries
        width = _read(io, journal_header, "journal", "get_splay_width").uint(8)
        active_set = _read(io, journal_header, "journal", "get_active_set").uint(64)
        yield from (f"journal_data.{pool_id}.{image_id}.{active_set * width + n}" for n in range(width))


def header(image_id: str) -> str:
    return f"rbd_header.{image_id}"


def snapshots(io: Any, image_id: str) -> list[Snapshot]:
    """Return all snapshots of an image, the oldest first."""
    context = _read(io, header(image_id), "rbd", "get_snapcontext")
    context.uint(64)  # greatest id so far
    ids = sorted(context.uint(64) for _ in context.items())
    return [_snapshot(_read(io, header(image_id), "rbd", "snapshot_get", struct.pack("<Q", id)).structure()) for id in ids]


def _snapshot(fields: Decoder) -> Snapshot:
    id = fields.uint(64)
    namespace = fields.structure()
    snapshot = Snapshot(id, fields.string().decode(), namespace.uint(32))
    if snapshot.namespace != NAMESPACE_MIRROR:
        return snapshot
    snapshot.non_primary = namespace.uint(8) >= _STATE_NON_PRIMARY
    snapshot.complete = bool(namespace.uint(8))
    for _ in namespace.items():
        namespace.string()  # peers that still need the snapshot
    namespace.string()  # mirror UUID of the source
    snapshot.source_id = namespace.uint(64)
    snapshot.copied_objects = namespace.uint(64)
    for _ in namespace.items():
        source = namespace.uint(64)
        snapshot.destinations[source] = namespace.uint(64)
    return snapshot


def add_orphan(id: int) -> Call:
    # It is complete, and has no peers, source pool, source snapshot, copied objects or destinations.
    namespace = struct.pack("<IB?IIQQI", NAMESPACE_MIRROR, _STATE_NON_PRIMARY, True, 0, 0, HEAD, 0, 0)
    name = f"{_DRIVERS_ORPHAN}{id}"
    return "snapshot_add", _string(name.encode()) + struct.pack("<Q", id) + _structure(namespace)


def end_copy(id: int) -> Call:
    """Return the call that marks a mirror snapshot as complete, so that no daemon resumes its copy."""
    return "mirror_image_snapshot_set_copy_progress", struct.pack("<Q?Q", id, True, 0)


def allow_writes() -> Call:
    return "set_features", struct.pack("<QQ", 0, FEATURE_NON_PRIMARY)


def write(io: Any, image_id: str, calls: list[Call], attributes: dict[str, str]) -> None:
    """Send calls to the header of an image, and set extended attributes of it, in one transaction."""
    with rados.WriteOpCtx() as operation:
        for method, data in calls:
            operation.execute("rbd", method, data)
        for name, value in attributes.items():
            operation.set_xattr(name, value.encode())
        io.operate_write_op(operation, header(image_id))


def attribute(io: Any, image_id: str, name: str) -> str:
    """Return an extended attribute of an image's header. A missing one is empty."""
    try:
        return io.get_xattr(header(image_id), name).decode()
    except rados.NoData:
        return ""


def daemons_watching(io: Any, name: str) -> set[int]:
    """Return the client ids of the mirror daemons that watch an object.

    A daemon that answers late counts too. If it is dead, Ceph drops its watch within 30 s.
    """
    daemons: set[int] = set()

    def note(_completion: Any, _result: int, answered: list[Any] | None, late: list[Any] | None) -> None:
        daemons.update(watcher[0] for watcher in (answered or []) + (late or []))

    completion = io.aio_notify(name, note, _ping(), timeout_ms=1000)
    completion.wait_for_complete_and_cb()
    code = -completion.get_return_value()
    if code not in (0, errno.ENOENT, errno.ETIMEDOUT):
        raise rados.OSError("notify the mirror daemons", errno=code)
    return daemons


def _ping() -> str:
    """Return a notification of an unknown type, which mirror daemons acknowledge and ignore. The binding sends only text."""
    return _structure(b"\x7f" * 4).decode("ascii")
