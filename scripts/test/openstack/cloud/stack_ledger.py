"""A guest writes numbered records to its disks in turn, and each of its recovery points is read at the target. See etc/guest-init."""
import statistics
import threading

from lab import expect
from nodes import TARGET
from stack_points import Points
from stack_protected import ProtectedInstance

MIB = 1 << 20
LEDGER_OFFSET = 32 * MIB
LEDGER_SIZE = 4 * MIB

Counts = tuple[int, ...]  # how many records each disk has, in the order of the writes


def count_records(data: bytes) -> int:
    """Expects that no record is missing before the last one."""
    numbers = data.replace(b"\0", b"").split()
    for wanted, found in enumerate(numbers, start=1):
        expect(found == b"%d" % wanted, f"a disk has {found!r:.40} in place of the record {wanted}")
    return len(numbers)


def is_consistent(counts: Counts) -> bool:
    """Reports whether the disks have been in this state at any moment."""
    return list(counts) == sorted(counts, reverse=True) and counts[0] - counts[-1] <= 1


class Ledger:
    def __init__(self, instance: ProtectedInstance) -> None:
        self.instance = instance
        self.points = Points(instance)
        self.seen: dict[str, Counts] = {}  # by point, oldest first
        self.failure: Exception | None = None  # that has ended the reader
        self.stopping = threading.Event()
        self.reader = threading.Thread(target=self.keep_reading, daemon=True)

    def start(self) -> None:
        self.instance.ask_guest(f"setsid ledger {' '.join(self.points.devices)} </dev/null >/dev/null 2>&1 & echo started")
        self.reader.start()

    def stop_reading(self) -> None:
        self.stopping.set()
        self.reader.join()
        self.read_new_points()

    def keep_reading(self) -> None:
        try:
            while not self.stopping.wait(2):
                self.read_new_points()
        except Exception as failure:
            self.failure = failure

    def usable(self) -> list[str]:
        return [point["id"] for point in self.points.usable(TARGET)]

    def read_new_points(self) -> None:
        """A point that is dropped while it is read does not count, because a removed snapshot reads as zeros."""
        for point in self.usable():
            if point in self.seen:
                continue
            try:
                counts = self.in_point(point)
            except Exception as failure:
                expect(point not in self.usable(), f"the usable point {point} is damaged at the target: {failure!r}")
                continue
            if point in self.usable():
                self.seen[point] = counts

    def in_point(self, point: str) -> Counts:
        return tuple(map(count_records, self.points.read(TARGET, point, LEDGER_OFFSET, LEDGER_SIZE).values()))

    def in_guest(self) -> Counts:
        read = f"dd bs={MIB} skip={LEDGER_OFFSET // MIB} count={LEDGER_SIZE // MIB} iflag=direct status=none"
        return tuple(count_records(self.instance.ask_guest(f"{read} if=/dev/{device} | tr -d '\\0'; echo").encode()) for device in self.points.devices)

    def consistent_points(self) -> int:
        """Expects that all points so far are consistent. Only those count that differ from all others, and have a record."""
        expect(not self.failure, f"the points could not be read: {self.failure!r}")
        seen = dict(self.seen)
        torn = {point: counts for point, counts in seen.items() if not is_consistent(counts)}
        expect(not torn, f"{len(torn)} of {len(seen)} points are inconsistent: {torn}")
        return len({counts for counts in seen.values() if any(counts)})

    def describe_writes(self) -> str:
        """Expects that the guest still writes, and that none of its writes has failed."""
        answer = self.instance.ask_guest("cat /ledger/errors; dmesg | grep 'I/O error'; kill -0 $(cat /ledger/pid) && echo writing; echo done")
        expect(answer.split() == ["writing", "done"], f"the writes of {self.instance.name} have failed or ended: {answer}")

        lines = self.instance.ask_guest("cat /ledger/times").splitlines()
        seconds = [float(ended) - float(began) for began, ended in map(str.split, lines)]
        return f"{len(seconds)} writes, with a median of {statistics.median(seconds):.2f} s and a longest of {max(seconds):.2f} s"
