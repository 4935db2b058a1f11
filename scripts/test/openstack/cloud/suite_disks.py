"""Instances whose disks are in Nova's pool survive a site loss, a failback and a switchover. scripts/test/openstack/cloud/stack runs it.

Each of the other instances meets one way in which Nova and Ceph would lose a disk, or start a guest on a wrong one.
All have recovery points meanwhile: see stack_point_steps.py.
"""
import argparse
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import stepping
from lab import Lab, expect, say, until
from nodes import TARGET
from stack_cloud import Cloud
from stack_gateway import Gateway
from stack_hosts import COMPUTE_HOSTS, HOME, NOVA_POOL
from stack_instance import BOOT_PATIENCE, EPHEMERAL, LOCAL_ROOT, SWAP, VOLUME, Kind, Records
from stack_moves import Forecast
from stack_point_steps import PointSteps
from stack_points import await_points
from stack_pool import NovaPool
from stack_protected import ProtectedInstance
from tools import type_from_manual

INCOMPLETE = 4  # exit code of a run that has left an instance behind
HOME_HOST = COMPUTE_HOSTS[HOME]
WITH_SWAP = Kind((LOCAL_ROOT, SWAP), flavor="swap")
KINDS = {
    "whole": Kind((LOCAL_ROOT, EPHEMERAL, SWAP, VOLUME), flavor="whole", image="deleted", config_drive=True),
    "reverted": WITH_SWAP,  # one resize is reverted in time, the next is confirmed, and its first start at the target fails
    "late": WITH_SWAP,  # its resize is reverted while replication is cut
    "rebuilt": Kind((LOCAL_ROOT,)),  # it is rebuilt while replication is cut
    "missing": WITH_SWAP,  # the replica of its swap disk is missing
    "overwritten": Kind((LOCAL_ROOT, VOLUME)),  # it returns to a recovery point, and is deleted before the site loss
}


def run(lab: Lab, options: argparse.Namespace) -> None:
    stepping.play(lab, DiskStory(Cloud(lab, "rbd", mirroring=options.mirroring)), options.until)


def in_parallel(*tasks: Callable[[], object]) -> None:
    with ThreadPoolExecutor(3) as threads:
        list(threads.map(lambda task: task(), tasks))


