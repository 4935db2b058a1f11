"""The progress of the work that a request has begun. Watching changes nothing, so it may end at any time."""
import time
from collections.abc import Callable

from .node import Error, Node, Task, Unavailable

# A guest may be frozen until its point is saved, so the polls are quick for as long as a save may take. All in seconds.
QUICK_PERIOD = 30
QUICK_PAUSE = 0.2
SLOW_PAUSE = 2
WAIT_LIMIT = 6 * 3600


def next_step(subject: str) -> str:
    return f"to see the result, type: openstack server recovery point list {subject}"


def follow(node: Node, subject: str, begin: Callable[[], list[Task]], say: Callable[[str], None], *, wait: bool) -> list[Task]:
    """Begins some tasks, says each new message, and returns their last states. Raises Error if any has failed."""
    try:
        tasks = begin()
    except Unavailable as outage:
        raise Error(f"{_clause(outage)}; the request may have been accepted: {next_step(subject)}") from outage
    for task in tasks:
        if task["state"] != "failed":
            say(task["message"])

    try:
        if wait:
            _poll(node, subject, tasks, say)
    except Unavailable as outage:
        raise Error(f"{_clause(outage)}; the work continues: {next_step(subject)}") from outage
    except KeyboardInterrupt:
        say(f"The work continues; {next_step(subject)}")
        raise

    failures = [task["message"] for task in tasks if task["state"] == "failed"]
    if failures:
        raise Error(" ".join(failures))
    if _is_running(tasks):
        say(f"The work continues; {next_step(subject)}")
    return tasks


def _clause(error: Error) -> str:
    return str(error).removesuffix(".")


def _is_running(tasks: list[Task]) -> bool:
    return any(task["state"] == "running" for task in tasks)


def _poll(node: Node, subject: str, tasks: list[Task], say: Callable[[str], None]) -> None:
    """Updates the tasks until all have ended."""
    start = time.monotonic()
    while _is_running(tasks):
        waited = time.monotonic() - start
        if waited >= WAIT_LIMIT:
            raise Error(f"the work has not ended in {WAIT_LIMIT // 3600} hours, and continues; {next_step(subject)}")
        time.sleep(QUICK_PAUSE if waited < QUICK_PERIOD else SLOW_PAUSE)

        for i, before in enumerate(tasks):
            if before["state"] != "running":
                continue
            task = tasks[i] = node.task(subject, before["id"])
            if task["state"] != "failed" and task["message"] != before["message"]:
                say(task["message"])
