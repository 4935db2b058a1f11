#!/usr/bin/python3
"""Runs NetApp's driver and the example of a replication probe against the model of ONTAP, until the primary is lost.

It needs bin/lockstep, or the program that LOCKSTEP names.
"""
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from arrays.model import PASSWORD, PRIMARY, SECONDARY, SITES
from arrays.ontap import POOL, Ontap
from deployment import BINARY, CHECKOUT, Deployment, hosted, wait


class ProbeTest(unittest.TestCase):
    def setUp(self) -> None:
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="probe")))
        self.model = Ontap()
        self.model.machines[SECONDARY].flexvols[POOL] = "dp"  # with Cinder 21, the driver fails to create it
        self.enterContext(self.model.serving(directory))
        self.password = directory / "password"
        self.password.write_text(PASSWORD)
        sites = {site: {"url": f"http://{self.model.address[site]}:{self.model.port[site]}", "vserver": self.model.machines[site].name,
                        "username": "probe", "password_file": str(self.password)} for site in SITES}
        settings = directory / "settings.json"
        settings.write_text(json.dumps({"array": {"flexvols": [POOL], "schedule_seconds": 10, "sites": sites}}))
        self.hang = directory / "hang"
        program = directory / "probe"
        program.write_text(f"#!/bin/sh\n[ -e '{self.hang}' ] && sleep 600\nexec '{CHECKOUT}/driverhost/cinder/ontapprobe.py' '{settings}'\n")
        program.chmod(0o700)

        # Outside a cluster, the driver also runs with a Cinder in which it is not active/active.
        backend = {**hosted(self.model.options("n1")), "cluster": "", "replication_probe": str(program)}
        self.deployment = self.enterContext(Deployment(directory, {"n1": backend}, site=SECONDARY))
        self.node = self.deployment.nodes["n1"]

    def lockstep(self, command: str) -> str:
        env = {**os.environ, "LOCKSTEP_ADDR": self.node.url, "LOCKSTEP_TOKEN": "admin:admin"}
        return subprocess.run([BINARY, *command.split()], env=env, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    def expect(self, command: str, *texts: str) -> None:
        def shown() -> bool:
            output = " ".join(self.lockstep(command).split())
            return all(text in output for text in texts)
        try:
            wait(f"{command} shows {texts}", shown)
        except AssertionError as error:
            error.add_note(self.lockstep(command) + self.deployment.logs())
            raise

    def test_the_probe_measures_until_a_failover_is_due(self) -> None:
        cluster = self.node.host
        self.deployment.await_serving()
        volume = self.node.create_volume(self.node.create_type("plain", {}))
        wait("the driver has created the mirror", lambda: self.model.protected(volume))
        mirror = self.model.machines[SECONDARY].mirrors[POOL]
        self.lockstep(f"rpo set {cluster} --rpo 10m")
        self.expect("protection -o json", '"verdict": "protected"')

        mirror["lag-time"] = 7200
        self.expect("protection -o json", '"code": "lag"')
        mirror.update({"lag-time": 0, "is-healthy": "false"})
        self.expect("protection", "FlexVol cinder is unhealthy")
        mirror["is-healthy"] = "true"

        self.password.write_text("wrong")
        self.expect("protection -o json", '"driver_silent"', "HTTP status 401")
        self.hang.touch()
        self.expect("protection", "has not ended within 10s")
        self.password.write_text(PASSWORD)
        self.hang.unlink()

        self.lockstep(f"auto set site --clusters {cluster} --to {SECONDARY} --mode advise --after 30s")
        self.expect("auto show site -o json", '"name": "driver", "passed": true', '"name": "loss", "passed": true')
        self.expect("auto set site --mode on", "cannot run drills", "--accept-no-drill")
        self.lockstep("auto set site --accept-no-drill")
        self.expect("auto show site", "drill unchecked")
        self.assertNotIn("drill", self.lockstep("auto set site --mode on"))  # one node still lacks a fence and a witness
        self.model.lose(PRIMARY)
        self.expect("auto show site -o json", '"state": "due"')

        # The array mirrors the volume, although its type does not ask for that.
        self.lockstep(f"failover {cluster} {SECONDARY} --allow-working-site --yes --wait")
        self.expect(f"volume show {volume}", "available", "failed-over")
        self.assertEqual(self.model.faults, [])


if __name__ == "__main__":
    unittest.main()