class DiskStory:
    forecast: Forecast  # of the site loss

    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.console = cloud.console
        self.pool = NovaPool(cloud)
        self.instances: dict[str, ProtectedInstance] = {}
        self.points = PointSteps(cloud, self.instances)
        self.config_drive = ""  # its checksum
        self.before_revert: Records = {}  # of the instance "late"
        self.stranded: dict[str, dict[str, str]] = {}  # the images that instances have left at the lost site

    def steps(self) -> list[Callable[[], None]]:
        points = self.points
        return [self.create_instances, self.protect, points.begin_points, points.back_up, points.restore_earlier_point,
                points.restore_without_client, points.delete_instance, self.live_through_a_drill, self.migrate_live, self.revert_in_time,
                self.confirm_resize, points.purge_trash, points.count_points, self.cut_replication, self.change_disks_unreplicated,
                points.end_count, self.lose_site, points.check_recovered_guest,
                self.accept_outdated_disks, self.reprotect, self.fail_back, self.switch_over]

    def each(self, *names: str) -> list[ProtectedInstance]:
        return [self.instances[name] for name in names]

    def create_instances(self) -> None:
        def boot(name: str) -> None:
            instance = ProtectedInstance(self.cloud, name, KINDS[name])
            instance.await_status("ACTIVE")
            instance.write()
            self.instances[name] = instance

        with ThreadPoolExecutor(3) as threads:
            list(threads.map(boot, KINDS))
        whole = self.instances["whole"]
        self.config_drive = self.pool.digest(HOME, whole.root + ".config")
        expect(self.pool.is_clone(HOME, whole.root), "Nova has not cloned the image")
        say(f"{len(KINDS)} guests have written to their disks")

    def protect(self) -> None:
        whole = self.instances["whole"]
        lab = self.cloud.lab
        usage = f"/os-quota-sets/{self.cloud.tenant.project}?usage=true"
        seen_by_tenant = [self.cloud.tenant.get("cinder", path) for path in ("/volumes", usage)]

        # An earlier evacuation has left a config drive at the target.
        self.pool.rbd(TARGET, "create", "--size", "1M", f"{NOVA_POOL}/{whole.root}.config")
        self.pool.prepare()
        type_from_manual(lab, "nova-disks.md", "   lockstep instances protect prod@ceph --all --dry-run".replace("prod@ceph", self.console.name),
                         ". ./openrc", cluster=self.console.name)
        whole.expect_unprotected()
        expect(self.pool.is_clone(HOME, whole.root) and not self.pool.is_mirrored(HOME, whole.root), "a disk has changed before the selection")

        self.console.type("rpo", "set", self.console.name, "--rpo", "2m")
        self.console.type("instances", "protect", self.console.name, "--all", "--yes", "--wait")
        self.cloud.admin.must("glance", "DELETE", f"/v2/images/{self.cloud.images['deleted']}")
        for instance in self.instances.values():
            instance.await_protected()
            instance.expect_intact()
        expect(self.pool.digest(TARGET, whole.root + ".config") == self.config_drive, "the target still has the old config drive")
        expect([self.cloud.tenant.get("cinder", path) for path in ("/volumes", usage)] == seen_by_tenant, "the tenant sees the disks")
        say("ok   the running instances are protected, and the image of one is deleted")

    def live_through_a_drill(self) -> None:
        """A foreign snapshot, such as a drill's, would make Nova keep the old disk in a rebuild."""
        rebuilt, missing, late = self.each("rebuilt", "missing", "late")

        def snapshot_and_rescue() -> None:
            answer = self.cloud.tenant.ask("nova", "POST", f"/servers/{missing.id}/action", {"createImage": {"name": "copy"}})
            image = answer.json()["image_id"]
            until("the image of an instance", lambda: self.cloud.tenant.get("glance", f"/v2/images/{image}")["status"] == "active")
            missing.await_status("ACTIVE")
            missing.act("rescue", then="RESCUE", fields={})
            missing.act("unrescue", then="ACTIVE")
            missing.expect_intact()

        def shelve() -> None:
            late.act("shelve", then="SHELVED_OFFLOADED")
            late.act("unshelve", then="ACTIVE")
            late.records["vdb"] = []  # Nova drops the swap disk
            late.expect_intact()

        # The test instance must get UEFI, which its original has from an image that is deleted.
        boot = "--boot", "whole", "--boot-expect", "firmware: UEFI", "--boot-timeout", f"{BOOT_PATIENCE}s"
        _, drill = self.console.type("drill", self.console.name, TARGET, *boot, "--keep", "1h", "--yes", "--wait")
        in_parallel(rebuilt.rebuild, snapshot_and_rescue, shelve)
        self.console.type("history", "drills", "cancel", drill["id"], "--yes")
        path = f"/v1/runs/{drill['id']}"
        until("the end of the drill", lambda: self.console.get(path)["state"] != "running")
        tested = self.console.get(path)
        expect(tested["state"] == "done", f"the drill is {tested}")
        for instance in self.instances.values():
            instance.await_protected()
        say("ok   a rebuild, an image, a rescue and a shelve work during a drill, and the instances are protected again")

    def migrate_live(self) -> None:
        whole = self.instances["whole"]
        with self.cloud.spare_host(HOME) as spare:
            for host in spare, HOME_HOST:
                whole.migrate_live(host)
                whole.write()
                whole.await_replicas(TARGET)
        whole.await_protected()
        say("ok   the replicas have followed two live migrations")

    def revert_in_time(self) -> None:
        """With snapshot mirroring, rbd-mirror misses the rollback of a disk."""
        reverted, late = self.each("reverted", "late")
        in_parallel(reverted.resize, late.resize)
        reverted.await_replicas(TARGET)
        reverted.revert()
        reverted.await_protected()
        replica = self.pool.words(TARGET, reverted.root)
        expect(replica == reverted.records["vda"][:len(replica)], f"the protected replica has the reverted data: {replica}")
        say("ok   the replica has followed a reverted resize")

    def confirm_resize(self) -> None:
        instance = self.instances["reverted"]
        instance.resize()
        instance.act("confirmResize", then="ACTIVE")
        instance.expect_intact()
        instance.write()
        instance.await_protected()
        instance.await_replicas(TARGET)
        say("ok   the replica has followed a confirmed resize")

    def cut_replication(self) -> None:
        Gateway(self.cloud).prefer(HOME)
        self.instances["whole"].write()
        for instance in self.instances.values():
            instance.await_replicas(TARGET)
            instance.await_protected()
        await_points(TARGET, self.instances["whole"])
        self.forecast = Forecast(self.cloud, self.each("whole", "reverted"), TARGET)
        self.forecast.expect_problems()

        expect(self.pool.receives(TARGET), "no mirror daemon works at the target")
        self.pool.set_direction(TARGET, "tx-only")
        until("the mirror daemon to stop", lambda: not self.pool.receives(TARGET))

    def change_disks_unreplicated(self) -> None:
        """The site must be lost within three minutes. After that, the driver sets the outdated replicas aside."""
        late, rebuilt, missing = self.each("late", "rebuilt", "missing")
        self.before_revert = dict(late.records)
        in_parallel(late.revert, rebuilt.rebuild)
        late.expect_unprotected()
        rebuilt.expect_unprotected()
        self.pool.rbd(TARGET, "mirror", "image", "disable", "--force", f"{NOVA_POOL}/{missing.images['vdb']}")
        self.pool.rbd(TARGET, "rename", f"{NOVA_POOL}/{missing.images['vdb']}", f"{NOVA_POOL}/elsewhere")
        self.stranded = {instance.name: self.pool.ids(HOME, instance.id) for instance in (rebuilt, missing)}
        say("two instances have changed their disks, and one has lost a replica, while replication is cut")

    def records_of(self, run: Any) -> dict[str, Any]:
        return {server["name"]: server for server in self.console.records(run).values()}

    def expect_blocked(self, run: Any, **causes: str) -> None:
        records = self.records_of(run)
        for name, cause in causes.items():
            instance = self.instances[name]
            expect(records[name]["state"] == "blocked" and cause in records[name]["problem"], f"{name} is {records[name]}")
            expect("evacuate" not in instance.actions(), f"Nova was asked to evacuate {name}")

    def lose_site(self) -> None:
        whole, reverted = self.each("whole", "reverted")
        self.cloud.hosts.run(COMPUTE_HOSTS[TARGET], f"touch /run/fail-{reverted.id}")
        replicas = {instance.name: self.pool.ids(TARGET, instance.id) for instance in (whole, reverted)}

        self.cloud.hosts.power_off(HOME_HOST)
        self.console.lose("node1")
        self.console.type("failover", self.console.name, TARGET, "--instances", "--hosts-off", "--enable", "--yes", "--wait", codes=(INCOMPLETE,))
        run = self.console.cluster()["run"]
        self.forecast.expect_outcome(run, TARGET)
        self.expect_blocked(run, late="from before", missing="_disk.swap")

        # The cause depends on whether the loss has interrupted the flattening of the new disk. The remedy does not.
        self.expect_blocked(run, rebuilt="lockstep:local_disk=accept-blank")

        expect(reverted.actions().count("evacuate") == 2, f"the first start of reverted has not failed: {reverted.actions()}")
        for instance in whole, reverted:
            expect(self.pool.ids(TARGET, instance.id) == replicas[instance.name], f"Nova has replaced disks of {instance.name}")
        expect(self.pool.digest(TARGET, whole.root + ".config") == self.config_drive, "the config drive has changed")
        self.pool.set_direction(TARGET, "rx-tx")
        say("ok   no instance has started on a missing or outdated disk, and a failed start has deleted nothing")

    def recover(self) -> Any:
        _, run = self.console.type("instances", "recover", self.console.name, "--hosts-off", "--yes", "--wait", codes=(INCOMPLETE,))
        return run

    def accept_outdated_disks(self) -> None:
        """Even then, no guest starts on a read-only disk, where it could not write."""
        late = self.instances["late"]
        late.mark_local_disk("accept-outdated")
        self.pool.rbd(TARGET, "mirror", "image", "demote", f"{NOVA_POOL}/{late.root}")
        self.expect_blocked(self.recover(), late="read-only")
        self.pool.rbd(TARGET, "mirror", "image", "promote", f"{NOVA_POOL}/{late.root}")

        records = self.records_of(self.recover())
        expect(records["late"]["state"] == "followed", f"late is {records['late']}")
        late.records = self.before_revert
        late.expect_intact()
        late.write()
        say("ok   an instance has started on its earlier disks, once they were accepted and writable")

    def reprotect(self) -> None:
        whole = self.instances["whole"]
        self.cloud.lab.revive("node1")
        self.console.revive(HOME_HOST)
        self.cloud.ceph.control("start", HOME)
        until("the old site to be closed", lambda: [old["state"] for old in self.console.cluster()["old_sites"]] == ["closed"])

        written = self.pool.words(HOME, whole.root)
        _, rescued = self.console.type("lost-writes", "rescue", self.console.name, whole.root, "--wait")
        volume, = (v["id"] for v in self.cloud.tenant.get("cinder", "/volumes")["volumes"] if v["id"] not in whole.volumes.values())
        data = self.cloud.ceph.read(volume, (30 << 20) + 4096, TARGET)[30 << 20:]
        expect(data.rstrip(b"\0").decode().split() == written, f"the rescued volume lacks the disk's data: {rescued}")

        self.console.type("reprotect", self.console.name, HOME, "--yes", "--wait")
        self.console.admit(HOME_HOST)
        self.console.ready(HOME)
        for instance in self.each("whole", "reverted", "late"):
            instance.await_protected()
            self.pool.expect_only_replicas(HOME, instance.id)
        await_points(HOME, whole)
        for name, images in self.stranded.items():
            expect(self.pool.ids(HOME, self.instances[name].id) == images, f"the reprotect has replaced disks of {name}")
        say("ok   the reprotect has kept the disks of the blocked instances, and has left no old disk of the others")

    def move_planned(self, site: str, instances: list[ProtectedInstance]) -> None:
        self.console.ready(site)
        forecast = Forecast(self.cloud, instances, site, "--mode", "planned")
        forecast.expect_problems()
        for instance in instances:
            instance.write()  # the failover must wait for this write
        self.console.type("failover", self.console.name, site, "--instances", "--mode", "planned", "--enable", "--yes", "--wait")
        forecast.expect_outcome(self.console.cluster()["run"], site)

        other, = set(COMPUTE_HOSTS) - {site}
        for instance in instances:
            self.pool.expect_only_replicas(other, instance.id)
        whole = self.instances["whole"]
        expect(self.pool.digest(site, whole.root + ".config") == self.config_drive, "the config drive has changed")

    def fail_back(self) -> None:
        self.move_planned(HOME, self.each("whole", "reverted", "late"))
        for instance in self.each("rebuilt", "missing"):
            instance.await_status("SHUTOFF")
            instance.act("os-start", then="ACTIVE")
            instance.expect_intact()
        say("ok   the blocked instances have their current disks")

    def switch_over(self) -> None:
        """The instance that was rebuilt moves too, so its outdated disk at the target must have been replaced."""
        if self.console.cluster()["old_sites"]:
            self.console.type("reprotect", self.console.name, TARGET, "--yes", "--wait")
        deleted = [self.instances.pop(name) for name in ("reverted", "late", "missing")]
        for instance in deleted:
            instance.delete()
        until("the replicas of the deleted instances to go", lambda: not any(self.cloud.ceph.nova_disks(TARGET, instance.id) for instance in deleted))
        for instance in self.instances.values():
            instance.await_protected()
        self.move_planned(TARGET, list(self.instances.values()))
