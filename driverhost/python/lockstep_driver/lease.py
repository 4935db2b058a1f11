"""How long a driver may work: calls, their lease, and what ends them."""
import contextlib
import ctypes
import os
import signal
import subprocess
import sys
import threading
import time

from . import driver_pb2 as pb


class Failed(Exception):
    """An error with codes of driver.proto, such as pb.CODE_FENCED.

    With retry_after, in seconds, the agent repeats the call after that time.
    """

    def __init__(self, message, *codes, retry_after=0):
        super().__init__(message)
        self.codes, self.retry_after = codes, retry_after


def allowed():
    """Raise an error if this thread may not change the storage any more.

    In a thread that the driver has started itself, only the lease counts.
    """
    call = getattr(_thread, "call", None)
    if call and call.ended.is_set():
        raise call.reason
    lease = call.lease if call else wall.lease
    if boottime() >= lease.until:
        raise lease_ended()


def current() -> "Call | None":
    """Return the call that this thread works for."""
    return getattr(_thread, "call", None)


def report_progress() -> None:
    """Tell the agent that the current call has advanced, which restarts the call's timeout.

    Call it after each finished unit of work, such as a volume, and never for waiting or
    retrying. In another thread it counts only within carried().
    """
    call = current()
    if call:
        with _progress_lock:
            _progressed.add(call.progress_id)


def take_progress() -> list[int]:
    """Return the progress ids of the calls that have advanced since the last take."""
    with _progress_lock:
        ids = list(_progressed)
        _progressed.clear()
    return ids


@contextlib.contextmanager
def turn(semaphore):
    """Wait for a semaphore, but not longer than the current call may run."""
    while not semaphore.acquire(timeout=0.1):
        allowed()
    try:
        allowed()
        yield
    finally:
        semaphore.release()


def carried(work):
    """Return a function that another thread can run as a part of this thread's call."""
    call = getattr(_thread, "call", None)

    def part(*args, **kwargs):
        before, _thread.call = getattr(_thread, "call", None), call
        try:
            return work(*args, **kwargs)
        finally:
            _thread.call = before
    return part


def pause(seconds):
    """Wait, but not longer than the current call may run."""
    call = getattr(_thread, "call", None)
    (call.ended.wait if call else time.sleep)(seconds)
    allowed()


def run(*command, **options):
    """Run a program and return what it prints. It is killed when the current call ends."""
    allowed()
    call = getattr(_thread, "call", None)
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, **streams, **options) as process:
        with call.ending(process.kill) if call else contextlib.nullcontext():
            out, problem = process.communicate()
    allowed()
    if process.returncode:
        raise Failed(f"{command[0]}: exit status {process.returncode}: {problem.strip()}")
    return out


def token(request):
    """Return the fencing token of a request as a pair of numbers, which can be compared."""
    return request.call.token.epoch, request.call.token.claim


def boottime():
    """Return the clock of all deadlines, in nanoseconds."""
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


@contextlib.contextmanager
def passive():
    """Start threads that never change the storage outside a call. They do not keep the process from being idle."""
    before, _thread.passive = getattr(_thread, "passive", False), True
    try:
        yield
    finally:
        _thread.passive = before


def has_children():
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True


def lease_ended():
    return Failed("the lease has ended", pb.CODE_LEASE_ENDED)


class Lease:
    """A lease without a gap. Once it has expired, no renewal revives it."""

    def __init__(self, until):
        self.began, self.until = boottime(), until


class Call:
    """A call in progress."""

    def __init__(self, lease, token=None, progress_id=0):
        self.token = token
        self.progress_id = progress_id
        self.lease, self.reason, self.ended = lease, None, threading.Event()
        self._lock, self._stops = threading.Lock(), []

    def end(self, reason):
        with self._lock:
            self.reason = self.reason or reason
            self.ended.set()
            for stop in self._stops:
                stop()

    @contextlib.contextmanager
    def ending(self, stop):
        """Call stop if the call ends meanwhile."""
        with self._lock:
            self._stops.append(stop)
            if self.ended.is_set():
                stop()
        try:
            yield
        finally:
            with self._lock:
                self._stops.remove(stop)


