"""Starts real Lockstep nodes on loopback, and asks them what Nova and an operator would ask."""
import contextlib
import fcntl
import json
import os
import pathlib
import random
import socket
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
import uuid
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

CHECKOUT = pathlib.Path(__file__).resolve().parents[4]
BINARY = pathlib.Path(os.environ.get("LOCKSTEP", CHECKOUT / "bin/lockstep"))
BACKEND, CLUSTER = "array", "prod@array"
PATIENCE = 300.0  # seconds; on a busy machine, Cinder alone takes over a minute to load

Record = dict[str, Any]
T = TypeVar("T")


class Refused(AssertionError):
    """The API has answered with an error."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(text)
        self.status = status


def wait(what: str, look: Callable[[], T | None], seconds: float = PATIENCE) -> T:
    """Return the first true result of look. A node that does not answer yet is no error."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            if found := look():
                return found
            last = repr(found)
        except OSError as error:
            last = str(error)
        except Refused as error:
            if error.status != 503:
                raise
            last = str(error)
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {seconds:.0f}s until {what}; last: {last}")
        time.sleep(0.2)


@contextlib.contextmanager
def free_ports(count: int) -> Iterator[range]:
    """Claim up to 100 ports with the locks of scripts/internal/freeport, so that other suites can run meanwhile."""
    locks = pathlib.Path(tempfile.gettempdir(), f"lockstep-ports-{os.getuid()}")
    locks.mkdir(0o700, exist_ok=True)
    blocks = range(10_000, 32_000, 100)
    for first in random.sample(blocks, len(blocks)):
        with open(locks / str(first), "a") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                for port in range(first, first + count):
                    for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
                        with socket.socket(type=kind) as probe:
                            probe.bind(("127.0.0.1", port))
            except OSError:
                continue
            yield range(first, first + count)
            return
    raise OSError(f"no {count} free ports")


def hosted(options: Record, program: pathlib.Path = CHECKOUT / "driverhost/cinder/driver.py") -> Record:
    """Return a backend for a driver of Cinder. Its sites are named after their backend ids."""
    targets = [device["backend_id"] for device in options.get("replication_device", [])]
    return {"name": BACKEND, "cluster": CLUSTER, "driver": str(program), "targets": targets,
            "options": {"identities": {site: f"storage of {site}" for site in ["default", *targets]}, **options}}


class Node:
    """One agent. Its files stay when it ends, so it can start again."""

    def __init__(self, name: str, directory: pathlib.Path, config: Record) -> None:
        self.name, self.host, self.url = name, f"{name}@{BACKEND}", "http://" + config["api"]["listen"]
        self.member = bool(config["backends"])
        self.config, self.log = directory / f"{name}.yaml", directory / f"{name}.log"
        self.config.touch(0o600)
        self.config.write_text(json.dumps(config))
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([BINARY, "agent", "--config", self.config], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self) -> None:
        """End the agent without warning. Its driver must end by itself."""
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(30)
        self.kill()

    def call(self, method: str, path: str, body: Record | None = None) -> Record:
        """Ask the API as an administrator."""
        if not self.process or self.process.poll() is not None:
            raise AssertionError(f"{self.name} does not run")
        headers = {"X-Auth-Token": "admin:admin", "Content-Type": "application/json", "OpenStack-API-Version": "volume 3.54"}
        request = urllib.request.Request(self.url + path, None if body is None else json.dumps(body).encode(), headers, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE) as answer:
                text = answer.read()
        except urllib.error.HTTPError as error:
            with error:
                raise Refused(error.code, f"{method} {path} at {self.name}: {error.code} {error.read().decode()}") from None
        return json.loads(text) if text.startswith(b"{") else {}

    def create_type(self, name: str, specs: dict[str, str]) -> str:
        return self.call("POST", "/v3/types", {"volume_type": {"name": name, "extra_specs": specs}})["volume_type"]["id"]

    def volume(self, id: str) -> Record | None:
        try:
            return self.call("GET", f"/v3/volumes/{id}")["volume"]
        except Refused as error:
            if error.status != 404:
                raise
            return None

    def await_volume(self, id: str, status: str | None) -> None:
        """Wait for a status, or with None until the volume is gone. An error ends the wait."""
        def reached() -> bool:
            now = (self.volume(id) or {}).get("status")
            if now != status and str(now).startswith("error"):
                raise AssertionError(f"volume {id} is in {now}: {self.call('GET', f'/v1/volumes/{id}')}")
            return now == status
        wait(f"volume {id} is {status or 'gone'}", reached)

    def create_volume(self, volume_type: str, **fields: Any) -> str:
        id = self.call("POST", "/v3/volumes", {"volume": {"size": 1, "volume_type": volume_type, **fields}})["volume"]["id"]
        self.await_volume(id, "available")
        return id

    def delete_volume(self, id: str) -> None:
        self.call("DELETE", f"/v3/volumes/{id}")
        self.await_volume(id, None)

    def attach(self, volume_id: str, host: str = "compute1") -> Record:
        """Attach a volume to a new server, and return the attachment."""
        connector = {"host": host, "initiator": f"iqn.2026-01.org.example:{host}", "ip": "127.0.0.1", "multipath": False}
        asked = {"volume_uuid": volume_id, "instance_uuid": str(uuid.uuid4()), "connector": connector}
        attachment = self.call("POST", "/v3/attachments", {"attachment": asked})["attachment"]
        self.call("POST", f"/v3/attachments/{attachment['id']}/action", {"os-complete": {}})
        return attachment

    def detach(self, attachment: Record) -> None:
        self.call("DELETE", f"/v3/attachments/{attachment['id']}")

    def fail_over(self, target: str) -> Record:
        """Force a failover of the cluster, and return its record when it has ended, in whichever way."""
        asked = {"cluster": CLUSTER, "backend_id": target, "mode": "forced", "allow_working_site": True, "reason": "test"}
        id = self.call("POST", "/v1/failovers", asked)["id"]

        def ended() -> Record | None:
            failover = self.call("GET", f"/v1/failovers/{id}")
            return failover if failover["phase"] in ("done", "failed", "aborted") else None
        return wait(f"the failover to {target} ends", ended)


