"""Ends the programs of a copy, such as qemu-img, when its call is cancelled. A failover waits for that."""
import contextlib
import threading
from collections.abc import Callable, Iterator
from typing import Any

import turns
from lockstep_driver import Failed, allowed, carried

_thread = threading.local()


def noted(start: Callable[..., None]) -> Callable[..., None]:
    """Return a constructor for Popen whose processes ending_with_call knows. Other calls run while a copy waits for one."""
    def call(process: Any, *args: Any, **kwargs: Any) -> None:
        start(process, *args, **kwargs)
        if hasattr(_thread, "started") and not any(name in str(process.args) for name in ("privsep-helper", "rootreaper.py")):  # those serve later calls, too
            _thread.started.append(process)
            process.communicate = turns.aside()(process.communicate)
    return call


@contextlib.contextmanager
def ending_with_call() -> Iterator[None]:
    """End the programs that this thread starts meanwhile, once its call may not go on."""
    started: list[Any] = []
    done = threading.Event()

    def watch() -> None:
        while not done.wait(0.1):
            try:
                allowed()
            except Failed:
                for process in started:
                    with contextlib.suppress(OSError):
                        process.terminate()  # sudo cannot pass on a kill

    watcher = threading.Thread(target=carried(watch))
    _thread.started = started
    watcher.start()
    try:
        yield
    finally:
        done.set()
        watcher.join()
        del _thread.started
        allowed()  # the cause, in place of the program's failure
