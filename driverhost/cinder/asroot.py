"""Gives a driver root as Cinder does, through sudo, rootwrap and privsep, and ties what runs as root to the driver's life."""
import os
import pathlib
import shlex
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any

import os_brick
from cinder import utils
from oslo_config import cfg
from oslo_privsep import daemon, priv_context

import rootreaper
from lockstep_driver import Failed, allowed, pb

LOCK = 3  # the file descriptor of the service's lock, see driver.proto
REAPER = str(pathlib.Path(rootreaper.__file__).resolve())
WAY = 'follow "Drivers that need root" in /usr/share/doc/lockstep/docs/cinder-drivers.md'
REST, LONGEST_REST = 20, 60  # after a measurement: times its duration, and seconds as in Cinder

_starting = threading.RLock()
_reapers: list[Any] = []


def prepare() -> None:
    """Call it before the driver loads. Nothing starts until the driver needs root."""
    if hasattr(os_brick, "setup"):
        os_brick.setup(cfg.CONF)
    context, channel = priv_context.PrivContext, daemon._ClientChannel
    context.helper_command, context.start = _with_own_file(context.helper_command), _explained(context.start)
    channel.remote_call, subprocess.Popen.__init__ = _leased(channel.remote_call), _reaped(subprocess.Popen.__init__)  # type: ignore[assignment]


def possible() -> bool:
    """Report whether this process is root, or its unit or container allows sudo."""
    return not os.geteuid() or "NoNewPrivs:\t1" not in pathlib.Path("/proc/self/status").read_text()


def paced(measure: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Return a measurement that rests once the driver uses root. The agent asks every 2 s, and each run of rootwrap starts a Python."""
    last, due = None, 0.0

    def call(request: Any) -> Any:
        nonlocal last, due
        began = time.monotonic()
        if began >= due:
            last = measure(request)
            ended = time.monotonic()
            due = ended + min(REST * (ended - began), LONGEST_REST) if _reapers else 0
        return last
    return call


def _with_own_file(command: Callable[..., list[str]]) -> Callable[..., list[str]]:
    """The driver's options are in no file, and Cinder's filters demand one below /etc. The helper gets rootwrap's, which only root can change."""
    def call(context: Any, socket: str) -> list[str]:
        if context.conf.helper_command:
            return command(context, socket)
        wrapper, file = shlex.split(utils.get_root_helper()) if os.geteuid() else [], cfg.CONF.rootwrap_config
        options = ["--config-file", file] if wrapper or os.path.exists(file) else []
        return [*wrapper, "privsep-helper", *options, "--privsep_context", context.pypath, "--privsep_sock_path", socket]
    return call


def _explained(start: Callable[..., None]) -> Callable[..., None]:
    def call(*args: Any, **kwargs: Any) -> None:
        _start_reaper()
        try:
            start(*args, **kwargs)
        except (daemon.FailedToDropPrivileges, FileNotFoundError) as error:
            raise _refusal(f"privsep does not start ({error})") from error
    return call


def _leased(remote_call: Callable[..., Any]) -> Callable[..., Any]:
    def call(*args: Any, **kwargs: Any) -> Any:
        _start_reaper()
        return remote_call(*args, **kwargs)
    return call


def _reaped(start: Callable[..., None]) -> Callable[..., None]:
    """Return a constructor for Popen that runs sudo only beside a reaper."""
    def call(process: Any, args: Any, *more: Any, **kwargs: Any) -> None:
        words = [os.fsdecode(word) for word in (os.fsdecode(args).split() if isinstance(args, (str, bytes, os.PathLike)) else args)]
        if "oslo_concurrency.prlimit" in words:
            words = words[words.index("--") + 1:]
        if words and os.path.basename(words[0]) == "sudo" and REAPER not in words:
            _start_reaper()
        start(process, args, *more, **kwargs)
    return call


def _start_reaper() -> None:
    """Return once this driver may work as root: it has its lease, and its reaper runs."""
    with _starting:
        if not _reapers or _reapers[-1].poll() is not None:
            _reapers.append(_new_reaper())  # an earlier one keeps its pipe, whose end would kill the driver
    allowed()


def _new_reaper() -> Any:
    if not possible():
        raise _refusal("its unit or container forbids sudo")
    try:
        process = subprocess.Popen([*(["sudo", "-n"] if os.geteuid() else []), REAPER], stdin=subprocess.PIPE, stdout=LOCK, stderr=subprocess.PIPE, text=True)
    except OSError as error:
        raise _refusal(str(error)) from error
    said = []
    for line in process.stderr or ():
        if line.strip() == rootreaper.READY:
            return process
        said.append(line.strip())
    process.communicate()
    raise _refusal(f"{REAPER} does not start ({'; '.join(said[-3:])})")


def _refusal(why: str) -> Failed:
    return Failed(f"the driver needs root, but {why}: {WAY}", pb.CODE_UNSUPPORTED)