class KillTimer:
    """Makes the kernel kill this process at a given time, even if no thread can run."""

    class _Event(ctypes.Structure):
        _fields_ = [("value", ctypes.c_void_p), ("signal", ctypes.c_int), ("notify", ctypes.c_int), ("_", ctypes.c_byte * 48)]

    def __init__(self):
        self._libc, self._id = ctypes.CDLL(None, use_errno=True), ctypes.c_void_p()
        event = self._Event(signal=signal.SIGKILL, notify=0)  # SIGEV_SIGNAL
        self._check(self._libc.timer_create(time.CLOCK_BOOTTIME, ctypes.byref(event), ctypes.byref(self._id)))

    def arm(self, at):
        timespecs = (ctypes.c_long * 4)(0, 0, at // 10**9, at % 10**9)  # no interval
        self._check(self._libc.timer_settime(self._id, 1, timespecs, None))  # TIMER_ABSTIME

    @staticmethod
    def _check(result):
        if result:
            raise OSError(ctypes.get_errno(), "the kernel's timer cannot be set")


class Wall:
    """Ends the calls with the lease, and the process some time later, unless it is idle."""

    def __init__(self):
        self.lease = Lease(0)
        self._timer, self._kill_after = KillTimer(), 0
        self._calls, self._changed = {}, threading.Condition()
        self.idles, self._works, self._threads = False, 0, []  # the threads are those of the driver's own
        threading.Thread(target=self._watch, daemon=True).start()

    def open(self, kill_after):
        """Arm the timer. Renewals may have arrived earlier."""
        with self._changed:
            self._kill_after = kill_after
            self._arm()

    def _arm(self):
        """Set the timer for the latest lease, or clear it."""
        self._threads = [thread for thread in self._threads if thread.is_alive()]
        if self._kill_after:
            idle = self.idles and not self._works and not self._threads and not has_children()
            self._timer.arm(0 if idle else max(self.lease.until, 1) + self._kill_after)

    @contextlib.contextmanager
    def working(self):
        """Keep the timer set meanwhile."""
        with self._changed:
            self._works += 1
            self._arm()
        try:
            yield
        finally:
            with self._changed:
                self._works -= 1
                self._arm()

    def count_threads(self, earlier):
        """Count the earlier threads as work while they live, and all that start outside passive from now on."""
        start = threading.Thread.start

        def counted(thread):
            if getattr(_thread, "passive", False):
                return start(thread)
            with self.working():
                start(thread)
                with self._changed:
                    self._threads.append(thread)
        with self._changed:
            self._threads += earlier
        threading.Thread.start = counted

    def extend(self, until):
        """Return the lease, or None if the new deadline has passed."""
        with self._changed:
            now = boottime()
            if until <= now:
                return None
            if self.lease.until <= now:  # the process may have been stopped, and _watch with it
                self._end_calls()
                self.lease = Lease(until)
            self.lease.until = max(self.lease.until, until)
            self._arm()
            self._changed.notify()
            return self.lease

    def since(self, deadline):
        """Return the lease if it has lasted without a gap since before a deadline, or None."""
        with self._changed:
            return self.lease if self.lease.began < deadline and boottime() < self.lease.until else None

    @contextlib.contextmanager
    def call(self, id, lease, changes=True, token=None, progress_id=0):
        """Run a call of the driver in this thread. One that changes nothing may outlive the lease."""
        call = _thread.call = Call(lease, token, progress_id)
        with self._changed:
            self._calls[id] = call
        try:
            with self.working() if changes else contextlib.nullcontext():
                yield
        finally:
            _thread.call = None
            with self._changed:
                del self._calls[id]
                self._arm()

    def cancel(self, id):
        with self._changed:
            call = self._calls.get(id)
        if call:
            call.end(Failed("the agent has cancelled the call"))

    def _end_calls(self):
        for call in self._calls.values():
            call.end(lease_ended())

    def _watch(self):
        with self._changed:
            while True:
                left = self.lease.until - boottime()
                if left <= 0:
                    self._end_calls()
                    self._arm()
                self._changed.wait(left / 1e9 if left > 0 else None)


_thread = threading.local()  # has the call that a thread works for
_progress_lock = threading.Lock()
_progressed: set[int] = set()  # see take_progress
wall = None  # set by begin


def begin():
    """Create the wall of this process."""
    global wall
    # A renewal needs the interpreter dozens of times. While another thread computes, it waits
    # this long each time. With Python's default, 5 ms, renewals were up to 2.7 s late.
    sys.setswitchinterval(0.0005)
    wall = Wall()
