#!/usr/bin/python3
"""Cinder's NFS driver takes and deletes snapshots of an attached volume. It needs bin/lockstep, and root.

The share is a directory. A small server answers for Nova, and the test does with qemu-img what a hypervisor would.
"""
import http.server
import json
import queue
import subprocess
import threading
import unittest
import urllib.parse

from deployment import PATIENCE, hosted, wait
from lodging import Lodging

asked = queue.Queue()


class Nova(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.answer(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["snapshot"]["create_info"])

    def do_DELETE(self):
        self.answer(json.loads(urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query)["delete_info"][0]))

    def answer(self, request):
        body = b'{"snapshot": {"id": "any"}}'
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
        asked.put(request)


class Chains(Lodging):
    @classmethod
    def backend(cls, program):
        nova = cls.enterClassContext(http.server.HTTPServer(("127.0.0.1", 0), Nova))
        threading.Thread(target=nova.serve_forever).start()
        cls.addClassCleanup(nova.shutdown)
        backend = hosted({
            "volume_driver": "lodgers.LocalNFS", "nas_host": "127.0.0.1", "nas_share_path": "/share", "nfs_mount_point_base": str(cls.directory / "mnt"),
            "nas_secure_file_operations": "false", "nas_secure_file_permissions": "false", "nfs_snapshot_support": "true",
            "sections": {"nova": {"auth_type": "admin_token", "token": "of Nova", "endpoint": f"http://127.0.0.1:{nova.server_port}/v2.1"}}}, program)
        del backend["cluster"]
        return backend

    def setUp(self):
        self.vol, self.written = self.volume(), 0
        self.share, = (self.directory / "mnt").iterdir()
        self.attach()
        self.write()

    def tearDown(self):
        self.assertTrue(asked.empty(), "Nova was asked once too often")

    def attach(self):
        self.attachment = self.node.attach(self.vol)
        self.disk = self.attachment["connection_info"]

    def qemu(self, *words):
        subprocess.run(words, cwd=self.share, check=True, capture_output=True)

    def write(self):
        self.written += 1
        self.qemu("qemu-io", "-f", self.disk["format"], "-c", f"write -P {self.written} {self.written}M 64k", self.disk["name"])

    def check(self, disk, writes):
        reads = [word for n in range(1, self.written + 1) for word in ("-c", f"read -P {n if n <= writes else 0} {n}M 64k")]
        self.qemu("qemu-io", "-r", "-f", disk["format"], *reads, disk["name"])

    def check_next_server(self):
        """Both a restart of the server and the next attachment find all writes."""
        self.check(self.node.call("GET", f"/v3/attachments/{self.attachment['id']}")["attachment"]["connection_info"], self.written)
        self.node.detach(self.attachment)
        self.attach()
        self.check(self.disk, self.written)

    def report(self, snapshot, status):
        self.node.call("POST", f"/v3/snapshots/{snapshot}/action", {"os-update_snapshot_status": {"status": status, "progress": "90%"}})

    def move_server(self):
        self.disk = {"name": asked.get(timeout=PATIENCE)["new_file"], "format": "qcow2"}
        self.write()

    def take(self):
        snapshot = self.begin_snapshot(self.vol)
        self.move_server()
        self.report(snapshot, "creating")
        self.assertEqual(self.settled(snapshot), "available", self.deployment.logs())
        return snapshot

    def begin_deletion(self, snapshot):
        self.node.call("DELETE", f"/v3/snapshots/{snapshot}")
        return asked.get(timeout=PATIENCE)

    def merge(self, request):
        base = request["merge_target_file"] or request["file_to_merge"] or ""
        if request["merge_target_file"]:
            self.qemu("qemu-img", "commit", "-d", request["file_to_merge"])
        self.qemu("qemu-img", "rebase", "-b", base, *(["-F", "qcow2" if "." in base else "raw"] if base else []), self.disk["name"])
        self.write()

    def test_snapshots_come_and_go_while_the_server_writes(self):
        first, second = self.take(), self.take()
        copy = self.node.attach(self.volume(snapshot_id=first))
        self.check(copy["connection_info"], 1)
        for snapshot in first, second:
            self.merge(self.begin_deletion(snapshot))
            self.report(snapshot, "deleting")
            self.assertEqual(self.settled(snapshot), "gone", self.deployment.logs())
        self.check_next_server()
        self.assertEqual({one.name for one in self.share.glob(f"*{self.vol}*")}, {self.disk["name"], f"volume-{self.vol}.info"})

    def test_a_crash_after_the_request_to_nova_loses_nothing(self):
        snapshot = self.begin_snapshot(self.vol)
        self.move_server()
        self.restart()
        self.write()
        self.report(snapshot, "creating")
        self.assertEqual(self.settled(snapshot), "available", self.deployment.logs())
        request = self.begin_deletion(snapshot)
        self.node.kill()
        self.merge(request)  # and its report is lost
        self.restart()
        self.assertEqual(self.settled(snapshot), "gone", self.deployment.logs())
        self.check_next_server()

    def test_after_an_error_the_data_are_whole_wherever_the_server_is(self):
        for moves in False, True:
            snapshot = self.begin_snapshot(self.vol)
            if moves:
                self.move_server()
            else:
                asked.get(timeout=PATIENCE)
            self.report(snapshot, "error")
            self.assertEqual(self.settled(snapshot), "error")
            self.write()
            refused = self.snapshot(self.vol, "error")
            self.assert_failure("the server's file is uncertain")
            self.delete_snapshot(refused)
            self.delete_snapshot(snapshot, "error_deleting")
            self.check_next_server()

    def test_a_file_stays_until_the_chain_no_longer_has_it(self):
        snapshot = self.take()
        request = self.begin_deletion(snapshot)
        self.report(snapshot, "deleting")
        self.assertEqual(self.settled(snapshot), "error_deleting")
        self.assert_failure("a merge that the files do not show")
        self.assertEqual(self.begin_deletion(snapshot), request)
        self.merge(request)
        self.report(snapshot, "deleting")
        self.assertEqual(self.settled(snapshot), "gone", self.deployment.logs())
        self.check_next_server()

    def test_a_group_snapshot_and_a_clone_are_refused_before_nova_is_asked(self):
        call = self.node.call
        kind = call("POST", "/v3/group_types", {"group_type": {"name": "plain"}})["group_type"]["id"]
        types = [call("GET", "/v3/types/default")["volume_type"]["id"]]
        group = call("POST", "/v3/groups", {"group": {"group_type": kind, "volume_types": types}})["group"]["id"]
        wait("the group exists", lambda: call("GET", f"/v3/groups/{group}")["group"]["status"] == "available")
        call("PUT", f"/v3/groups/{group}", {"group": {"add_volumes": self.vol}})
        wait("the volume has joined", lambda: call("GET", f"/v3/groups/{group}")["group"]["status"] == "available")
        id = call("POST", "/v3/group_snapshots", {"group_snapshot": {"group_id": group}})["group_snapshot"]["id"]
        wait("it has failed", lambda: call("GET", f"/v3/group_snapshots/{id}")["group_snapshot"]["status"] == "error")
        self.assert_failure("only for single snapshots")
        with self.assertRaisesRegex(AssertionError, "Invalid source volume state"):
            self.volume(source_volid=self.vol)
        self.check_next_server()


if __name__ == "__main__":
    unittest.main()
