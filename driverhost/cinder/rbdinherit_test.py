"""Which owners of a lock count as silent. 'make ceph' runs this."""
import os
import pathlib
import sys
import types
import unittest
import uuid

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parent.parent / "python"))

import rados  # noqa: E402
import rbd  # noqa: E402

import rbdflaws  # noqa: E402


class Locks(unittest.TestCase):
    def test_a_client_that_has_just_left_is_neither_silent_nor_writing(self):
        cluster = self.enterContext(rados.Rados(rados_id="lockstep", conffile=f"{os.environ['LOCKSTEP_CEPH']}/a/ceph.conf"))
        pool, name = types.SimpleNamespace(io=cluster.open_ioctx("volumes")), str(uuid.uuid4())
        rbd.RBD().create(pool.io, name, 1 << 22, old_format=False, features=rbd.RBD_FEATURE_EXCLUSIVE_LOCK)
        self.addCleanup(rbd.RBD().remove, pool.io, name)
        with rbd.Image(pool.io, name) as writer:
            writer.write(b"1", 0)
            view = self.enterContext(rbd.Image(pool.io, name, read_only=True))
        self.assertTrue(rbdflaws.owners(view))
        self.assertEqual(rbdflaws.lock_owners(pool, view), (set(), set()))


if __name__ == "__main__":
    unittest.main()
