"""Holds each recovery to its dry run: an instance ends as predicted, with its data and its address, or Nova was not asked to touch it."""
from collections.abc import Sequence
from typing import Any

from lab import expect, say
from stack_cloud import Cloud
from stack_hosts import COMPUTE_HOSTS
from stack_instance import EPHEMERAL, LOCAL_ROOT, Instance

# The disks that a dry run calls lost, by the code of the loss.
LOST_DISKS = {"rebuilt": {LOCAL_ROOT, EPHEMERAL}, "ephemeral_disk": {EPHEMERAL}}


def codes(notes: Any) -> list[str]:
    return [note["code"] for note in notes or []]


class Forecast:
    def __init__(self, cloud: Cloud, instances: Sequence[Instance], *arguments: str, warnings: Sequence[str] = ()) -> None:
        """Makes a dry run with the arguments of lockstep instances list. It must have just these warnings."""
        self.cloud = cloud
        self.instances = instances
        _, plan = cloud.console.type("instances", "list", cloud.console.name, *arguments)
        expect(not plan.get("others") and codes(plan.get("warnings")) == list(warnings), f"the dry run is {plan}")
        self.verdicts = {server["name"]: server for server in plan["servers"]}
        self.actions = {instance.name: instance.actions() for instance in instances}

    def problems(self) -> dict[str, list[str]]:
        """Returns the codes of the blockers and doubts of each instance that has any."""
        found = {name: codes(verdict.get("obstacles")) + codes(verdict.get("doubts")) for name, verdict in self.verdicts.items()}
        return {name: problems for name, problems in found.items() if problems}

    def expect_problems(self, **wanted: list[str]) -> None:
        expect(self.problems() == wanted, f"the dry run finds {self.problems()}, not {wanted}: {self.verdicts}")

    def expect_untouched(self, *instances: Instance) -> None:
        for instance in instances:
            expect(instance.actions() == self.actions[instance.name], f"Nova has had requests for {instance.name}: {instance.actions()}")

    def expect_no_old_disks(self, site: str) -> None:
        for instance in self.instances:
            arrives = self.verdicts[instance.name]["outlook"] == "follows" and instance.host() != COMPUTE_HOSTS[site]
            old = set(self.cloud.ceph.nova_disks(site, instance.id)) - set(self.verdicts[instance.name].get("disks", []))
            expect(not arrives or not old, f"{instance.name} would start on its old disks {old}")

    def expect_outcome(self, run: Any, site: str) -> None:
        records = {server["name"]: server for server in self.cloud.console.records(run).values()}
        for instance in self.instances:
            verdict = self.verdicts[instance.name]
            record = records[instance.name]
            if verdict["outlook"] == "blocked":
                expect(record["state"] == "blocked", f"{instance.name} is {record}")
                continue
            expect(verdict["outlook"] == "follows", f"the dry run for {instance.name} is {verdict}")
            expect(record["state"] == "followed" and not record["problem"], f"{instance.name} is {record}")
            expect(instance.host() == verdict["new_host"] == COMPUTE_HOSTS[site], f"{instance.name} is on {instance.host()}")
            self.expect_recovered(instance, verdict, site)
        say(f"ok   at {site}: " + ", ".join(f"{name} {record['way'] or record['state']}" for name, record in sorted(records.items())))

    def expect_recovered(self, instance: Instance, verdict: Any, site: str) -> None:
        lost = set().union(*(LOST_DISKS.get(code, set()) for code in codes(verdict.get("losses"))))
        if verdict["running"]:
            instance.expect_running_at(site, lost)
            return

        status = instance.show()["status"]
        expect(status == "SHUTOFF", f"{instance.name} is {status}")
        instance.expect_data(instance.read_in_ceph(site), lost)
