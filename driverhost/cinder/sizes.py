"""Repeats an extension that a forced failover has lost.

The failover call cannot do that: an active/active Cinder driver addresses the former primary until
failover_completed. So each call that depends on a volume's size checks the size first. The check
keeps no state, and therefore survives any crash.
"""
import logging
import math
from collections.abc import Callable
from typing import Any

from lockstep_driver import allowed, lock

log = logging.getLogger("driver")

FIRST_EPOCH = 1  # no failover has happened yet

# The calls that depend on the size of a volume, and where their requests have the volumes.
VOLUMES_OF: dict[str, Callable[[Any], list[Any]]] = {
    "initialize_connection": lambda request: [request.volume],
    "extend_volume": lambda request: [request.volume],
    "open_blocks": lambda request: [request.volume],
    "read_image": lambda request: [request.volume],
    "write_image": lambda request: [request.volume],
    "create_volume_from": lambda request: [request.source_volume],
    "create_snapshot": lambda request: [request.snapshot.volume],
    "create_group_snapshot": lambda request: [snapshot.volume for snapshot in request.snapshots],
}


def checking(host: Any, name: str) -> Callable[..., Any]:
    """Return the host's method with this name, preceded by the size check if it needs one."""
    method: Callable[..., Any] = getattr(host, name)
    if name not in VOLUMES_OF or host.failover_restores_sizes:
        return method

    def call(request: Any) -> Any:
        if request.call.token.epoch > FIRST_EPOCH:
            for message in VOLUMES_OF[name](request):
                if message.replicated and message.status != "creating":
                    _grow(host, message)
        return method(request)
    return call


def _grow(host: Any, message: Any) -> None:
    """Grow a volume to its recorded size. A failure is only logged, so that a server still gets its data."""
    if _size_if_too_small(host, message) is None:
        return
    # Another member may extend the volume further meanwhile, and some drivers would then shrink it.
    with lock(f"lockstep size {message.id}"):
        size = _size_if_too_small(host, message)
        if size is None:
            return
        log.warning("volume %s has %d GiB after a failover, extending it to its recorded %d GiB", message.id, size, message.size_gib)
        try:
            host.driver.extend_volume(host.volume(message, size=size), message.size_gib)
        except Exception as error:
            allowed()
            log.error("volume %s was not extended to %d GiB: extend it at the storage (%s)", message.id, message.size_gib, error)


def _size_if_too_small(host: Any, message: Any) -> int | None:
    """Return the size on the storage in GiB, if the driver can tell that it is below the recorded size."""
    size = math.ceil(float(host.size(host.volume(message)) or 0))
    return size if 0 < size < message.size_gib else None
