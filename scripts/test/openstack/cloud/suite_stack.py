"""Linux guests on Nova's libvirt driver, with Neutron and two Ceph clusters, go through failovers and failbacks. scripts/test/openstack/cloud/stack runs it."""
import argparse
import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import stack_predictions
import stepping
from console import REFUSED
from lab import PATIENCE, Lab, expect, say, until
from nodes import TARGET
from stack_cloud import Cloud
from stack_gateway import Gateway
from stack_hosts import COMPUTE_HOSTS, HOME
from stack_instance import EPHEMERAL, LOCAL_ROOT, SWAP, VOLUME, Instance, Kind
from stack_moves import Forecast
from tools import AS_ADMIN, type_from_manual

INCOMPLETE = 4  # exit code of a run that has left an instance behind
HOME_HOST = COMPUTE_HOSTS[HOME]
KINDS = {
    "db": Kind((VOLUME, SWAP, VOLUME), flavor="swap", config_drive=True),
    "uefi": Kind((VOLUME,), image="uefi"),
    "scratch": Kind((VOLUME, EPHEMERAL), flavor="ephemeral"),
    "web": Kind((LOCAL_ROOT, VOLUME)),
    "spare": Kind((VOLUME,)),
    "sleeper": Kind((VOLUME, SWAP), flavor="swap"),
}


def run(lab: Lab, options: argparse.Namespace) -> None:
    stepping.play(lab, Story(Cloud(lab, options.images)), options.until)


