#!/usr/bin/python3
"""The example driver, which meets a fault at a chosen point of a failover.

The file "fault" has the kind of the fault and the number of the point. All members note each
point that they pass in the file "points".
"""
import contextlib
import fcntl
import os
import pathlib
import signal
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[5] / "driverhost/python"))

import example
from lockstep_driver import serve

# Only the agent can close the real standard input, so the library gets a pipe that ends with it.
agent, (reader, writer) = os.dup(0), os.pipe()
os.dup2(reader, 0)
threading.Thread(target=lambda: (os.read(agent, 1), os.close(writer)), daemon=True).start()

FAULTS = {
    "kill": lambda: os.kill(os.getpid(), signal.SIGKILL),
    "stop": lambda: os.kill(os.getpid(), signal.SIGSTOP),
    "stdin": lambda: os.close(writer),
}
current = threading.local()  # has the call of a failover that a thread works for


def point(what):
    if not hasattr(current, "call"):
        return
    with open(current.folder / "points", "a+") as points:
        fcntl.flock(points, fcntl.LOCK_EX)
        print(f"{current.call}: {what}", file=points)
        points.seek(0)
        number = len(points.readlines())
    kind, at = (current.folder / "fault").read_text().split()
    if number == int(at):
        FAULTS[kind]()
        time.sleep(3600)  # a process that survives holds the failover up


@contextlib.contextmanager
def change(site, *args, change=example.Site.change):
    with change(site, *args):
        point("the token is written")
        yield
    point("a site is changed")


example.Site.change = change


def with_points(call):
    def run(self, request):
        if not (self.folder / "fault").exists():
            return call(self, request)
        current.call, current.folder = call.__name__, self.folder
        point("begins")
        answer = call(self, request)
        point("ends")
        return answer
    return run


class Faulty(example.Directories):
    def __init__(self, request, options):
        self.folder = pathlib.Path(options["sites"]["default"]).parents[1]
        super().__init__(request, options)

    demote = with_points(example.Directories.demote)
    failover = with_points(example.Directories.failover)
    failover_completed = with_points(example.Directories.failover_completed)


serve(Faulty)