class Deployment:
    """Nodes that all vote. As a context manager, it starts them and ends them."""

    def __init__(self, directory: pathlib.Path, backends: dict[str, Record | None], **settings: Any) -> None:
        """Take the backend of each node, or None for one that only votes. Settings replace keys of each configuration."""
        self.directory, self.backends, self.settings = directory, backends, settings
        self.nodes: dict[str, Node] = {}
        self.stack = contextlib.ExitStack()
        self.retains = True  # as every new deployment

    def __enter__(self) -> "Deployment":
        with contextlib.ExitStack() as stack:
            ports = iter(stack.enter_context(free_ports(3 * len(self.backends))))
            listen = {name: {part: f"127.0.0.1:{next(ports)}" for part in ("api", "raft", "gossip")} for name in self.backends}
            for name in self.backends:
                self.nodes[name] = node = Node(name, self.directory, self.configuration(name, listen))
                stack.callback(node.stop)
                node.start()
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def configuration(self, name: str, listen: dict[str, dict[str, str]]) -> Record:
        backend, own = self.backends[name], listen[name]
        return {
            "node": name, "deployment": "hosted", "data_dir": str(self.directory / name), "bootstrap_expect": len(listen),
            "api": {"listen": own["api"]},
            "raft": {"listen": own["raft"]},
            "gossip": {"listen": own["gossip"], "join": [theirs["gossip"] for theirs in listen.values() if theirs is not own]},
            "failover": {"attempts": 2}, "backends": [backend] if backend else [], **self.settings}

    def members(self) -> list[Node]:
        """Return the nodes that have a backend and should be running."""
        return [node for node in self.nodes.values() if node.member and node.process]

    def await_serving(self) -> None:
        """Wait until each of those members is ready, and its driver knows the committed site."""
        def serves(node: Node) -> bool:
            node.call("GET", "/readyz")
            clusters = node.call("GET", "/v1/clusters")["clusters"]
            return any(member["host"] == node.host and member["state"] == "current" for cluster in clusters for member in cluster["members"])
        for node in self.members():
            wait(f"{node.name} serves", lambda: serves(node))
        if self.retains and self.members():
            self.stop_retaining()

    def stop_retaining(self) -> None:
        """Let a deletion reach the driver at once, as in Cinder. An unfinished import refuses that."""
        with contextlib.suppress(Refused):
            self.members()[0].call("PUT", "/v1/retention", {"scope": "none"})
            self.retains = False

    def logs(self, lines: int = 40) -> str:
        """Return the end of each node's log, for the report of a failure. The test knows its own requests."""
        report = []
        for node in self.nodes.values():
            kept = [line for line in node.log.read_text(errors="replace").splitlines() if "audited request" not in line]
            report += [f"--- {node.name}", *kept[-lines:]]
        return "\n".join(report)