class Story:
    kinds = KINDS

    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.console = cloud.console
        self.in_pool = cloud.images_type == "rbd"
        self.instances: dict[str, Instance] = {}

    def steps(self) -> list[Callable[[], None]]:
        moves = [self.switch_over, self.fail_back, self.lose_site, self.repair_site, self.lose_only_the_storage]
        if not self.in_pool:
            return [self.create_instances, *moves]

        # The predictions do not depend on Nova's disks, so one run has them.
        predictions = stack_predictions.Predictions(self.cloud, self.instances)
        return [self.create_instances, self.refuse_to_lose_an_ephemeral_disk, *predictions.steps(), *moves]

    def create_instances(self) -> None:
        def boot(name: str) -> Instance:
            instance = Instance(self.cloud, name, self.kinds[name])
            instance.await_status("ACTIVE")
            instance.write()
            if name in ("spare", "sleeper"):
                instance.act("os-stop", then="SHUTOFF")
            return instance

        self.console.choose_newest_writes()
        self.instances.update(zip(self.kinds, ThreadPoolExecutor(3).map(boot, self.kinds)))
        say(f"{len(self.kinds)} guests have written to their disks")

    def forecast(self, *arguments: str) -> Forecast:
        return Forecast(self.cloud, list(self.instances.values()), *arguments)

    def await_replicas(self, site: str) -> None:
        for instance in self.instances.values():
            instance.await_replicas(site)
        self.console.ready(site)

    def fail_over(self, site: str, *flags: str, codes: tuple[int, ...] = (0,)) -> Any:
        """Returns the run."""
        self.console.type("failover", self.console.name, site, "--enable", "--allow-working-site", "--yes", "--wait", *flags, codes=codes)
        return self.console.cluster().get("run")

    def refuse_to_lose_an_ephemeral_disk(self) -> None:
        self.await_replicas(TARGET)
        forecast = self.forecast(TARGET, "--mode", "planned")
        forecast.expect_problems(scratch=["ephemeral_disk"])
        self.fail_over(TARGET, "--instances", "--mode", "planned", codes=(REFUSED,))
        forecast.expect_untouched(*self.instances.values())
        say("ok   a planned failover that would blank an ephemeral disk has stopped nothing")
        self.instances["scratch"].mark_local_disk("disposable")

    def move_planned(self, site: str) -> None:
        self.console.ready(site)
        forecast = self.forecast(site, "--mode", "planned")
        forecast.expect_problems()
        forecast.expect_no_old_disks(site)
        for instance in self.instances.values():
            if forecast.verdicts[instance.name]["running"]:
                instance.write()  # the failover must wait for this write
        forecast.expect_outcome(self.fail_over(site, "--instances", "--mode", "planned"), site)

    def switch_over(self) -> None:
        self.await_replicas(TARGET)
        self.move_planned(TARGET)

    def fail_back(self) -> None:
        self.move_planned(HOME)

    def fail_back_guided(self) -> None:
        """One command brings every instance home, with its power state and its last write."""
        running = [instance for instance in self.instances.values() if instance.show()["status"] == "ACTIVE"]
        for instance in running:
            instance.write()
        self.console.fail_back_guided()

        for instance in self.instances.values():
            expect(instance.host() == HOME_HOST, f"{instance.name} is on {instance.host()}")
            if instance in running:
                instance.expect_running_at(HOME)
            else:
                instance.await_status("SHUTOFF")
        say("ok   one guided failback has brought the site home")

    def enter_awkward_states(self) -> None:
        """Nova evacuates no instance that is paused, suspended or half resized."""
        self.instances["db"].act("lock", then="ACTIVE")
        self.instances["scratch"].mark_local_disk("disposable")
        self.instances["scratch"].act("resize", then="VERIFY_RESIZE", fields={"flavorRef": "ephemeral-larger"})
        for name, action, status in ("spare", "pause", "PAUSED"), ("sleeper", "suspend", "SUSPENDED"):
            self.instances[name].act("os-start", then="ACTIVE")
            self.instances[name].act(action, then=status)

    def lose_site(self) -> None:
        self.enter_awkward_states()
        with_tpm = stack_predictions.WithTPM(self.cloud)
        self.await_replicas(TARGET)
        forecast = self.forecast(TARGET)
        forecast.expect_problems(web=["local_disk"])
        forecast.expect_no_old_disks(TARGET)
        Gateway(self.cloud).prefer(HOME)

        self.cloud.hosts.power_off(HOME_HOST)
        self.console.lose("node1")
        forecast.expect_outcome(self.fail_over(TARGET, "--instances", "--hosts-off", codes=(INCOMPLETE,)), TARGET)
        expect(Gateway(self.cloud).host() == COMPUTE_HOSTS[TARGET], "the router's gateway has not followed")
        forecast.expect_untouched(self.instances["web"])
        expect(self.instances["db"].show()["locked"], "db has lost its lock")
        self.instances["db"].act("unlock", then="ACTIVE")
        with_tpm.create_again()

    def repair_site(self) -> None:
        self.cloud.lab.revive("node1")
        self.console.repair(HOME_HOST)
        web = self.instances["web"]
        web.await_status("SHUTOFF")
        if self.in_pool:
            self.remove_old_disks()
        self.move_planned(HOME)

        web.act("os-start", then="ACTIVE")
        web.expect_data(web.read_in_guest(), lost=set())
        say("ok   the instance that stayed on its lost host has its local disk")

    def remove_old_disks(self) -> None:
        forecast = self.forecast(HOME, "--mode", "planned")
        forecast.expect_problems(db=["old_disks"], scratch=["old_disks"], sleeper=["old_disks"])
        self.fail_over(HOME, "--instances", "--mode", "planned", codes=(REFUSED,))
        forecast.expect_untouched(*self.instances.values())

        login = f". ./openrc && export CEPH_CONF={self.cloud.ceph.conf(HOME)}"
        type_from_manual(self.cloud.lab, "nova-disks.md", "lockstep instances list", login, cluster=self.console.name)
        type_from_manual(self.cloud.lab, "nova-disks.md", "rbd ls", login)
        type_from_manual(self.cloud.lab, "nova-disks.md", "lockstep instances recover", login, "--yes", cluster=self.console.name)
        say("ok   the failback has waited for the removal of the old disks")

    def lose_only_the_storage(self) -> None:
        self.await_replicas(TARGET)
        if self.in_pool:
            self.recover_from_a_host_that_hangs()
            return

        # The old host still works, so it hands its instances over with their local disks.
        self.console.lose()
        self.fail_over(TARGET)
        until("a heartbeat of the old host", lambda: not self.forecast().problems())
        forecast = self.forecast()
        _, followed = self.console.type("instances", "recover", self.console.name, "--yes", "--wait")
        forecast.expect_outcome(followed, TARGET)

    def recover_from_a_host_that_hangs(self) -> None:
        """nova-compute would wait for its pool in the middle of a move. The operator powers its host off during the run."""
        def advised() -> bool:
            now = self.console.get(f"/v1/runs/{opened['id']}")
            expect(now["state"] == "running", f"the run has ended without the advice: {now}")
            return any(f"--lost-host {HOME_HOST}" in server["problem"] for server in now.get("servers") or [])

        forecast = self.forecast(TARGET)
        forecast.expect_problems(web=["local_disk"])
        forecast.expect_no_old_disks(TARGET)
        Gateway(self.cloud).confine(HOME)
        self.console.lose()
        _, opened = self.console.type("failover", self.console.name, TARGET, "--instances", "--enable", "--allow-working-site", "--yes")
        until("the run to name the host", advised, 2 * PATIENCE)

        self.cloud.hosts.power_off(HOME_HOST)
        _, amended = self.console.type("instances", "recover", self.console.name, "--lost-host", HOME_HOST, "--yes", "--wait", codes=(INCOMPLETE,))
        expect(amended["id"] == opened["id"], "the open run has not accepted the lost host")
        forecast.expect_outcome(self.release_gateway(opened), TARGET)
        forecast.expect_untouched(self.instances["web"])

    def release_gateway(self, run: Any) -> Any:
        """Follows the advice for a gateway that has stayed on the lost host, and returns the run that has checked it again."""
        record = self.console.records(run)[self.instances["db"].id]
        commands = re.findall("`(openstack network agent delete [^`]+)`", record["problem"])
        expect(record.get("unreachable") and commands, f"db is {record}, although its gateway is lost")

        before = self.instances["db"].actions()
        self.cloud.lab.output("advice", "sh", "-c", f"{AS_ADMIN} && {commands[0]}")
        _, retried = self.console.type("history", "runs", "retry", run["id"], "--wait", codes=(INCOMPLETE,))
        expect(self.instances["db"].actions() == before, "the retry has moved db again")
        say("ok   the run has named the gateway that stayed at the lost site, and its remedy")
        return retried
