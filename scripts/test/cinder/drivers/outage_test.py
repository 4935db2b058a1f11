#!/usr/bin/python3
"""A hosted driver whose site is lost: it fails over, or recovers when the site returns.

It needs bin/lockstep, or the program that LOCKSTEP names.
"""
import os
import pathlib
import signal
import tempfile
import time
import unittest

from deployment import CLUSTER, Deployment, Node, Record, hosted, wait


class Outage(unittest.TestCase):
    def deploy(self, settings: Record, **changes: str) -> Node:
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="outage")))
        self.primary, self.target = directory / "a", directory / "b"
        self.primary.mkdir()
        self.target.mkdir()
        options = {"volume_driver": "testdriver.TestDriver", "test_directory": str(self.primary),
                   "replication_device": [{"backend_id": "site-b", "directory": str(self.target)}], **changes}
        self.deployment = self.enterContext(Deployment(directory, {"n1": hosted(options)}, **settings))
        self.node = self.deployment.nodes["n1"]
        return self.node

    def begin(self, **settings: Record) -> Node:
        node = self.deploy(settings)
        self.deployment.await_serving()
        self.kind = node.create_type("replicated", {"replication_enabled": "<is> True"})
        self.create(self.primary)
        return node

    def create(self, site: pathlib.Path) -> None:
        self.deployment.await_serving()
        wait("the backend has a pool", lambda: self.node.call("GET", "/v3/scheduler-stats/get_pools")["pools"])
        self.assertTrue((site / f"volume-{self.node.create_volume(self.kind)}").exists())

    def await_error(self, words: str) -> None:
        def members() -> list[Record]:
            return [member for cluster in self.node.call("GET", "/v1/clusters")["clusters"] for member in cluster["members"]]
        wait(f"the member's error has {words!r}", lambda: any(one["state"] == "error" and words in str(one) for one in members()), 120)

    def flee(self) -> None:
        failover = self.node.fail_over("site-b")
        self.assertEqual((failover["phase"], failover["attempt"]), ("done", 1), self.deployment.logs())
        self.deployment.await_serving()
        self.node.call("PUT", "/v3/clusters/enable", {"name": CLUSTER})
        self.create(self.target)

    def test_a_cold_start_recovers_with_the_site_or_fails_over(self) -> None:
        node, away = self.begin(), self.primary.with_suffix(".away")
        for returns in True, False:
            node.kill()
            self.primary.rename(away)
            node.start()
            self.await_error("set-up has failed: [Errno 2]")
            if returns:
                away.rename(self.primary)
                self.create(self.primary)
        self.flee()

    def test_a_server_gets_the_recorded_size_after_a_lost_extension(self) -> None:
        node = self.begin()
        volume = node.create_volume(self.kind)
        path = f"/v3/volumes/{volume}"
        node.call("POST", path + "/action", {"os-extend": {"new_size": 2}})
        wait("the volume is extended", lambda: node.call("GET", path)["volume"]["size"] == 2)
        replica = self.target / f"volume-{volume}"
        os.truncate(replica, 1 << 30)
        self.flee()
        node.call("POST", path + "/action", {"os-initialize_connection": {"connector": {"host": "compute1"}}})
        self.assertEqual(replica.stat().st_size, 2 << 30, self.deployment.logs())

    def test_a_set_up_that_hangs_does_not_stop_a_failover(self) -> None:
        node = self.begin()
        node.kill()
        self.primary.with_suffix(".hangs").touch()
        node.start()
        self.await_error("set-up has not ended")
        self.flee()

    def test_a_measurement_that_hangs_does_not_stop_a_failover(self) -> None:
        self.begin()
        hangs = self.primary.with_suffix(".hangs")
        hangs.touch()
        wait("the driver hangs", hangs.read_text)
        self.flee()
        self.assertNotIn("killing a driver", self.node.log.read_text())

    def test_an_idle_driver_outlives_its_lease(self) -> None:
        """Its measurement hangs, so no periodic task can be running when the agent stops."""
        node, hangs = self.begin(lease={"duration": "8s"}), self.primary.with_suffix(".hangs")
        hangs.touch()
        wait("the driver hangs", hangs.read_text)
        assert node.process
        node.process.send_signal(signal.SIGSTOP)
        time.sleep(12)  # the stall
        node.process.send_signal(signal.SIGCONT)
        hangs.unlink()
        self.create(self.primary)
        self.assertNotIn("reopening", node.log.read_text(), self.deployment.logs())

    def test_a_driver_with_wrong_options_does_not_open(self) -> None:
        self.deploy({}, test_directory="")
        self.await_error("open driver: InvalidConfigurationValue")


if __name__ == "__main__":
    unittest.main()
