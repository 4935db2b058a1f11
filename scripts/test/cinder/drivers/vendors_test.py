#!/usr/bin/python3
"""Takes vendors' unmodified drivers through a failover and back, and asks models of their arrays where each call went.

It needs bin/lockstep, or the program that LOCKSTEP names. For a newer Cinder, run it through scripts/testenv/debian-run.
"""
import contextlib
import functools
import importlib.metadata
import pathlib
import subprocess
import sys
import tempfile
import unittest

from arrays.model import CAPACITY_GIB, PRIMARY, SECONDARY, other
from arrays.ontap import Ontap
from arrays.powerstore import PowerStore
from arrays.solidfire import SolidFire
from deployment import CLUSTER, Deployment, hosted, wait

# In another process, because importing Cinder changes how threads and sockets work.
PROBE = """
import importlib, importlib.util, sys
module, _, name = sys.argv[1].rpartition(".")
from cinder import objects
objects.register_all()
if not importlib.util.find_spec(module):
    print("is missing")
elif not getattr(importlib.import_module(module), name).SUPPORTS_ACTIVE_ACTIVE:
    print("is not active/active")
"""


def explained(test):
    """Fail a test if the model had a fault, and add the logs to each failure."""
    @functools.wraps(test, assigned=["__name__"])
    def run(self):
        try:
            test(self)
            self.assertEqual(self.model.faults, [])
        except Exception as error:
            error.add_note("\n".join([self.deployment.logs(), *self.model.faults[:3]]))
            raise
    return run


