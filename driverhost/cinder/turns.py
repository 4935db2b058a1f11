"""Lets one call at a time run a driver's code. A copy steps aside while it only moves bytes, which may take hours."""
import contextlib
import functools
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from lockstep_driver import allowed

PATIENCE = 10  # seconds

_turn = threading.Lock()
_thread = threading.local()


def held() -> bool:
    return getattr(_thread, "holds", False)


def take(within: float = float("inf")) -> None:
    end = time.monotonic() + within
    while not held() and time.monotonic() < end:
        _thread.holds = _turn.acquire(timeout=0.1)
        allowed()


def give_up() -> None:
    if held():
        _thread.holds = False
        _turn.release()


def taking(work: Callable[..., Any]) -> Callable[..., Any]:
    """Return a function that waits for its turn, but not longer than its call may run."""
    @functools.wraps(work)
    def call(*args: Any) -> Any:
        if held():
            return work(*args)
        try:
            take()
            return work(*args)
        finally:
            give_up()
    return call


@contextlib.contextmanager
def aside() -> Iterator[None]:
    """Let other calls run meanwhile. One of them may wait for a lock that the copy holds, so the copy waits for it only a while."""
    had = held()
    give_up()
    try:
        yield
    finally:
        if had:
            take(PATIENCE)
