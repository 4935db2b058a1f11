"""Locks that exclude the calls of all members of a cluster."""
import contextlib
import hashlib
import itertools
import threading
import time

from . import driver_pb2 as pb
from . import lease
from .lease import Failed, allowed

LONGEST_NAME = 255  # characters


@contextlib.contextmanager
def lock(name, timeout=None):
    """Hold a lock across the nodes of the cluster.

    It waits while the current call may run, and at most for timeout seconds. Taking and
    releasing a lock costs a commit each. A driver can want 64 at a time.
    """
    if len(name) > LONGEST_NAME or not name.isprintable():  # protobuf rejects what is not UTF-8
        name = hashlib.sha256(name.encode(errors="backslashreplace")).hexdigest()
    id = wishes.add(name)
    try:
        wishes.wait(id, timeout)
        with lease.wall.working():  # the leader frees the lock after the lease
            yield
    finally:
        wishes.remove(id)


class Wishes:
    """The locks that this process wants, and the agent's answers."""

    def __init__(self):
        self._changed, self._ids = threading.Condition(), itertools.count(1)
        self._version, self._names, self._answers = 0, {}, {}

    def add(self, name):
        with self._changed:
            id = next(self._ids)
            self._names[id] = name
            self._announce()
            return id

    def remove(self, id):
        with self._changed:
            del self._names[id]
            self._answers.pop(id, None)
            self._announce()

    def _announce(self):
        self._version += 1
        self._changed.notify_all()

    def wait(self, id, timeout):
        """Return once the agent has granted a lock."""
        began = time.monotonic()
        with self._changed:
            while not self._changed.wait_for(lambda: id in self._answers, 0.1):
                allowed()
                if timeout is not None and time.monotonic() - began >= timeout:
                    raise Failed(f"lock {self._names[id]} is taken", pb.CODE_BUSY)
            answer = self._answers[id]
        if answer.HasField("failure"):
            raise Failed(answer.failure.message, *answer.failure.codes)
        allowed()

    def wanted(self, request, _):
        """Answer WantedLocks."""
        with self._changed:
            self._changed.wait_for(lambda: self._version != request.version)
            return pb.WantedLocksResponse(version=self._version, locks=self._names)

    def grant(self, request, _):
        """Answer GrantLock."""
        with self._changed:
            if request.id in self._names:
                self._answers[request.id] = request
                self._changed.notify_all()
        return pb.Done()

    def close(self):
        """End the call that waits, so that the server can stop."""
        with self._changed:
            self._announce()


wishes = Wishes()
