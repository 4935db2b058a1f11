"""Keeps a driver's periodic tasks from working across a failover.

A task may wait in the middle of its work, and continues only in a later turn. By then its reason
may be gone: NetApp's driver would repair the mirror that a failover has broken, and so overwrite
the promoted volumes. So a failover ends each run that is under way, and the task starts again.
"""
import contextlib
import functools
from collections.abc import Callable, Iterator
from typing import Any

import eventlet
from eventlet import hubs
from oslo_service import loopingcall


class Outdated(BaseException):
    """Ends a run. A driver's "except Exception" does not catch it."""


class Tasks:
    """The looping calls of this process. Make it in the driver's thread, before the driver loads."""

    def __init__(self) -> None:
        self._failovers, self._failing_over = 0, False
        self._runs: dict[Any, int] = {}  # by green thread, the failovers before its run
        hub, init = hubs.get_hub(), loopingcall.LoopingCallBase.__init__
        hub.switch = functools.partial(self._wait, hub.switch)  # every wait of a green thread

        def guarding(call: Any, f: Callable[..., Any] | None = None, *args: Any, **kwargs: Any) -> None:
            init(call, self._guarded(f) if f else None, *args, **kwargs)
        loopingcall.LoopingCallBase.__init__ = guarding

    @contextlib.contextmanager
    def failing_over(self) -> Iterator[None]:
        """Hold back all tasks but those that start meanwhile, since the failover may wait for these."""
        self._failovers, self._failing_over = self._failovers + 1, True
        try:
            yield
        finally:
            self._failing_over = False

    def _wait(self, switch: Callable[[], Any]) -> Any:
        result, thread = switch(), eventlet.getcurrent()
        if self._runs.get(thread, self._failovers) != self._failovers:
            del self._runs[thread]  # it may wait again while it cleans up
            raise Outdated
        return result

    def _guarded(self, task: Callable[..., Any]) -> Callable[..., Any]:
        made = self._failovers

        @functools.wraps(task)
        def run(*args: Any, **kwargs: Any) -> Any:
            thread = eventlet.getcurrent()
            while True:
                while self._failing_over and made != self._failovers:
                    eventlet.sleep(0.1)
                self._runs[thread] = self._failovers
                try:
                    with contextlib.suppress(Outdated):
                        return task(*args, **kwargs)
                finally:
                    self._runs.pop(thread, None)
        return run