class Story:
    """Two members and a third voter."""
    MODEL = None
    SINCE = None  # the oldest of the tested Cinders in which the driver is active/active

    def setUp(self):
        version, name = importlib.metadata.version("cinder"), self.MODEL.DRIVER.split(".")[-1]
        if int(version.split(".")[0]) < self.SINCE:
            probe = subprocess.run([sys.executable, "-W", "ignore", "-c", PROBE, self.MODEL.DRIVER], capture_output=True, text=True)
            self.assertEqual(probe.returncode, 0, probe.stderr)
            if probe.stdout:
                self.skipTest(f"{name} {probe.stdout.strip()} in Cinder {version}")
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="vendors")))
        self.model = self.MODEL()
        self.enterContext(self.model.serving(directory))
        backends = {"n1": hosted(self.model.options("n1")), "n2": hosted(self.model.options("n2")), "n3": None}
        self.deployment = self.enterContext(Deployment(directory, backends))
        self.n1, self.n2, _ = self.deployment.nodes.values()

    @explained
    def test_members_work_on_the_active_site_only(self):
        """The primary stays reachable, so that it notices each call that it should not get."""
        model, n1, n2 = self.model, self.n1, self.n2
        with self.active(PRIMARY, "before the failover", model.AT_START | model.SET_UP, since=0):
            volumes = served, spare = self.begin()
            attachment = self.attach(n1, served, PRIMARY)
            self.work(PRIMARY, spare)

        n2.kill()
        self.fail_over(SECONDARY, volumes)
        with self.active(SECONDARY, "after the failover", frozenset()):
            self.await_measurements(SECONDARY)
            self.work(SECONDARY, spare)
        with self.active(SECONDARY, "while a member starts again", model.AT_START):
            n2.start()
            self.deployment.await_serving()
        with self.active(SECONDARY, "after the restart", frozenset()):
            self.await_measurements(SECONDARY)
            self.work(SECONDARY, spare)

        self.fail_over(PRIMARY, volumes)
        with self.active(PRIMARY, "after the failback", model.AT_START | model.SET_UP):
            self.await_measurements(PRIMARY)
            self.work(PRIMARY, spare)
            wait("the secondary follows again", lambda: all(map(model.protected, volumes)))
            self.detach(n2, attachment, PRIMARY)
        with self.active(PRIMARY, "during the deletions", model.SET_UP | model.TEAR_DOWN):
            for node, volume in zip((n2, n1), volumes):
                node.delete_volume(volume)
                self.assertIsNone(model.copy(PRIMARY, volume))
                if model.TEAR_DOWN:  # otherwise the array removes the copy with its next transfer
                    self.assertIsNone(model.copy(SECONDARY, volume))

    @explained
    def test_a_failover_does_without_the_primary(self):
        volumes = self.begin()
        self.model.lose(PRIMARY)
        self.n2.kill()
        self.fail_over(SECONDARY, volumes)
        if not self.model.AT_START:  # otherwise the driver needs both arrays to open
            self.n2.start()
            self.deployment.await_serving()
        self.await_measurements(SECONDARY)
        self.work(SECONDARY, volumes[0])

    def begin(self):
        """Return a replicated volume from each member, once the secondary follows."""
        self.deployment.await_serving()
        replicated = self.n1.create_type("replicated", {"replication_enabled": "<is> True", **self.model.SPECS})
        self.plain = self.n1.create_type("plain", {})
        self.await_measurements(PRIMARY)
        volumes = []
        for node in self.deployment.members():
            with self.alone(node):
                volumes.append(node.create_volume(replicated))
        wait("the secondary follows", lambda: all(map(self.model.protected, volumes)))
        return volumes

    @contextlib.contextmanager
    def active(self, site, when, allowed, since=None):
        """Check that the other site gets only the allowed methods meanwhile. A stray call explains a failed step, so check then, too."""
        since = len(self.model.calls) if since is None else since
        try:
            yield
        finally:
            strays = {(call.member, call.method) for call in self.model.calls[since:] if call.site != site and call.method not in allowed}
            self.assertEqual(sorted(strays), [], f"{other(site)} got these calls {when}")

    def asked(self, since, node, site, method):
        return any((call.member, call.site, call.method) == (node.name, site, method) for call in self.model.calls[since:])

    def await_measurements(self, site):
        since = len(self.model.calls)
        for node in self.deployment.members():
            wait(f"{node.name} measures {site}", lambda: self.asked(since, node, site, self.model.MEASURE))
            wait(f"{node.name} reports the capacity of {site}", lambda: self.capacities(node) == {CAPACITY_GIB[site]})

    def capacities(self, node):
        return {pool["capabilities"].get("total_capacity_gb") for pool in node.call("GET", "/v3/scheduler-stats/get_pools?detail=true")["pools"]}

    def work(self, site, replicated):
        """Let each member create, attach and delete a volume, and attach a replicated one.

        The new volume is not replicated, because SolidFire's driver cannot create such a volume while it is failed over.
        """
        for node in self.deployment.members():
            since = len(self.model.calls)
            with self.alone(node):
                volume = node.create_volume(self.plain)
                self.assertTrue(self.asked(since, node, site, self.model.CREATE), f"{node.name} has created no volume at {site}")
                self.assertIsNone(self.model.copy(other(site), volume))
                for id in volume, replicated:
                    self.detach(node, self.attach(node, id, site), site)
                node.delete_volume(volume)
                self.assertIsNone(self.model.copy(site, volume))

    @contextlib.contextmanager
    def alone(self, node):
        """Disable the other members, so that new work goes to this one."""
        others = [{"host": member.host, "binary": "cinder-volume"} for member in self.deployment.members() if member is not node]
        for service in others:
            node.call("PUT", "/v3/os-services/disable", service)
        yield
        for service in others:
            node.call("PUT", "/v3/os-services/enable", service)

    def attach(self, node, volume, site):
        attachment = node.attach(volume)
        info, copy = attachment["connection_info"], self.model.copy(site, volume)
        self.assertEqual(info.get("data", info)["target_portal"], f"{self.model.address[site]}:3260")
        self.assertTrue(copy.writable)
        self.assertIsNot(copy.mapped, False)
        return attachment

    def detach(self, node, attachment, site):
        node.detach(attachment)
        node.await_volume(attachment["volume_id"], "available")
        self.assertFalse(self.model.copy(site, attachment["volume_id"]).mapped)

    def fail_over(self, target, volumes):
        failover = self.n1.fail_over(target)
        self.assertEqual((failover["phase"], failover["results"]["failed"]), ("done", 0), failover)
        self.deployment.await_serving()
        if target == SECONDARY:  # that failover disables the cluster, as in Cinder
            self.n1.call("PUT", "/v3/clusters/enable", {"name": CLUSTER})
        for volume in volumes:
            self.assertTrue(self.model.copy(target, volume).writable)
            status = "enabled" if target == PRIMARY else "failed-over"
            wait(f"the replication of {volume} is {status}", lambda: self.n1.volume(volume)["replication_status"] == status)


class SolidFireTest(Story, unittest.TestCase):
    MODEL, SINCE = SolidFire, 21

    @unittest.skip("SolidFireDriver.failover raises a TypeError while the primary is lost, because it logs the primary's volume")
    def test_a_failover_does_without_the_primary(self):
        pass


class PowerStoreTest(Story, unittest.TestCase):
    MODEL, SINCE = PowerStore, 26


class OntapTest(Story, unittest.TestCase):
    MODEL, SINCE = Ontap, 26


if __name__ == "__main__":
    unittest.main(verbosity=2)  # which prints the reason of each skip
