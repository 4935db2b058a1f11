"""The history of recovery points outlives its disks and its site. scripts/test/openstack/cloud/stack runs it.

A tenant shelves one instance, deletes another and rebuilds a third. The primary site is then lost, and gets a new and empty Ceph.
"""
import argparse
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import nodes
import stepping
from lab import PATIENCE, Lab, expect, say, until
from nodes import TARGET
from stack_cloud import Cloud
from stack_hosts import COMPUTE_HOSTS, HOME, NOVA_POOL
from stack_instance import LOCAL_ROOT, RECORD_OFFSET, RECORD_SIZE, VOLUME, Kind, Records
from stack_points import Points, await_points
from stack_pool import NovaPool
from stack_protected import ProtectedInstance
from tools import manual_commands, type_from_manual
from user import answers

HOME_HOST = COMPUTE_HOSTS[HOME]
KINDS = {"shelved": Kind((LOCAL_ROOT,)), "deleted": Kind((LOCAL_ROOT, VOLUME)), "rebuilt": Kind((LOCAL_ROOT,))}


def run(lab: Lab, options: argparse.Namespace) -> None:
    stepping.play(lab, HistoryStory(Cloud(lab, "rbd", mirroring=options.mirroring)), options.until)


class HistoryStory:
    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.console = cloud.console
        self.pool = NovaPool(cloud)
        self.instances: dict[str, ProtectedInstance] = {}
        self.written: dict[tuple[str, str], Records] = {}  # by the name of an instance, and its point

    def steps(self) -> list[Callable[[], None]]:
        return [self.create_instances, self.protect, self.take_points, self.remove_disks, self.await_replicas, self.lose_site,
                self.copy_at_target, self.remove_peers, self.replace_storage, self.fail_back, self.copy_at_home]

    def create_instances(self) -> None:
        def boot(name: str) -> None:
            self.instances[name] = ProtectedInstance(self.cloud, name, KINDS[name])
            self.instances[name].await_status("ACTIVE")

        with ThreadPoolExecutor(len(KINDS)) as threads:
            list(threads.map(boot, KINDS))

    def protect(self) -> None:
        self.pool.prepare()
        self.console.type("instances", "protect", self.console.name, "--all", "--yes", "--wait")
        self.console.type("points", "set", self.console.name, "--interval", "20s", "--history", "1d", "--yes")

    def take_points(self) -> None:
        for _ in range(2):
            for instance in self.instances.values():
                instance.write()
            for instance, point in zip(self.instances.values(), await_points(TARGET, *self.instances.values()), strict=True):
                self.written[instance.name, point] = dict(instance.records)
        say(f"ok   the target has {len(self.written)} points")

    def remove_disks(self) -> None:
        self.instances["shelved"].act("shelve", then="SHELVED_OFFLOADED")
        self.instances["rebuilt"].rebuild()

        deleted = self.instances["deleted"]
        deleted.delete()
        self.cloud.await_volume(deleted.volumes["vdb"], "available")
        self.cloud.tenant.must("cinder", "DELETE", f"/volumes/{deleted.volumes['vdb']}")

    def has_all_points(self, site: str) -> bool:
        usable = {(name, point["id"]) for name, instance in self.instances.items() for point in Points(instance).usable(site)}
        return usable >= set(self.written)

    def await_replicas(self) -> None:
        """The purge of the trash stands for the day after which Ceph does that."""
        def retained() -> bool:
            return len(self.console.get("/v1/deleted-volumes")["volumes"]) == sum(len(kind.disks) for kind in KINDS.values())

        until("the disks to be retained", retained)
        until("the purge of Nova's trash", lambda: self.pool.purge_trash(HOME))
        until("the points to be at the target again", lambda: self.has_all_points(TARGET), 3 * PATIENCE)
        self.instances["rebuilt"].await_protected()
        say("ok   the points have outlived a shelve, a rebuild and a deletion")

    def lose_site(self) -> None:
        self.cloud.hosts.power_off(HOME_HOST)
        self.console.lose("node1")
        self.console.type("failover", self.console.name, TARGET, "--instances", "--hosts-off", "--enable", "--yes", "--wait")
        self.instances["rebuilt"].expect_running_at(TARGET)

    def expect_copies(self, site: str) -> None:
        for (name, point), records in self.written.items():
            _, copies = self.console.type("points", "copy", self.instances[name].id, point, "--wait")
            blocks = [self.cloud.ceph.read(copy["id"], RECORD_OFFSET + RECORD_SIZE, site)[RECORD_OFFSET:] for copy in copies]
            found = [block.rstrip(b"\0").decode().split() for block in blocks]
            expect(sorted(found) == sorted(records.values()), f"the point {point} of {name} gives {found}, not {records}")
            for copy in copies:
                self.cloud.tenant.must("cinder", "DELETE", f"/volumes/{copy['id']}")
        say(f"ok   each of {len(self.written)} points gives its bytes at {site}")

    def copy_at_target(self) -> None:
        self.expect_copies(TARGET)

    def remove_peers(self) -> None:
        command, = manual_commands("ceph.md", "   rbd mirror pool peer remove")
        for pool in nodes.POOL, NOVA_POOL:
            self.cloud.ceph.run(TARGET, "sh", "-c", command.replace("volumes", pool))

    def replace_storage(self) -> None:
        """Follows the manual, as far as the lab has not prepared the new cluster."""
        lab = self.cloud.lab
        ceph = self.cloud.ceph
        ceph.replace(HOME)
        for site, verb in (HOME, "create"), (TARGET, "import"):
            type_from_manual(lab, "ceph.md", f"   rbd mirror pool peer bootstrap {verb}", f"export CEPH_CONF={ceph.conf(site)}")
        self.pool.prepare()
        ceph.control("mirror", TARGET)
        self.cloud.authorize_driver(HOME)
        self.cloud.hosts.connect_to_ceph(HOME_HOST, HOME)
        self.console.revive(HOME_HOST)

        self.console.type("cluster", "site", "forget", self.console.name, HOME, "--yes")
        for node in nodes.NAMES:
            if node in lab.running:
                lab.kill(node)
            lab.revive(node)
            lab.wait(node, partial(answers, lab.url(node) + "/readyz"))

    def fail_back(self) -> None:
        self.instances["rebuilt"].write()
        self.console.fail_back_guided()
        self.instances["rebuilt"].expect_running_at(HOME)

    def copy_at_home(self) -> None:
        """The other site is away, so that it cannot supply the bytes."""
        self.cloud.ceph.control("kill", TARGET)
        self.expect_copies(HOME)
