"""An owner saves her instance, and gets it back at the other site. scripts/test/openstack/cloud/stack runs it.

She has only a member's login, and the wheel of the plugin for openstack.
"""
import argparse
import json
import shlex
import zipfile
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

import stepping
from lab import PATIENCE, Lab, expect, say, until
from nodes import TARGET
from stack_cloud import Cloud
from stack_hosts import COMPUTE_HOSTS, HOME
from stack_instance import LOCAL_ROOT, RECORD_OFFSET, RECORD_SIZE, VOLUME, Kind
from stack_point_steps import GARBAGE
from stack_points import Points
from stack_pool import NovaPool
from stack_protected import ProtectedInstance
from tools import AS_TENANT

NAME = "db"
POINT = "before-upgrade"


def run(lab: Lab, options: argparse.Namespace) -> None:
    stepping.play(lab, OwnersStory(Cloud(lab, "rbd", mirroring=options.mirroring)), options.until)


class OwnersStory:
    instance: ProtectedInstance

    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.console = cloud.console

    def steps(self) -> list[Callable[[], None]]:
        return [self.install_plugin, self.create_instance, self.save, self.overwrite, self.lose_site, self.restore, self.clean_up]

    def openstack(self, *words: str) -> str:
        script = f"{AS_TENANT} && PYTHONPATH=python openstack {shlex.join(words)} 2>&1"
        printed = self.cloud.lab.output("openstack", "sh", "-c", script).decode()
        say(f"$ openstack {shlex.join(words)}\n{printed}".rstrip())
        return printed

    def copies(self) -> Any:
        return self.cloud.tenant.get("lockstep", f"/v1/own/instances/{self.instance.id}/copies")["copies"]

    def install_plugin(self) -> None:
        lab = self.cloud.lab
        wheel, = (lab.programs / "plugin").glob("*.whl")
        with zipfile.ZipFile(wheel) as files:
            files.extractall(lab.dir / "python")

    def create_instance(self) -> None:
        self.instance = ProtectedInstance(self.cloud, NAME, Kind((LOCAL_ROOT, VOLUME)))
        self.instance.await_status("ACTIVE")
        NovaPool(self.cloud).prepare()
        self.console.type("instances", "protect", self.console.name, "--all", "--yes", "--wait")
        self.console.type("points", "set", self.console.name, "--interval", "20s")
        self.instance.write()
        self.instance.await_protected()

    def save(self) -> None:
        def has_arrived() -> bool:
            return any(copy["name"] == POINT and TARGET in copy["sites"] for copy in self.copies())

        self.openstack("server", "protection", "show", NAME)
        self.openstack("server", "recovery", "point", "create", NAME, "--name", POINT, "--wait")
        until("the saved point to reach the target", has_arrived, 2 * PATIENCE)
        say("ok   the owner has saved her running instance, and the target has the point")

    def overwrite(self) -> None:
        """The guest destroys its records and its boot sector, and the point that a failover uses has that damage."""
        points = Points(self.instance)
        for device in points.devices:
            for block in 0, RECORD_OFFSET // RECORD_SIZE:
                self.instance.ask_guest(f"echo {GARBAGE} | dd of=/dev/{device} bs={RECORD_SIZE} seek={block} conv=sync,fsync; echo done")
        damaged = points.records(TARGET, points.await_newer(TARGET, datetime.now(UTC)))
        expect(all(words == [GARBAGE] for words in damaged.values()), f"the newest point has {damaged}")

    def lose_site(self) -> None:
        self.cloud.hosts.power_off(COMPUTE_HOSTS[HOME])
        self.console.lose("node1")
        self.console.type("failover", self.console.name, TARGET, "--instances", "--hosts-off", "--enable", "--yes", "--wait")

    def restore(self) -> None:
        """The instance is asked by its ID and its floating IP from before."""
        self.instance.act("os-stop", then="SHUTOFF")
        self.openstack("server", "recovery", "point", "list", NAME)
        self.openstack("server", "recovery", "point", "restore", NAME, POINT, "--wait")
        self.instance.act("os-start", then="ACTIVE")
        self.instance.expect_running_at(TARGET)
        say("ok   at the other site, the guest has booted with the saved data, its ID and its address")

    def clean_up(self) -> None:
        listed = json.loads(self.openstack("server", "recovery", "point", "list", NAME, "-f", "json"))
        for row in listed:
            if row["Kind"] != "point":
                self.openstack("server", "recovery", "point", "delete", NAME, row["Point"])
        left = [copy for copy in self.copies() if copy["kind"] != "point"]
        expect(not left, f"the owner has not been able to delete {left}")
        say("ok   the owner has deleted her saved point and the kept writes")
