"""Copies through Cinder's own helpers, their turns, and what statistics offer."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import threading
import unittest
from concurrent import futures
from unittest import mock

import driver
from lockstep_driver import Failed, carried, lease, pb

import offers

ID = "0354192b-e1ce-4a1e-8113-c5c4db11e207"


class Copies(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        lease.begin()
        cls.lease = lease.wall.extend(lease.boottime() + 600 * 10**9)
        cls.site = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.host = driver.CinderDriver(pb.OpenRequest(host="node@backend", directory=str(cls.site)),
                                       {"volume_driver": "testdriver.TestDriver", "test_directory": cls.site})
        cls.enterClassContext(mock.patch("surroundings.lock", lambda *_: threading.Lock()))  # no agent grants one

    def write(self, copy, content=b"image", **more):
        staged = self.site / "staged"
        staged.write_bytes(content)
        with mock.patch.object(self.host.driver, "copy_image_to_volume", copy):
            return self.host.write_image(pb.ImageRequest(volume={"id": ID, "size_gib": 1}, image={"id": ID}, path=str(staged), **more))

    @unittest.skipUnless(shutil.which("qemu-img"), "Cinder needs qemu-img")
    def test_cinder_converts_the_staged_file(self):
        from cinder import privsep
        from cinder.image import image_utils
        privsep.sys_admin_pctxt.set_client_mode(False)  # a newer Cinder inspects it as root, which needs an agent
        disk = self.site / "disk"

        def copy(context, volume, service, image_id):
            image_utils.fetch_to_raw(context, service, image_id, str(disk), "1M", size=volume.size, run_as_root=False)
        answer = self.write(copy, b"data" * 1024)
        self.assertEqual((disk.read_bytes(), answer["update"]["provider_location"]), (b"data" * 1024, f"volume-{ID}"))

    def test_a_failed_copy_leaves_no_volume(self):
        with self.assertRaisesRegex(ValueError, "no path"):
            self.write(mock.Mock(side_effect=ValueError("no path to the array")))
        self.assertFalse((self.site / f"volume-{ID}").exists())

    def test_a_long_copy_lets_other_calls_pass_and_ends_with_its_call(self):
        begun = threading.Event()

        def copy(*_):
            with subprocess.Popen(["sleep", "60"]) as program:
                begun.set()
                program.communicate()
        with futures.ThreadPoolExecutor() as threads, lease.wall.call(1, self.lease):
            copying = threads.submit(carried(self.write), copy)
            self.assertTrue(begun.wait(30))
            self.assertEqual(threads.submit(self.host.stats, None).result(30)["offers"]["volume_backend_name"].values, ["test"])
            lease.wall.cancel(1)
            with self.assertRaisesRegex(Failed, "cancelled"):
                copying.result(30)

    def test_qos_specs_reach_the_driver(self):
        from cinder.volume import volume_types
        self.host.volume(pb.Volume(id=driver.records.NIL, type={"id": ID, "qos": {"maxIOPS": "9"}, "extra_specs": {"qos:minIOPS": "1"}}))
        self.assertEqual(volume_types.get_volume_type_qos_specs(ID)["qos_specs"]["specs"], {"minIOPS": "1", "maxIOPS": "9"})


class Offers(unittest.TestCase):
    def test_measurements_are_left_out(self):
        made = offers.Offers()
        for load in 1.5, 2, 1.5:
            found = made.of([{"load": load, "free_capacity_gb": 5, "raid": {"level": 6}, "thin": [True, False], "disks": "ssd"}, {"disks": "hdd"}])
        self.assertEqual({key: list(one.values) for key, one in found.items()}, {"raid:level": ["6"], "thin": ["False", "True"], "disks": ["hdd", "ssd"]})


if __name__ == "__main__":
    # End as the driver program does: Python would wait for ever to join the thread that has loaded Cinder.
    os._exit(not unittest.main(exit=False).result.wasSuccessful())
