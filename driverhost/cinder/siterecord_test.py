"""What the record of a pool does when two members change it at once, and how a site is closed. 'make ceph' runs this."""
import os
import pathlib
import sys
import unittest
from unittest import mock

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parent.parent / "python"))

import rados

import rbdpool
import siterecord
from lockstep_driver import Failed, lease, pb


class Record(unittest.TestCase):
    def setUp(self):
        cluster = self.enterContext(rados.Rados(rados_id="lockstep", conffile=f"{os.environ['LOCKSTEP_CEPH']}/a/ceph.conf"))
        self.io = cluster.open_ioctx("volumes")
        siterecord.OBJECT = "record-of-a-test"
        self.addCleanup(self.io.remove_object, siterecord.OBJECT)

    def test_the_greater_of_two_tokens_stays(self):
        for epoch in 1, 3:  # first without a record, then with one
            def raise_meanwhile():  # between reading and writing
                siterecord.allowed = lambda: None
                siterecord.admit(self.io, (epoch + 1, 0))
            siterecord.allowed = raise_meanwhile
            with self.subTest(epoch), self.assertRaises(Failed) as caught:
                siterecord.admit(self.io, (epoch, 0))
            self.assertEqual(caught.exception.codes, (pb.CODE_FENCED,))
            self.assertEqual(siterecord.read(self.io)[0]["token"], siterecord.fields((epoch + 1, 0)))

    def test_a_newer_record_is_refused_and_kept(self):
        newer = b'{"version": 2, "token": {"epoch": 1, "claim": 0}, "open": true}'
        self.io.write_full(siterecord.OBJECT, newer)
        with self.assertRaisesRegex(Failed, "version 2"):
            siterecord.admit(self.io, (2, 0))
        self.assertEqual(self.io.read(siterecord.OBJECT), newer)


class Fence(unittest.TestCase):
    def test_a_paused_server_stays_cut_off(self):
        """By default, closing an image replaces the entry of a client that held its lock with a short one."""
        lease.begin()
        lease.wall.extend(lease.boottime() + 60 * 10**9)
        image, pool = mock.Mock(), object.__new__(rbdpool.Pool)
        image.list_lockers.return_value, image.watchers_list.return_value = {"lockers": [("client.7", "cookie", "192.0.2.1:0/9")]}, []
        pool.cluster, pool.admit, pool.images = mock.Mock(), mock.Mock(), lambda: {"volume-1": {"primary": True}}
        pool.each = lambda names, work: {name: error for name in names if (error := work(image))}
        options = {"rbd_blocklist_on_break_lock": "true"}
        pool.cluster.conf_set = options.__setitem__
        pool.close = lambda *_: options["rbd_blocklist_on_break_lock"] == "true" and pool.cluster.blocklist_add("192.0.2.1:0/9", 3600)
        pool.io = None
        with mock.patch.object(rbdpool, "rbdroster"), mock.patch.object(rbdpool.rbdcls, "daemons_watching", return_value=set()):
            pool.shut(pb.SiteRequest())
        self.assertEqual(pool.cluster.blocklist_add.call_args, mock.call("192.0.2.1:0/9", rbdpool.AT_OLD_SITE))


if __name__ == "__main__":
    unittest.main()
