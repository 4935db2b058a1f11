"""A driver's set-up, which fails or hangs while the site in use is lost.

Cinder calls a driver's failover even then, so the host opens without the set-up. Such a process never
serves volumes: the driver may have made half of its clients, or started its tasks twice. It ends when
the set-up succeeds again or the site changes, and the agent opens the next one.
"""
import logging
import os
import threading
import time
from collections.abc import Callable
from typing import NoReturn

from lockstep_driver import Failed, pause

PATIENCE = 10  # seconds for which opening waits for the set-up
AGAIN = 3  # seconds from a failure to the next try

log = logging.getLogger("driver")


class SetUp:
    """Runs a set-up in the background, and repeats it while it fails."""

    def __init__(self, work: Callable[[], None]) -> None:
        self._work, self._lock, self._ended = work, threading.Lock(), threading.Event()
        self._succeeded, self.abandoned, self._next = False, False, 0.0
        self.error: Exception | None = None  # of the last try that failed
        self._begin()

    def _begin(self) -> None:
        self._ended.clear()
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self) -> None:
        try:
            self._work()
            self._succeeded = True
        except Exception as error:  # whatever it is, the agent must know
            if not self.error:
                log.exception("set-up failed")
            self.error, self._next = error, time.monotonic() + AGAIN
        finally:
            self._ended.set()

    def running(self) -> bool:
        return not self._ended.is_set()

    def ready(self) -> bool:
        """Report whether the driver may serve volumes."""
        return self._succeeded and not self.error and not self.abandoned

    def wait(self, seconds: float) -> None:
        """Wait for the end of a try, but not longer than the current call may run."""
        end = time.monotonic() + seconds
        while not self._ended.wait(0.1) and time.monotonic() < end:
            pause(0)

    def abandon(self) -> None:
        """Begin no further try, because a failover may have left the site."""
        with self._lock:
            self.abandoned = not self.ready()

    def require(self, retry_after: float = 0) -> None:
        """Raise an error unless the driver is ready, and begin the next try if it is due."""
        with self._lock:
            if self.ready():
                return
            if not self.abandoned and not self.running():
                if self._succeeded:
                    reopen("the set-up has succeeded again")
                if time.monotonic() >= self._next:
                    self._begin()
        why = f"has failed: {self.error}" if self.error else "has not ended: the storage does not answer"
        raise Failed(f"the driver's set-up {why}", retry_after=retry_after)


def reopen(why: str) -> NoReturn:
    """End this process. The agent opens the next one at the committed site."""
    log.warning("%s, so the driver ends and is opened again", why)
    os._exit(1)
