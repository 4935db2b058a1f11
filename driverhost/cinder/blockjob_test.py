"""Jobs of blocks on hosted drivers: what the notes let another node do, and what is refused."""
import json
import os
import pathlib
import random
import tempfile
import threading
import unittest
import uuid
from unittest import mock

import driver
from lockstep_driver import Failed, lease, pb

SPAN = 1 << 18


class Jobs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        lease.begin()
        lease.wall.extend(lease.boottime() + 600 * 10**9)
        cls.files = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.host = driver.CinderDriver(pb.OpenRequest(host="node@backend", directory=str(cls.files)), {
            "volume_driver": "testdriver.TestDriver", "test_directory": cls.files, "nas_host": "127.0.0.1", "nas_share_path": "/share",
            "nfs_mount_point_base": cls.files / "mnt", "nfs_snapshot_support": True})
        cls.enterClassContext(mock.patch("surroundings.lock", lambda *_: threading.Lock()))  # no agent grants one
        from cinder import privsep
        privsep.sys_admin_pctxt.set_client_mode(False)  # nor does one let its helper start

    def setUp(self):
        self.site = self.host.driver.sites["default"] = self.enterContext(tempfile.TemporaryDirectory())
        self.volume = pb.Volume(id=str(uuid.uuid4()), size_gib=1, site="default")
        self.host.create_volume(pb.VolumeRequest(volume=self.volume))
        self.ended = self.enterContext(mock.patch.object(self.host.driver, "terminate_connection"))

    def job(self, **fields):
        return pb.BlocksJob(job=str(uuid.uuid4()), volume=self.volume, **fields)

    def open(self, job, steps=16):
        for _ in range(steps):
            answer = self.host.open_blocks(job)
            job.note = answer["note"]
            if not answer.get("again"):
                break
        return job

    def read(self, job, offset, length):
        return self.host.read_blocks(pb.BlocksRequest(job=job.job, offset=offset, length=length))["data"]

    def write(self, job, offset, data):
        self.host.write_blocks(pb.BlocksRequest(job=job.job, offset=offset, length=len(data), data=data))

    def test_extents_have_what_was_written(self):
        job, chance, want, got = self.open(self.job(write=True)), random.Random(1), bytearray(SPAN), bytearray(SPAN)
        for step in range(30):
            at, length = chance.randrange(SPAN // 2), chance.randrange(SPAN // 16)
            want[at:at + length] = data = chance.randbytes(length) if step % 3 else bytes(length)
            if step % 3:
                self.write(job, at, data)
            else:
                self.host.zero_blocks(pb.BlocksRequest(job=job.job, offset=at, length=length))
        for one in self.host.extents(pb.BlocksRequest(job=job.job, length=SPAN))["extents"]:
            self.assertLess(one["length"], SPAN)
            got[one["offset"]:one["offset"] + one["length"]] = self.read(job, **one)
        self.assertTrue(got == want)

    def test_requests_outside_a_job_are_refused(self):
        job = self.open(self.job())
        self.assertRaisesRegex(Failed, "only for reading", self.write, job, 0, b"x")
        self.assertRaisesRegex(Failed, "outside", self.read, job, 2**30, 1)
        self.host.tend(pb.TendRequest(call={"token": {"epoch": 2}}))
        self.assertRaisesRegex(Failed, "not open", self.read, job, 0, 1)

    def test_a_lost_answer_leaves_nothing(self):
        for steps in range(4):
            job = self.open(self.job(freeze=True), steps)
            self.host.open_blocks(job)
            self.host.block_jobs.forget(job.job)
            self.host.close_blocks(job)
            self.assertEqual(os.listdir(self.site), [f"volume-{self.volume.id}"], steps)
        self.assertTrue(self.ended.called)

    def test_another_node_ends_the_connection_of_the_first(self):
        with mock.patch("blockdevices.connector", return_value={"host": "first"}):
            job = self.open(self.job(write=True))
        self.open(job, 1)
        self.assertEqual(self.ended.call_args.args[1], {"host": "first"})

    def test_a_server_on_this_node_keeps_its_connection(self):
        job = self.open(self.job())
        job.volume.details.attachments.add(id=job.job, status="attached", connector=json.dumps(json.loads(job.note)["connector"]).encode())
        self.host.close_blocks(job)
        self.ended.assert_not_called()

    def test_a_clone_is_neither_read_nor_deleted_at_another_site(self):
        job = self.open(self.job(freeze=True))
        job.volume.site, job.resume = "site-b", True
        with self.assertLogs("driver", "WARNING"):
            self.assertRaisesRegex(Failed, "lacks the frozen copy", self.open, job)
            self.host.close_blocks(job)
        self.assertEqual(len(os.listdir(self.site)), 2)

    def test_a_note_has_no_credentials(self):
        copy = self.host.driver.create_cloned_volume
        with mock.patch.object(self.host.driver, "create_cloned_volume", lambda *args: copy(*args) or {"provider_id": "7", "provider_auth": "CHAP a horse"}):
            job = self.open(self.job(freeze=True))
        self.assertNotIn("horse", job.note)
        self.host.close_blocks(job)
        clone = self.ended.call_args.args[0]
        self.assertEqual((clone.provider_id, clone.provider_auth), ("7", "CHAP a horse"))

    def use_nfs(self):
        """Put the volume on Cinder's NFS driver, with a directory as its share."""
        from cinder.volume.drivers import nfs
        import nfschains
        real, self.volume.provider_location = nfs.NfsDriver(configuration=self.host.driver.configuration), "127.0.0.1:/share"
        real._execute_as_root, real._ensure_share_mounted, real._find_share = False, lambda _: None, lambda _: self.volume.provider_location
        self.enterContext(mock.patch.multiple(self.host, driver=real, _chains=nfschains.of(real, self.host.snapshot)))
        path = real.local_path(self.host.volume(self.volume))
        os.makedirs(os.path.dirname(path), exist_ok=True)
        os.rename(f"{self.site}/volume-{self.volume.id}", path)
        return os.path.dirname(path)

    def test_nfs_takes_the_format_from_the_record(self):
        self.use_nfs()
        self.write(self.open(self.job(write=True)), 0, b"QFI\xfb\0\0\0\2")
        self.assertEqual(self.read(self.open(self.job()), 0, 4), b"QFI\xfb")
        self.assertRaisesRegex(Failed, "without Nova", self.open, self.job(freeze=True))
        self.volume.details.admin_metadata["format"] = "qcow2"
        self.assertRaisesRegex(Failed, "only raw", self.open, self.job())

    def test_nfs_reads_a_snapshot_but_no_chain(self):
        share = self.use_nfs()
        self.volume.details.admin_metadata["format"] = "raw"  # as the driver notes at a creation; Cinder 28 needs it for a snapshot
        self.write(self.open(self.job(write=True)), 5, b"data")
        snapshot = pb.Snapshot(id=str(uuid.uuid4()), size_gib=1, volume=self.volume)
        self.host.create_snapshot(pb.SnapshotRequest(snapshot=snapshot))
        self.assertRaisesRegex(Failed, "chain of qcow2", self.open, self.job())
        before, job = set(os.listdir(share)), self.open(self.job(snapshot=snapshot))
        self.assertEqual(self.read(job, 5, 4), b"data")
        self.host.close_blocks(job)
        self.assertEqual(set(os.listdir(share)), before)


if __name__ == "__main__":
    os._exit(not unittest.main(exit=False).result.wasSuccessful())  # Python would wait for ever to join the thread that has loaded Cinder
