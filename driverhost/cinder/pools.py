"""The pools of a backend. The host chooses among them only for a volume that Lockstep has not placed in one."""
import hashlib
import math
from collections.abc import Mapping
from typing import Any

from lockstep_driver import Failed, pb
from offers import Offers, figures

Stats = dict[str, Any]


class Pools:
    """The pools as the driver has last reported them."""

    def __init__(self, backend: str, only: str | None) -> None:
        """With only, the backend uses no other pool."""
        self._backend, self._only = backend, only
        self._usable: dict[str, Stats] = {}
        self._offers: dict[str, Offers] = {}
        self.several = False

    def note(self, stats: Stats, extra: Stats | None = None) -> None:
        """Take the answer of get_volume_stats. What it says about the backend holds for each pool, and the operator's extra capabilities win."""
        shared = {key: value for key, value in stats.items() if key != "pools"}
        reported = stats.get("pools") or [{"pool_name": stats.get("volume_backend_name") or self._backend}]
        found = {pool["pool_name"]: {**shared, **pool, **(extra or {})} for pool in reported}
        if self._only and self._only not in found and stats.get("pools"):
            raise Failed(f"the option pool must name one of the driver's pools: {', '.join(found)}", pb.CODE_INVALID)
        self.several = len(found) > 1
        self._usable = {name: pool for name, pool in found.items() if name == self._only} or found

    def names(self) -> list[str]:
        return list(self._usable) or [self._only or self._backend]

    def stats(self, name: str) -> Stats:
        return self._usable.get(name, {})

    def unrecorded(self) -> str:
        """Return the pool of a volume whose record names none."""
        name, *others = self.names()
        if others:
            raise Failed(f"a volume has no recorded pool: set the option pool to the one that has it, one of {', '.join(self.names())}", pb.CODE_INVALID)
        return name

    def choose(self, volume_id: str, size: int, specs: Mapping[str, str]) -> str:
        """Return the pool of a new volume. Its id decides among those that fit."""
        if len(self._usable) < 2:
            return self.unrecorded()
        fitting = [name for name, pool in self._usable.items() if satisfies(pool, specs) and has_room(pool, size)]
        if not fitting:
            raise Failed(f"none of the pools {', '.join(self._usable)} has {size} GiB and what the volume type asks for", pb.CODE_NO_SPACE)
        return max(fitting, key=lambda name: hashlib.sha256(f"{volume_id} {name}".encode()).digest())

    def capacity(self) -> Stats:
        """Return the fields of StatsResponse for all pools together."""
        def total(key: str) -> float:
            each = [number(pool.get(key)) for pool in self._usable.values()]
            return sum(each) if min(each) >= 0 else -1
        return {"total_capacity_gib": total("total_capacity_gb"), "free_capacity_gib": total("free_capacity_gb"),
                "provisioned_capacity_gib": max(0, total("provisioned_capacity_gb")),
                "thin": all(pool.get("thin_provisioning_support") for pool in self._usable.values())}

    def report(self, functions: Stats) -> list[Any]:
        """Return the field pools of StatsResponse. The functions hold for a pool that reports none."""
        self._offers = {name: self._offers.get(name) or Offers() for name in self._usable}
        return [self._message(name, {**functions, **pool}) for name, pool in self._usable.items()]

    def _message(self, name: str, pool: Stats) -> Any:
        offers = self._offers[name].of([pool])
        return pb.Pool(
            name=name if self.several else "", offers=offers if self.several else {},
            figures={key: value for key, value in figures(pool) if key not in offers},
            total_capacity_gib=amount(pool.get("total_capacity_gb")), free_capacity_gib=amount(pool.get("free_capacity_gb")),
            provisioned_capacity_gib=number(pool.get("provisioned_capacity_gb")), thin=bool(pool.get("thin_provisioning_support")),
            reserved_percentage=math.ceil(min(100, max(0, number(pool.get("reserved_percentage"))))),
            max_over_subscription_ratio=str(pool.get("max_over_subscription_ratio") or ""),
            filter_function=function(pool.get("filter_function")), goodness_function=function(pool.get("goodness_function")))


def amount(value: Any) -> float:
    return math.inf if value == "infinite" else number(value)


def function(value: Any) -> str:
    return "" if value is None else str(value)


def satisfies(pool: Stats, specs: Mapping[str, str]) -> bool:
    """Compare the extra specs that name a capability of the pool, with the operators of Cinder's scheduler."""
    from cinder.scheduler.filters import extra_specs_ops  # it takes long to load
    for key, wanted in specs.items():
        has = pool.get(key.removeprefix("capabilities:"))
        if has is not None and not any(extra_specs_ops.match(one, wanted) for one in (has if isinstance(has, list) else [has])):
            return False
    return True


def has_room(pool: Stats, size: int) -> bool:
    free = number(pool.get("free_capacity_gb"))
    return free < 0 or free >= size or free > 0 and bool(pool.get("thin_provisioning_support"))


def number(value: Any) -> float:
    """Return a capacity, or -1. Cinder's drivers may say "infinite" or "unknown"."""
    try:
        return float(value)
    except (TypeError, ValueError):
        return -1
