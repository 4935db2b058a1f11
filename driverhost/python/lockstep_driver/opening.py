"""Tells an operator why a driver does not open."""
import contextlib
import logging
import os
import sys
import threading
import traceback
from collections.abc import Iterator

from .lease import Failed

FRAMES = 3


@contextlib.contextmanager
def explained(log: logging.Logger, every: float = 10) -> Iterator[None]:
    """Give an unexpected error the end of its traceback, and log every so many seconds where the driver waits."""
    done = threading.Event()

    def watch() -> None:
        while not done.wait(every):
            deepest = max(map(traceback.extract_stack, sys._current_frames().values()), key=len)  # the driver may open in a thread of its own
            log.warning("the driver is still opening, at %s", end_of(deepest))
    threading.Thread(target=watch, daemon=True).start()
    try:
        yield
    except (Failed, OSError):
        raise
    except Exception as error:
        log.exception("open failed")
        raise Failed(f"{type(error).__name__}: {error}, at {end_of(traceback.extract_tb(error.__traceback__))}") from error
    finally:
        done.set()


def end_of(stack: traceback.StackSummary) -> str:
    """Return the last frames in one line, the innermost first."""
    return " < ".join(f"{os.path.basename(one.filename)}:{one.lineno} in {one.name}: {(one.line or '')[:100]}" for one in reversed(stack[-FRAMES:]))
