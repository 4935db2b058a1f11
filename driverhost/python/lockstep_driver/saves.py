"""Changes of records that a driver makes in the middle of a call. See the service Records in driver.proto."""
import itertools
import threading
from typing import Any

from . import driver_pb2, lease
from .lease import Failed

pb: Any = driver_pb2  # its names are made when it loads


class Saves:
    """The changes that wait for the agent, and its answers."""

    def __init__(self) -> None:
        self.served = False  # whether the agent asks for them
        self._changed, self._ids, self._closed = threading.Condition(), itertools.count(1), False
        self._waiting: dict[int, Any] = {}  # the oldest first
        self._results: dict[int, Any] = {}

    def commit(self, **fields: Any) -> Any:
        """Return the agent's NextSaveRequest once it has committed a Save with these fields.

        It also waits in a cancelled call, because the storage may have the change already.
        """
        call = lease.current()
        if not self.served:
            raise Failed("no agent of this release runs the driver: restart the agent", pb.CODE_UNSUPPORTED)
        if not call or not call.token or not call.token.epoch:
            raise Failed("a driver can save only in a call that may change the storage", pb.CODE_INVALID)
        with self._changed:
            id = next(self._ids)
            self._waiting[id] = pb.Save(id=id, token=call.token, **fields)
            self._changed.notify_all()
            while not self._changed.wait_for(lambda: id in self._results, 0.1):
                if lease.boottime() >= call.lease.until:
                    del self._waiting[id]
                    raise lease.lease_ended()
            result = self._results.pop(id)
        if result.HasField("failure"):
            raise Failed(result.failure.message, *result.failure.codes)
        return result

    def next(self, request: Any, _: Any) -> Any:
        """Answer NextSave."""
        with self._changed:
            if self._waiting.pop(request.id, None) is not None:
                self._results[request.id] = request
                self._changed.notify_all()
            self._changed.wait_for(lambda: self._waiting or self._closed)
            return next(iter(self._waiting.values()), pb.Save())

    def close(self) -> None:
        """End the call that waits, so that the server can stop."""
        with self._changed:
            self._closed = True
            self._changed.notify_all()


saves = Saves()
