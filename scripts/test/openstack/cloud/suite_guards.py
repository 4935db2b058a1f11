"""A site of the real cloud is cut off. Its guard stops the guests, and a policy recovers them. scripts/test/openstack/cloud/stack runs it."""
import argparse
from collections.abc import Callable
from typing import Any

import stepping
from console import REFUSED
from lab import PATIENCE, Lab, expect, say, until
from nodes import TARGET
from stack_cloud import Cloud
from stack_gateway import Gateway
from stack_hosts import COMPUTE_HOSTS, HOME
from stack_instance import LOCAL_ROOT, SWAP, VOLUME, Instance, Kind
from stack_pool import NovaPool
from stack_protected import ProtectedInstance
from suite_stack import HOME_HOST, Story

KINDS = {
    "db": Kind((VOLUME, SWAP, VOLUME), flavor="swap"),
    "rebooted": Kind((VOLUME,)),
    "spare": Kind((VOLUME,)),
}
STOPPED, GONE = "T", ""  # states of a process


def run(lab: Lab, options: argparse.Namespace) -> None:
    mirroring = options.mirroring if options.images == "rbd" else None
    stepping.play(lab, GuardedStory(Cloud(lab, options.images, guards=True, mirroring=mirroring)), options.until)


class GuardedStory(Story):
    kinds = KINDS

    def steps(self) -> list[Callable[[], None]]:
        protection = [self.protect_an_instance] if self.in_pool else []
        return [self.enforce, self.create_instances, *protection, self.rehearse, self.arm_policy, self.isolate_site, self.reconnect_host,
                self.refuse_a_fenced_host, self.return_home]

    def guards(self) -> dict[str, Any]:
        return {guard["host"]: guard for guard in self.console.get("/v1/guards")["guards"]}

    def process_state(self, instance: Instance) -> str:
        """Returns the state of an instance's QEMU process on the first host, without asking libvirt."""
        listed = self.cloud.hosts.run(HOME_HOST, "ps -eww -o state,args").splitlines()
        states = [line[0] for line in listed if "qemu-system" in line and f"-uuid {instance.id}" in line]
        return "".join(states)

    def running_instances(self) -> list[Instance]:
        return [instance for name, instance in self.instances.items() if name != "spare"]

    def guarded_processes(self) -> set[str]:
        return {self.process_state(instance) for instance in self.running_instances()}

    def expect_no_reset(self) -> None:
        for host in COMPUTE_HOSTS.values():
            expect("would reset the host" not in self.cloud.lab.log(f"{host}-guard"), f"the watchdog of {host} has expired")

    def enforce(self) -> None:
        until("the guards to prove themselves", lambda: all(g["confirmed"] and not g.get("problem") for g in self.guards().values()))
        self.console.type("guard", "enforce", "--all")
        expect([g["enforcing"] for g in self.guards().values()] == [True, True], f"the guards are {self.guards()}")

    def protect_an_instance(self) -> None:
        """It has no volume, so the guard must recognize it by its disk in Nova's pool."""
        instance = ProtectedInstance(self.cloud, "protected", Kind((LOCAL_ROOT,)))
        instance.await_status("ACTIVE")
        instance.write()
        self.cloud.tenant.must("nova", "POST", f"/servers/{instance.id}/metadata", {"metadata": {"dr": "yes"}})
        NovaPool(self.cloud).prepare()
        self.console.type("instances", "protect", self.console.name, "--property", "dr=yes", "--yes", "--wait")
        until("the guards to confirm their orders", lambda: all(g["confirmed"] for g in self.guards().values()))
        self.instances[instance.name] = instance

    def rehearse(self) -> None:
        self.cloud.hosts.run(HOME_HOST, f"{self.cloud.lab.programs}/lockstep guard rehearse --yes")
        for instance in self.running_instances():
            before = instance.records
            expect(instance.read_in_guest() == before, f"{instance.name} has not continued where it was paused")
            instance.await_status("ACTIVE")
            instance.write()
        say("ok   the guests continue after a rehearsal")

    def arm_policy(self) -> None:
        name = self.console.name
        self.await_replicas(TARGET)
        self.console.type("drill", name, TARGET, "--yes", "--wait")
        self.console.type("rpo", "set", name, "--rpo", "10m")
        self.console.type("auto", "set", "home", "--clusters", name, "--to", TARGET, "--site", HOME, "--mode", "on", "--instances", "--enable")
        self.console.await_policy("ready")

    def isolate_site(self) -> None:
        """The compute host keeps its power, and no hook can reach it."""
        def run_has_ended() -> Any:
            run = self.console.cluster()["run"]
            return run if run["kind"] == "failover" and run["state"] != "running" else None

        forecast = self.forecast(TARGET)
        forecast.expect_problems()
        self.local = Instance(self.cloud, "local", Kind((LOCAL_ROOT,)))
        self.local.await_status("ACTIVE")
        if self.in_pool:
            until("the guard to spare the unselected instance",
                  lambda: self.local.id in self.cloud.hosts.run(HOME_HOST, "cat /var/lib/lockstep-guard/commitment.json"))
        Gateway(self.cloud).prefer(HOME)

        self.cloud.hosts.set_link(HOME_HOST, "down")
        self.console.lose("node1")
        until("the guard to stop the guests", lambda: self.guarded_processes() == {STOPPED})
        expect(not self.console.get("/v1/failovers")["failovers"], "a failover has begun before the guests have stopped")
        say("ok   the guests have stopped before any failover")
        self.cloud.tenant.must("nova", "POST", f"/servers/{self.instances['rebooted'].id}/action", {"reboot": {"type": "HARD"}})

        self.console.await_policy("acting", "disarmed")
        run: Any = until("the policy's run", run_has_ended, 5 * PATIENCE)
        expect(run["policy"] == "home" and run["fenced_hosts"] == [HOME_HOST], f"the run is {run}")
        forecast.expect_outcome(run, TARGET)
        expect(self.guarded_processes() == {STOPPED}, f"the old guests are {self.guarded_processes()}")
        self.expect_no_reset()

    def reconnect_host(self) -> None:
        self.cloud.hosts.set_link(HOME_HOST, "up")
        until("the guard to confirm its fence", lambda: self.guards()[HOME_HOST]["confirmed"])
        expect(self.guarded_processes() == {GONE}, f"the old guests are {self.guarded_processes()}")
        expect(self.process_state(self.local) not in (STOPPED, GONE), "the guest that does not fail over does not run")
        expect(not self.cloud.hosts.run(HOME_HOST, "pgrep -f '[n]ova.cmd.compute' || :"), "on_fence has not stopped nova-compute")
        say("ok   the fenced host has destroyed the old guests that can write to replicated data")

    def refuse_a_fenced_host(self) -> None:
        self.cloud.lab.revive("node1")
        self.cloud.ceph.control("start", HOME)
        forecast = self.forecast(HOME, "--mode", "planned")
        expect(all(forecast.problems().get(name) for name in self.instances), f"the dry run promises a fenced host: {forecast.verdicts}")
        self.fail_over(HOME, "--instances", "--mode", "planned", codes=(REFUSED,))
        forecast.expect_untouched(*self.instances.values())
        say("ok   a failback to the fenced host has stopped nothing")

    def return_home(self) -> None:
        self.fail_back_guided()
        expect(self.guards()[HOME_HOST]["mode"] != "fenced", f"the guards are {self.guards()}")
        self.console.await_policy("ready")
        self.expect_no_reset()
