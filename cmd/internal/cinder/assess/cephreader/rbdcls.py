"""Reads the positions in an image's journal, which librbd hides, from Ceph's OSDs, like driverhost/rbd/internal/cls."""
import struct
from typing import Any, NamedTuple

import rados

_MAX_ANSWER = 1 << 20  # bytes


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
            raise rados.Error(f"the answer of the OSD has encoding {version}, and this release reads {known}: upgrade lockstep")
        return Decoder(self.string())


def _string(data: bytes) -> bytes:
    return struct.pack("<I", len(data)) + data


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
