"""What a driver's statistics offer to the extra specs of volume types."""
import re
from collections.abc import Iterable, Iterator
from typing import Any

from lockstep_driver import pb

# Every change of an offer is a log entry, and every node can read it.
PRIVATE = re.compile(r"timestamp|_function$|^location_info$|pass|secret|token")
LEFT_OUT = re.compile(rf"capacity|^backend_state$|{PRIVATE.pattern}")


class Offers:
    """Drivers mix capabilities with measurements, under names of their own. A number that has changed counts as a measurement."""

    def __init__(self) -> None:
        self._numbers: dict[str, list[str]] = {}
        self._measured: set[str] = set()

    def of(self, pools: Iterable[dict[str, Any]]) -> dict[str, Any]:
        """Return the field offers of StatsResponse."""
        found: dict[str, set[str]] = {}
        for pool in pools:
            for key, value in leaves("", pool):
                found.setdefault(key, set()).add(value)
        for key, values in found.items():
            numbers = sorted(value for value in values if re.match(r"-?\d", value))
            if self._numbers.setdefault(key, numbers) != numbers:
                self._measured.add(key)
        return {key: pb.Offer(values=sorted(values)) for key, values in found.items() if key not in self._measured and not LEFT_OUT.search(key)}


def figures(pool: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the single values that a filter or goodness function may read."""
    return ((str(key), str(value)) for key, value in pool.items() if isinstance(value, (int, float, str)) and not PRIVATE.search(str(key)))


def leaves(key: str, value: Any) -> Iterator[tuple[str, str]]:
    if isinstance(value, dict):
        for name, one in value.items():
            yield from leaves(f"{key}:{name}" if key else str(name), one)
    elif isinstance(value, (list, tuple, set)):
        for one in value:
            yield from leaves(key, one)
    elif value is not None:
        yield key, str(value)
