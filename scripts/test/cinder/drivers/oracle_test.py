"""Cinder is the oracle: a driver must see the same story through Lockstep as through a real Cinder."""
import fnmatch
import json
import os
import pathlib
import re
import tempfile
import unittest
from concurrent import futures

from cindernode import Cinder
from deployment import BACKEND, CHECKOUT, Deployment, free_ports, hosted, wait
from story import Story

HERE = pathlib.Path(__file__).resolve().parent
OPTIONS = {"volume_driver": "recorder.Recorder", "volume_backend_name": BACKEND, "disk_geometry": "512e"}


def tell(node, record, ready=lambda: None, fail_over=None):
    """Run the story, and return the driver's calls with names in the place of ids."""
    def restart():
        node.kill()
        node.start()
        ready()
        wait("the exports are restored", lambda: "ensure_export" in record.read_text())
    story = Story(node, restart, fail_over or node.fail_over)
    try:
        ready()
        story.tell()
    except AssertionError as error:
        raise AssertionError(f"{error}\n{node.log.read_text()[-6000:]}") from None
    text = record.read_text()
    for id, name in story.names.items():
        text = text.replace(id, f"<{name}>")
    return [json.loads(line) for line in text.splitlines()]


def through_cinder(directory):
    with free_ports(1) as ports:
        cinder = Cinder(directory, ports[0], {**OPTIONS, "record_path": directory / "record"})
        cinder.start()
        try:
            return tell(cinder, directory / "record")
        finally:
            cinder.kill()


def through_lockstep(directory):
    program = directory / "program"
    program.write_text(f"#!/bin/sh\nPYTHONPATH='{HERE}' exec '{CHECKOUT}/driverhost/cinder/driver.py'\n")
    program.chmod(0o700)
    backend = hosted({**OPTIONS, "record_path": str(directory / "record"), "replication_device": [{"backend_id": "site-b"}]}, program)
    with Deployment(directory, {"node1": backend}, log_level="debug") as deployment:
        node = deployment.nodes["node1"]
        return tell(node, directory / "record", deployment.await_serving, lambda target: fail_over_and_accept(node, target))


def fail_over_and_accept(node, target):
    """The driver reports no lag, so a failover blocks the volume that the story has reverted. Cinder serves it at once."""
    node.fail_over(target)
    for volume in node.call("GET", "/v3/volumes/detail")["volumes"]:
        if volume["status"] == "error":
            block = node.call("GET", f"/v1/volumes/{volume['id']}/block")
            node.call("POST", f"/v1/volumes/{volume['id']}/accept", {"causes": block["causes"], "project_id": block["recipient"]})


def leaves(value, path):
    """Yield the path and the value of each field. The attachments of a volume have no order."""
    if isinstance(value, list) and value:
        value = dict(enumerate(sorted(value, key=lambda one: one["id"]) if path.endswith("volume_attachment") else value))
    if isinstance(value, dict) and value:
        for key, one in value.items():
            yield from leaves(one, f"{path}.{key}")
    else:
        yield path, value


def differences(cinder, lockstep):
    """Return how the records differ: a path such as create_volume.volume.size, with an example."""
    found, rest = {}, list(lockstep)
    for theirs in cinder:
        call, names = theirs["call"], [one["call"] for one in rest]
        if call not in names:
            found[f"missing {call}"] = "only Cinder makes this call"
            continue
        *extra, ours = rest[:names.index(call) + 1]
        rest = rest[len(extra) + 1:]
        found.update({f"extra {one['call']}": "only Lockstep makes this call" for one in extra})
        theirs, ours = dict(leaves(theirs, call)), dict(leaves(ours, call))
        found.update({path: f"Cinder gives {theirs.get(path)!r}, Lockstep {ours.get(path)!r}"
                      for path in {*theirs, *ours} if theirs.get(path) != ours.get(path)})
    found.update({f"extra {one['call']}": "only Lockstep makes this call" for one in rest})
    return found


def excused():
    """Return the patterns of the known differences, from their table in the manual."""
    table = (CHECKOUT / "docs/reference/cinder-drivers.md").read_text().partition("## What differs from Cinder")[2].partition("\n#")[0]
    return [pattern for row in re.findall(r"^\| (`.*?) \|", table, re.M) for pattern in re.findall(r"`(.*?)`", row)]


class Oracle(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for name in "cinder", "lockstep":
            (cls.directory / name).mkdir()
        with futures.ThreadPoolExecutor() as threads:
            runs = threads.submit(through_cinder, cls.directory / "cinder"), threads.submit(through_lockstep, cls.directory / "lockstep")
        cls.found = differences(*(run.result() for run in runs))

    def test_the_records_are_equal_but_for_the_known_differences(self):
        unknown = [f"{path}: {how}" for path, how in sorted(self.found.items()) if not any(fnmatch.fnmatch(path, one) for one in excused())]
        self.assertFalse(unknown, "\n" + "\n".join(unknown))

    def test_each_known_difference_exists(self):
        self.assertEqual([one for one in excused() if not fnmatch.filter(self.found, one)], [])

    def test_lockstep_writes_no_password(self):
        files = [path for path in (self.directory / "lockstep").rglob("*") if path.is_file() and path.name != "record"]
        self.assertGreater(sum(map(os.path.getsize, files)), 0)
        self.assertEqual([path for path in files if b"password-of-" in path.read_bytes()], [])


if __name__ == "__main__":
    unittest.main()
