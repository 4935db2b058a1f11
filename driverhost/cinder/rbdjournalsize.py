"""Estimates the size of a site's journals, like driverhost/rbd/journalsize.go."""
import contextlib
import math
import time
from collections.abc import Collection
from typing import Any

import rados

import rbdparallel
from rbdpool import UNANSWERED

# Sizing one journal takes two requests. The interval grows with the pool, which bounds their rate.
READ_EVERY = 10  # seconds
TIME_PER_IMAGE = 0.05
MAX_PER_UPDATE = 256

LAYOUT = ("pool_id", "order", "splay_width", "minimum_set", "active_set")  # keys in the map of a journal's header


class JournalSizes:
    """The journals of a site's primary images. One thread at a time may update it."""

    def __init__(self) -> None:
        self._bytes: dict[str, int] = {}  # by image id
        self._read: dict[str, float] = {}
        self._is_complete = False  # each journal has been read; until then, the sum would seem to grow

    def update(self, pool: Any, image_ids: Collection[str]) -> None:
        """Read the sizes that have waited longest."""
        self._bytes = {id: self._bytes.get(id, 0) for id in image_ids}
        self._read = {id: self._read.get(id, -math.inf) for id in image_ids}
        every = max(READ_EVERY, len(image_ids) * TIME_PER_IMAGE)
        due = sorted((id for id, read in self._read.items() if time.monotonic() - read >= every), key=self._read.__getitem__)
        rbdparallel.each(due[:MAX_PER_UPDATE], lambda id: self._measure(pool, id))
        self._is_complete = bool(image_ids) and (self._is_complete or -math.inf not in self._read.values())

    def total(self) -> int | None:
        """Return None if there is no journal, or the size is not known yet."""
        return sum(self._bytes.values()) if self._is_complete else None

    def _measure(self, pool: Any, image_id: str) -> None:
        self._read[image_id] = time.monotonic()
        try:
            self._bytes[image_id] = _estimate(pool, image_id)
        except UNANSWERED:
            raise
        except (rados.Error, KeyError):
            pass  # the last size holds


def _estimate(pool: Any, image_id: str) -> int:
    """Entries go in turn to the objects of the active set, so the first object stands for all."""
    with rados.ReadOpCtx() as op:
        pairs, _ = pool.io.get_omap_vals_by_keys(op, LAYOUT)
        pool.io.operate_read_op(op, f"journal.{image_id}")
        layout = {key: int.from_bytes(value, "little", signed=key == "pool_id") for key, value in pairs}

    newest = 0
    name = f"journal_data.{pool.io.get_pool_id()}.{image_id}.{layout['active_set'] * layout['splay_width']}"
    objects = contextlib.nullcontext(pool.io) if layout["pool_id"] < 0 else pool.cluster.open_ioctx2(layout["pool_id"])
    with contextlib.suppress(rados.ObjectNotFound), objects as io:
        newest, _ = io.stat(name)
    closed_sets = max(layout["active_set"] - layout["minimum_set"], 0)
    return ((closed_sets << layout["order"]) + newest) * layout["splay_width"]
