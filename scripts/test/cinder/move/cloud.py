"""A real Cinder, its storage, and the three nodes that take over. It stands in for systemd and MariaDB."""
import contextlib
import datetime
import json
import os
import sqlite3
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml
from cindernode import Cinder
from deployment import BINARY, CHECKOUT, Deployment, free_ports, wait
from fill import BACKEND_NAME
from typist import Typist

HERE = Path(__file__).resolve().parent
BEGAN = time.monotonic()
READ = "python3 read-cinder.py --config-file /etc/cinder/cinder.conf --output cinder.dump"


def say(text: str) -> None:
    print(f"{time.monotonic() - BEGAN:4.0f} s  {text}", flush=True)


class Cloud(contextlib.ExitStack):
    """As a context manager, it ends all its processes."""

    def __init__(self, directory: Path) -> None:
        super().__init__()
        self.dir, self.storage, self.driver = directory, directory / "storage", directory / "driver"
        self.driver.write_text(f"#!/bin/sh\nPYTHONPATH='{HERE}' exec '{CHECKOUT}/driverhost/cinder/driver.py'\n")
        self.driver.chmod(0o700)
        (directory / "bin").mkdir()
        (directory / "bin/lockstep").symlink_to(BINARY)
        (directory / "bin/python3").symlink_to(sys.executable)
        backend = {"volume_driver": "dirdriver.DirDriver", "volume_backend_name": BACKEND_NAME, "dir_root": self.storage}
        self.cinder = Cinder(directory, self.enter_context(free_ports(1))[0], backend, host="controller", auth_strategy="noauth",
                             volume_name_template="disk-%s", storage_availability_zone="east", quota_groups=7, default_volume_type="gold")
        self.callback(self.cinder.kill)
        self.nodes = self.enter_context(contextlib.ExitStack())
        self.deployment = Deployment(directory, {})
        self.env = {"PATH": f"{directory}/bin:{os.defpath}", "HOME": str(directory), "LANG": "C.UTF-8", "LOCKSTEP_TOKEN": "admin:admin"}
        self.operator = Typist(directory, self.env, {
            "/etc/cinder/cinder.conf": str(self.cinder.config), "/etc/lockstep": str(directory),
            "--move-in": f"--move-in --driver {self.driver} --secrets {directory}/secrets"}, self.instead)

    def instead(self, line: str) -> None:
        match line.split():
            case ["systemctl", "start", "lockstep"]:
                self.start_nodes()
            case ["systemctl", "mask", "--now", "lockstep"]:
                self.nodes.close()
            case ["systemctl", "start", "cinder-api", *_]:
                self.start_cinder()
            case ["systemctl", "mask", "--now", "cinder-api" | "cinder-scheduler", *_]:
                self.stop_cinder()
            case ["systemctl", "unmask", *_]:
                pass
            case ["mariadb", "cinder", "<", file]:
                with self.database() as database:
                    database.executescript((self.dir / file).read_text())
            case _:
                raise AssertionError(f"nothing stands in for: {line}")

    @contextlib.contextmanager
    def database(self) -> Iterator[sqlite3.Connection]:
        with contextlib.closing(sqlite3.connect(self.dir / "cinder.db")) as database, database:
            database.execute("PRAGMA foreign_keys = ON")  # as in MariaDB
            yield database

    def start_cinder(self) -> None:
        def ready() -> bool:
            clusters = self.cinder.call("GET", "/v3/clusters")["clusters"]
            return bool(clusters[0]["status"] == "disabled" or self.cinder.call("GET", "/v3/scheduler-stats/get_pools")["pools"])
        self.cinder.start()
        wait("Cinder serves", ready)

    def stop_cinder(self) -> None:
        """Its last heartbeats become old at once, which saves the wait for service_down_time."""
        self.cinder.kill()
        then = f"{datetime.datetime.now(datetime.UTC) - datetime.timedelta(hours=2):%F %T.%f}"
        with self.database() as database:
            database.execute("UPDATE services SET created_at = ?, updated_at = ?", (then, then))

    def start_nodes(self) -> None:
        """Start a new deployment with the output of `config import`. The third node only votes."""
        converted = self.dir / "lockstep.yaml"
        settings = yaml.safe_load(converted.read_text())
        converted.unlink()
        backend, = settings.pop("backends")
        backend["options"]["identities"] = {site: f"directory {site}" for site in backend["options"]["identities"]}
        settings["auth"] = {"mode": "noauth", "admins": ["admin"]}
        self.nodes.close()
        directory = Path(tempfile.mkdtemp(prefix="nodes", dir=self.dir))
        self.deployment = self.nodes.enter_context(Deployment(directory, {"node1": backend, "node2": backend, "node3": None}, **settings))
        self.node = self.deployment.nodes["node1"]
        self.env["LOCKSTEP_ADDR"] = ",".join(node.url for node in self.deployment.nodes.values())
        wait("both members have registered", lambda: len(self.node.call("GET", "/v3/os-services")["services"]) == 2)

    def lockstep(self, arguments: str) -> Any:
        """Run a command that must succeed, and return its result."""
        self.operator.line(f"lockstep {arguments} -o json > result.json")
        return json.loads((self.dir / "result.json").read_text())

    def progress(self) -> Any:
        """Return the phase of the move, and the count and the digest of the records."""
        return wait("a node answers", lambda: self.node.call("GET", "/v1/move"))

    def files(self, pattern: str = "**/*") -> dict[Path, int]:
        """Return when each file of the storage last changed in any way."""
        return {path: path.stat().st_ctime_ns for path in self.storage.glob(pattern)}
