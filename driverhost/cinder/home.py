"""The one thread in which a Cinder driver lives.

Its periodic tasks are green threads. They belong to the thread that has started them, and run
only while that thread sleeps in eventlet.
"""
import functools
import math
import threading
import time
from collections.abc import Callable
from concurrent import futures
from typing import Any

import turns
from lockstep_driver import allowed, carried, passive


class Home:
    """Runs functions in a thread that lasts as long as the process."""

    def __init__(self) -> None:
        self._thread = futures.ThreadPoolExecutor(1, "cinder")
        with passive():  # it works only for callers, which count
            self._id = self._thread.submit(threading.get_ident).result()

    def hosting(self, work: Callable[..., Any], patience: float = math.inf, instead: Callable[..., Any] | None = None) -> Callable[..., Any]:
        """Return a function that does the work at home, as part of its caller's call.

        It waits for the thread no longer than that call may run. After the seconds of patience, it calls instead.
        """
        @functools.wraps(work)
        def visit(*args: Any) -> Any:
            if threading.get_ident() == self._id or turns.held():
                return work(*args)
            visitor, end = self._thread.submit(carried(work), *args), time.monotonic() + patience
            while not futures.wait([visitor], 0.1).done and not visitor.running():
                try:
                    allowed()
                except Exception:
                    if visitor.cancel():
                        raise
                if instead and time.monotonic() >= end and visitor.cancel():
                    return instead(*args)
            return visitor.result()
        return visit


def run_due_tasks() -> None:
    """Let the green threads of this thread run, each until it waits."""
    import eventlet  # it takes long to load
    eventlet.sleep(0.01)
