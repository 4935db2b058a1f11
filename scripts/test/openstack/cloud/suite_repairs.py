"""Nova fails migrations, unshelves and evacuations, and the advised commands recover the guests. scripts/test/openstack/cloud/stack runs it."""
import argparse
from collections.abc import Callable
from typing import Any

import stepping
from lab import PATIENCE, Lab, expect, say, until
from nodes import TARGET
from stack_cloud import Cloud
from stack_hosts import COMPUTE_HOSTS, HOME
from stack_instance import LOCAL_ROOT, VOLUME, Instance, Kind
from stack_pool import NovaPool
from stack_protected import ProtectedInstance
from suite_stack import INCOMPLETE


def run(lab: Lab, options: argparse.Namespace) -> None:
    stepping.play(lab, RepairStory(Cloud(lab, "rbd", mirroring=options.mirroring)), options.until)


class RepairStory:
    migrated: ProtectedInstance
    shelved: Instance

    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.console = cloud.console
        self.pool = NovaPool(cloud)

    def steps(self) -> list[Callable[[], None]]:
        return [self.create_instances, self.fail_a_migration, self.start_by_hand_and_recover, self.fail_the_failback, self.retry,
                self.fail_evacuations, self.remove_the_leftover_guest]

    def create_instances(self) -> None:
        self.console.choose_newest_writes()
        self.migrated = ProtectedInstance(self.cloud, "migrated", Kind((LOCAL_ROOT, VOLUME)))
        self.shelved = Instance(self.cloud, "shelved", Kind((VOLUME,)))
        self.pool.prepare()
        for instance in self.migrated, self.shelved:
            instance.await_status("ACTIVE")
        self.console.type("instances", "protect", self.console.name, "--all", "--yes", "--wait")

    def switch_without_chassis(self, site: str) -> str:
        """Begins a planned failover, and stops the destination's ovn-controller once the migration has begun. Returns the run."""
        for instance in self.migrated, self.shelved:
            instance.write()
        if self.console.cluster()["old_sites"]:
            self.console.type("reprotect", self.console.name, site, "--yes", "--wait")
        self.migrated.await_protected()
        self.console.ready(site)
        self.console.type("failover", self.console.name, site, "--instances", "--mode", "planned", "--enable", "--yes")
        until("the migration", lambda: (self.migrated.show()["OS-EXT-STS:task_state"] or "").startswith("resize"), 3 * PATIENCE)
        self.cloud.hosts.run(COMPUTE_HOSTS[site], "ovn-appctl -t /run/ovn/ovn-controller.*.ctl exit")
        return str(self.console.cluster()["run"]["id"])

    def restore_chassis(self, site: str) -> None:
        host = COMPUTE_HOSTS[site]
        self.cloud.hosts.start_ovn_controller(host)
        until(f"the agent of {host}", lambda: any(a["alive"] for a in self.cloud.admin.get("neutron", f"/agents?host={host}")["agents"]))

    def fail_next_start(self, instance: Instance, site: str) -> None:
        self.cloud.hosts.run(COMPUTE_HOSTS[site], f"touch /run/fail-{instance.id}")

    def volume_status(self) -> str:
        return self.cloud.volume_status(self.migrated.volumes["vdb"])

    def await_run(self, run: str) -> Any:
        until("the run to rest", lambda: self.console.get(f"/v1/runs/{run}")["state"] != "running", 3 * PATIENCE)
        return self.console.get(f"/v1/runs/{run}")

    def expect_recovered(self, site: str) -> None:
        for instance in self.migrated, self.shelved:
            instance.await_status("ACTIVE")
            expect(instance.host() == COMPUTE_HOSTS[site], f"{instance.name} is on {instance.host()}")
            instance.expect_running_at(site)
        expect(self.volume_status() == "in-use", f"the volume is {self.volume_status()}")
        expect("shelve" not in self.migrated.actions(), "the instance with protected disks was shelved")
        with self.pool.image(site, self.migrated.root) as root:
            expect("nova-resize" not in [snapshot["name"] for snapshot in root.list_snaps()], "Nova's snapshot is left")

    def fail_a_migration(self) -> None:
        """The run is cancelled, so that it repairs nothing."""
        self.fail_next_start(self.shelved, TARGET)
        run = self.switch_without_chassis(TARGET)
        self.console.type("history", "runs", "cancel", run, "--yes")
        until("the migration to fail", lambda: self.migrated.show()["status"] == "ERROR" and not self.migrated.show()["OS-EXT-STS:task_state"])
        left = self.migrated.host(), self.volume_status()
        expect(left == (COMPUTE_HOSTS[TARGET], "attaching"), f"the migration has left {left}")
        say("the instance is in ERROR at the target, and its volume is attaching")

    def start_by_hand_and_recover(self) -> None:
        self.restore_chassis(TARGET)
        self.cloud.admin.must("neutron", "PUT", f"/ports/{self.migrated.port}", {"port": {"binding:host_id": COMPUTE_HOSTS[TARGET]}})
        self.cloud.tenant.must("nova", "POST", f"/servers/{self.migrated.id}/action", {"reboot": {"type": "HARD"}})
        until("the reboot", lambda: self.migrated.show()["status"] == "ACTIVE")
        before = self.migrated.actions()

        self.console.type("instances", "recover", self.console.name, "--yes", "--wait")
        expect(self.migrated.actions() == before, f"the running instance has got {self.migrated.actions()[:-len(before)]}")
        expect(self.shelved.actions().count("unshelve") > 1, "no unshelve has failed")
        self.expect_recovered(TARGET)
        say("ok   the instance that an operator has started keeps running, and a failed unshelve is repeated")

    def fail_the_failback(self) -> None:
        stopped = self.await_run(self.switch_without_chassis(HOME))
        record = self.console.records(stopped)[self.migrated.id]
        expect(record["state"] == "failed" and "cannot bind port" in record["problem"], f"the instance is {record}")
        say(f"the run says: {record['problem']}")

    def retry(self) -> None:
        self.restore_chassis(HOME)
        self.console.type("history", "runs", "retry", self.console.cluster()["run"]["id"], "--wait")
        self.expect_recovered(HOME)
        say("ok   a retry has bound the port, and has started the instance where its migration had failed")

    def fail_evacuations(self) -> None:
        if self.console.cluster()["old_sites"]:
            self.console.type("reprotect", self.console.name, TARGET, "--yes", "--wait")
        self.migrated.await_protected()
        for instance in self.migrated, self.shelved:
            instance.await_replicas(TARGET)
            self.fail_next_start(instance, TARGET)
        self.cloud.hosts.power_off(COMPUTE_HOSTS[HOME])
        self.console.lose("node1")
        self.console.type("failover", self.console.name, TARGET, "--instances", "--hosts-off", "--enable", "--yes", "--wait", codes=(INCOMPLETE,))

    def remove_the_leftover_guest(self) -> None:
        """The failed failback has left a guest on the target's host, which Nova therefore refuses."""
        run = self.console.cluster()["run"]
        record = self.console.records(run)[self.migrated.id]
        expect(record["state"] == "blocked" and "virsh undefine" in record["problem"], f"the instance is {record}")
        self.cloud.hosts.run(COMPUTE_HOSTS[TARGET], f"virsh undefine {self.migrated.id}")
        self.console.type("history", "runs", "retry", run["id"], "--wait")

        for instance, evacuations in (self.migrated, 3), (self.shelved, 2):
            expect(instance.actions().count("evacuate") == evacuations, f"the first start of {instance.name} has not failed: {instance.actions()}")
        self.expect_recovered(TARGET)
        say("ok   failed evacuations are repeated")
