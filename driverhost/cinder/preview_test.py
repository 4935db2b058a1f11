"""What an early import finds out about a driver that it may not open. 'make cinder' runs this."""
import unittest

from oslo_config import cfg

from driver import CinderDriver  # first, because it finds lockstep_driver
from lockstep_driver import Failed, pb

LVM = {"volume_driver": "cinder.volume.drivers.lvm.LVMVolumeDriver", "identities": {"default": "one"}}


def preview(options, shared=False):
    cfg.CONF.clear()  # each preview has a process of its own
    CinderDriver.preview(LVM | options, pb.PreviewRequest(active_backend_id="default", shared=shared))


class Preview(unittest.TestCase):
    def test_what_would_keep_a_driver_from_opening_is_named(self):
        for options, shared, cause in (
            ({"volume_driver": "vendor.missing.Driver"}, False, "does not load: No module named 'vendor'"),
            ({"identities": {"default": ""}}, False, "identities must name the storage of site default"),
            ({"lvm_mirrors": "hunter2"}, False, "the option lvm_mirrors has a value that the driver does not take: correct it$"),
            ({}, True, "give the backend to one node only"),
        ):
            with self.subTest(cause), self.assertRaisesRegex(Failed, cause):
                preview(options, shared)

    def test_the_storage_of_a_sound_driver_counts_as_not_checked(self):
        with self.assertRaises(NotImplementedError):
            preview({})


if __name__ == "__main__":
    unittest.main()
