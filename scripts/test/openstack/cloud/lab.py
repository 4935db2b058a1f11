"""The folder, ports and processes of one run."""
import os
import random
import secrets
import shutil
import socket
import string
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TypeVar

HERE = Path(__file__).resolve().parent
BEGAN = time.monotonic()
PATIENCE = 120  # seconds for one step
T = TypeVar("T")


class Failed(Exception):
    """An expectation was not met."""


def say(text: str) -> None:
    print(f"{time.monotonic() - BEGAN:4.0f} s  {text}\n", end="", flush=True)


def expect(true: object, otherwise: str) -> None:
    if not true:
        raise Failed(otherwise)


def until(what: str, get: Callable[[], T | None], patience: float = PATIENCE) -> T:
    """Returns the first result of get that is true."""
    end, pause = time.monotonic() + patience, 0.1
    while not (got := get()):
        expect(time.monotonic() < end, f"waited {patience} s for {what}")
        time.sleep(pause)
        pause = min(pause * 2, 1)
    return got


def python(script: str, *args: str | Path) -> list[str | Path]:
    """Returns the command that runs a script of this folder."""
    return [sys.executable, "-W", "ignore", HERE / script, *args]


def free_ports() -> Iterator[int]:
    """Yields ports below those that the kernel gives to outgoing connections."""
    for port in range(random.randrange(10000, 19000), 20000):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        yield port


class Values(dict[str, object]):
    """What the files in etc refer to. NAME_port becomes a free port when it is first used."""

    ports = free_ports()

    def __missing__(self, key: str) -> object:
        if not key.endswith("_port"):
            raise KeyError(key)
        return self.setdefault(key, next(self.ports))


class Lab:
    def __init__(self, programs: Path, name: str) -> None:
        self.programs, self.logs = programs, programs / "cloud" / name
        shutil.rmtree(self.logs, ignore_errors=True)
        self.logs.mkdir(parents=True)
        os.umask(0o077)
        self.dir = Path(tempfile.mkdtemp(prefix="cloud"))
        self.password = secrets.token_hex(12)
        self.values = Values(dir=self.dir, logs=self.logs, password=self.password)
        self.ceph = os.environ.get("LOCKSTEP_CEPH")  # set by scripts/testenv/ceph
        # Nothing of the caller's own cloud, proxy or Python may reach the lab.
        os.environ.clear()
        os.environ.update(PATH="/usr/sbin:/usr/bin:/sbin:/bin", LANG="C.UTF-8", HOME=str(self.dir), TMPDIR=str(self.dir))
        self.names: dict[str, object] = {}  # what scripts/test/openstack/cloud/held can refer to
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.started: dict[str, tuple[tuple[str | Path, ...], dict[str, str]]] = {}
        # All processes join the group of the anchor. The sweeper waits for the end of its input,
        # which comes even if this process is killed.
        self.anchor = subprocess.Popen(["sleep", "infinity"], process_group=0)
        sweep = 'read -r; kill -KILL -- "-$0"; rm -rf "$1" 2>/dev/null || { sleep 2; rm -rf "$1"; }'
        self.sweeper = subprocess.Popen(["bash", "-c", sweep, str(self.anchor.pid), self.dir], stdin=subprocess.PIPE, process_group=0)

    def __enter__(self) -> "Lab":
        return self

    def __exit__(self, *_: object) -> None:
        for name in list(self.running):
            self.kill(name)
        self.sweeper.communicate()
        self.anchor.wait()

    def port(self, name: str) -> str:
        return str(self.values[name + "_port"])

    def url(self, name: str) -> str:
        return "http://127.0.0.1:" + self.port(name)

    def render(self, name: str, to: str = "", **more: object) -> Path:
        """Copies a file of etc into the lab, with its values filled in."""
        path = self.dir / (to or name)
        path.write_text(string.Template((HERE / "etc" / name).read_text()).substitute(self.values, **more))
        return path

    def log(self, name: str) -> str:
        return (self.logs / f"{name}.log").read_text(errors="replace")

    def spawn(self, name: str, *command: str | Path, piped: bool = False, env: dict[str, str] | None = None) -> subprocess.Popen[bytes]:
        with open(self.logs / f"{name}.log", "ab") as log:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE if piped else log, stderr=log,
                                    cwd=self.dir, env={**os.environ, **(env or {})}, process_group=self.anchor.pid)

    def start(self, name: str, *command: str | Path, **env: str) -> None:
        """Starts a server. It ends with the calling thread even if it leaves the process group, as Glance does."""
        self.running[name] = self.spawn(name, "setpriv", "--pdeathsig=KILL", *command, env=env)
        self.started[name] = command, env

    def revive(self, name: str) -> None:
        """Starts a killed server again."""
        command, env = self.started[name]
        self.start(name, *command, **env)

    def kill(self, name: str) -> None:
        process = self.running.pop(name)
        process.kill()
        process.wait()

    def output(self, name: str, *command: str | Path) -> bytes:
        """Runs a command that must succeed."""
        process = self.spawn(name, *command, piped=True)
        printed, _ = process.communicate(timeout=5 * PATIENCE)  # it may wait for a run
        expect(process.returncode == 0, f"{name} has failed:\n{self.log(name)[-2000:]}")
        return printed

    def wait(self, what: str, get: Callable[[], T | None]) -> T:
        """Is until for servers that start: it tolerates refused connections, but not that one ends."""
        def attempt() -> T | None:
            for name, process in self.running.items():
                if process.poll() is not None:
                    raise Failed(f"{name} has ended:\n{self.log(name)[-2000:]}")
            try:
                return get()
            except OSError:
                return None
        return until(what, attempt, 3 * PATIENCE)
