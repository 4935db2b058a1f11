"""What the tests of the drivers in lodgers.py share: one node for a class of tests."""
import pathlib
import tempfile
import unittest
from typing import Any

from deployment import CHECKOUT, Deployment, Node, Record, Refused, hosted, wait


class Lodging(unittest.TestCase):
    directory: pathlib.Path
    deployment: Deployment
    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="lodging")))
        program = cls.directory / "program"
        program.write_text(f"#!/bin/sh\nPYTHONPATH='{CHECKOUT}/scripts/test/cinder/drivers' exec '{CHECKOUT}/driverhost/cinder/driver.py'\n")
        program.chmod(0o700)
        cls.deployment = cls.enterClassContext(Deployment(cls.directory, {"n1": cls.backend(program)}))
        cls.node = cls.deployment.nodes["n1"]
        cls.await_pool()

    @classmethod
    def backend(cls, program: pathlib.Path) -> Record:
        for site in "ab":
            (cls.directory / site).mkdir()
        return hosted({"volume_driver": "lodgers.Scripted", "test_directory": str(cls.directory / "a"),
                       "replication_device": [{"backend_id": "site-b", "directory": str(cls.directory / "b")}]}, program)

    @classmethod
    def await_pool(cls) -> None:
        cls.deployment.await_serving()
        wait("the backend has a pool", lambda: cls.node.call("GET", "/v3/scheduler-stats/get_pools")["pools"])

    def restart(self) -> None:
        self.node.kill()
        self.node.start()
        self.await_pool()

    def volume(self, **fields: Any) -> str:
        return self.node.create_volume("__DEFAULT__", **fields)

    def begin_snapshot(self, volume: str) -> str:
        return self.node.call("POST", "/v3/snapshots", {"snapshot": {"volume_id": volume, "force": True}})["snapshot"]["id"]

    def settled(self, snapshot: str) -> str:
        """Return the status of a snapshot once no member works on it."""
        def status() -> str | None:
            try:
                now = self.node.call("GET", f"/v3/snapshots/{snapshot}")["snapshot"]["status"]
            except Refused as error:
                if error.status != 404:
                    raise
                return "gone"
            return None if now in ("creating", "deleting") else now
        return wait(f"snapshot {snapshot} is settled", status)

    def snapshot(self, volume: str, want: str = "available") -> str:
        id = self.begin_snapshot(volume)
        self.assertEqual(self.settled(id), want, self.deployment.logs())
        return id

    def delete_snapshot(self, id: str, want: str = "gone") -> None:
        self.node.call("DELETE", f"/v3/snapshots/{id}")
        self.assertEqual(self.settled(id), want, self.deployment.logs())

    def assert_failure(self, words: str) -> None:
        self.assertIn(words, [line for line in self.node.log.read_text().splitlines() if "volume operation failed" in line][-1])
