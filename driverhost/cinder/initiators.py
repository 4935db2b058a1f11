"""Cinder's table driver_initiator_data, for the initiator of the current call. The agent keeps its rows."""
import contextlib
import json
import threading
from collections.abc import Iterator
from typing import Any

from cinder import exception

import hiding
from lockstep_driver import Failed, pb

Rows = dict[str, dict[str, str]]  # values by namespace and key

_current = threading.local()


@contextlib.contextmanager
def known(initiator: str | None, kept: str) -> Iterator[Rows]:
    """Offer the rows of an initiator to the driver, which may add some."""
    rows: Rows = json.loads(kept or "{}")
    for values in rows.values():
        for value in values.values():
            hiding.note(value)
    _current.initiator, _current.rows = initiator, rows
    try:
        yield rows
    finally:
        _current.initiator = None


def _rows(initiator: str) -> Rows:
    if not initiator or initiator != getattr(_current, "initiator", None):
        raise Failed(f"the driver asks Cinder's database for initiator {initiator}, which is not part of the call", pb.CODE_UNSUPPORTED)
    return _current.rows


def get(_: Any, initiator: str, namespace: str) -> list[dict[str, str]]:
    return [{"initiator": initiator, "namespace": namespace, "key": key, "value": value} for key, value in _rows(initiator).get(namespace, {}).items()]


def insert(_: Any, initiator: str, namespace: str, key: str, value: str) -> None:
    hiding.note(value)
    values = _rows(initiator).setdefault(namespace, {})
    if key in values:
        raise exception.DriverInitiatorDataExists(initiator=initiator, namespace=namespace, key=key)
    values[key] = value
