"""Finds the recovery point of a replica, in seconds since 1970. Zero means unknown."""
import json

from rbdcls import Position

MAX_SAMPLES = 256  # bounds the memory for a replica that stays behind


def last_snapshot(description: str) -> float:
    """Read from a mirror daemon's report when the source took the newest mirror snapshot that has arrived."""
    _, _, figures = description.partition(", ")
    try:
        return float(json.loads(figures).get("local_snapshot_timestamp", 0))
    except ValueError:  # the first reports have no figures
        return 0


class JournalHistory:
    """The recovery point with journal mirroring, like driverhost/rbd/internal/replica/journal.go.

    Ceph reports positions in the journal, but no times, and the replica of a busy volume is always
    some entries behind. So the history remembers where the volume was at earlier times.
    """

    def __init__(self) -> None:
        self.recovery_point = 0.0
        self._pending: list[tuple[Position, float]] = []  # samples that the replica has not reached, the oldest first
        self._last = Position()

    def add(self, at: float, volume: Position, replica: Position) -> None:
        """Record that all writes before a time are within the position of the volume."""
        if volume < self._last:  # mirroring was restarted, with a new journal
            self._pending = []
        if len(self._pending) == MAX_SAMPLES:
            self._pending = self._pending[::2]  # can only make a recovery point older
        self._pending.append((volume, at))

        while self._pending and self._pending[0][0] <= replica:
            _, self.recovery_point = self._pending.pop(0)
        self._last = volume
