"""A replica that only the other site's mirror daemon has reported. Ceph passes that state too quickly to hold it."""
import pathlib
import sys
import unittest
from unittest import mock

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parent.parent / "python"))

import rbdinherit  # noqa: E402
import rbdpool  # noqa: E402
from lockstep_driver import pb  # noqa: E402

NAME = "volume-d4d3ec65-c762-4b7d-8159-6035a48f759e"
STATUS = {"name": NAME, "id": "1", "remote_statuses": [{"up": True}]}


class Unreported(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch("rados.Rados"))
        self.library = self.enterContext(mock.patch("rbd.RBD"))()
        self.enterContext(mock.patch("oslo_config.cfg.CONF", mock.Mock(volume_name_template="volume-%s")))
        self.pool = rbdpool.Pool({}, "default")

    def test_a_resync_waits_for_it(self):
        self.library.mirror_image_status_list.return_value = [STATUS]
        self.library.mirror_image_info_list.return_value = [("1", {"primary": False, "state": rbdpool.rbd.RBD_MIRROR_IMAGE_ENABLED})]
        self.assertEqual(self.pool.follow([NAME], {}), 1)

    def test_an_import_waits_for_it(self):
        image = self.enterContext(mock.patch("rbd.Image"))().__enter__()
        image.mirror_image_get_info.return_value = {"primary": False}
        image.metadata_list.return_value = []
        image.mirror_image_get_status.return_value = STATUS
        self.assertEqual(rbdinherit.replicas(self.pool, pb.InheritRequest(), [NAME]), {NAME: rbdinherit.BEHIND})


if __name__ == "__main__":
    unittest.main()
