"""The control plane is lost with the site, and starts again from an older copy of its databases. scripts/test/openstack/cloud/stack runs it."""
import argparse
import copy
import json
import re
from collections.abc import Callable
from typing import Any

import stepping
from console import Console
from lab import PATIENCE, Lab, expect, say, until
from nodes import TARGET
from stack_cloud import Cloud
from stack_controllers import Controllers
from stack_instance import VOLUME, Instance, Kind
from suite_stack import HOME_HOST, INCOMPLETE, Story
from tools import AS_ADMIN

KINDS = {
    "unchanged": Kind((VOLUME,)),
    "attached": Kind((VOLUME,)),
    "detached": Kind((VOLUME, VOLUME)),
    "deleted": Kind((VOLUME,)),
}


def run(lab: Lab, options: argparse.Namespace) -> None:
    token = create_emergency_token(lab)
    stepping.play(lab, ControllersStory(Cloud(lab, "rbd"), token), options.until)


def create_emergency_token(lab: Lab) -> str:
    """The nodes must not run yet."""
    command = "security", "token", "create", "--user", "oncall", "--role", "operator", "-o", "json"
    created = json.loads(lab.output("token", lab.programs / "lockstep", *command))
    path = lab.dir / "tokens.yaml"
    path.write_text(json.dumps({"tokens": [created["entry"]]}))
    lab.values["emergency_tokens"] = path
    return str(created["token"])


class ControllersStory(Story):
    kinds = KINDS

    def __init__(self, cloud: Cloud, emergency_token: str) -> None:
        super().__init__(cloud)
        self.controllers = Controllers(cloud.lab)
        operator = copy.copy(cloud.admin)
        operator.token = emergency_token
        self.on_call = Console(operator, cloud.ceph)

    def steps(self) -> list[Callable[[], None]]:
        return [self.create_instances, self.controllers.copy_databases, self.change_after_the_copy, self.lose_site_and_controllers,
                self.controllers.start_from_copy, self.expect_recovery, self.follow_the_advice, self.complete_the_run]

    def change_after_the_copy(self) -> None:
        attached = self.instances["attached"]
        attached.attach("vdb", attached.create_volume(None))
        self.volume = self.instances["detached"].detach("vdb")
        self.cloud.await_volume(self.volume, "available")
        self.deleted = self.instances.pop("deleted")
        self.deleted.delete()
        self.created = Instance(self.cloud, "created", Kind((VOLUME,)))
        self.created.await_status("ACTIVE")
        self.created.write()

        self.created.await_replicas(TARGET)
        self.await_replicas(TARGET)

    def lose_site_and_controllers(self) -> None:
        self.cloud.hosts.power_off(HOME_HOST)
        self.controllers.lose()
        self.console.lose("node1")

        _, self.run = self.on_call.type("failover", self.console.name, TARGET, "--instances", "--hosts-off", "--enable", "--yes")
        until("the volumes to switch", lambda: self.on_call.cluster()["active_backend_id"] == TARGET, 2 * PATIENCE)
        expect(self.run_state() == "running", f"the run does not wait for Nova: {self.on_call.cluster()['run']}")
        say("ok   the volumes have switched without Keystone and Nova")

    def run_state(self) -> str:
        return str(self.on_call.get(f"/v1/runs/{self.run['id']}")["state"])

    def expect_recovery(self) -> None:
        until("the run to rest", lambda: self.run_state() != "running", 5 * PATIENCE)
        records = self.on_call.records(self.run)
        for instance in self.instances.values():
            expect(records[instance.id]["state"] == "followed", f"{instance.name} is {records[instance.id]}")
            instance.expect_running_at(TARGET)
        self.cloud.await_volume(self.volume, "available")

        for instance in self.deleted, self.created:
            expect(records[instance.id]["state"] == "blocked", f"{instance.name} is {records[instance.id]}")
        expect("evacuate" not in self.deleted.actions(), "the deleted instance was evacuated")
        say("ok   the instances have the volumes of the log, and those that Nova has missed are named")

    def follow_the_advice(self) -> None:
        records = self.on_call.records(self.run)
        for instance in self.deleted, self.created:
            self.type_advice(records[instance.id])
        self.on_call.type("history", "runs", "retry", self.run["id"], "--wait", codes=(0, INCOMPLETE))

        until("the deleted instance to go again", lambda: not self.deleted.exists())
        for instance in self.deleted, self.created:
            self.cloud.await_volume(instance.volumes["vda"], "available")
        self.created.expect_data(self.created.read_in_ceph(TARGET), lost=set())
        say("ok   the advised commands have ended both instances, and have kept their volumes")

    def complete_the_run(self) -> None:
        """Neutron misses the move of a gateway that OVN has made before Neutron's start. The instances have answered through it."""
        problems = [record["problem"] for record in self.on_call.records(self.run).values() if record.get("unreachable")]
        if problems:
            expect(all("Neutron has missed the move" in problem for problem in problems), f"the run says {problems}")
            self.on_call.type("history", "runs", "skip", self.run["id"], "--yes", "--wait", codes=(INCOMPLETE,))
        expect(self.run_state() == "done", f"the run is {self.on_call.cluster()['run']}")

    def type_advice(self, record: Any) -> None:
        commands = re.findall("run `(openstack [^`]+)`", record["problem"])
        expect(commands, f"the run names no command: {record}")
        say(commands[0])
        self.cloud.lab.output("advice", "sh", "-c", f"{AS_ADMIN} && {commands[0]}")
