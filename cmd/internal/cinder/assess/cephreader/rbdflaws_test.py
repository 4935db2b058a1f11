"""Which owners of a lock count as silent. 'make ceph' runs this."""
import os
import types
import unittest
import uuid

import rados
import rbd

import rbdflaws


class Locks(unittest.TestCase):
    def test_a_client_that_has_just_left_is_not_silent(self):
        cluster = self.enterContext(rados.Rados(rados_id="lockstep", conffile=f"{os.environ['LOCKSTEP_CEPH']}/a/ceph.conf"))
        pool, name = types.SimpleNamespace(io=cluster.open_ioctx("volumes")), str(uuid.uuid4())
        rbd.RBD().create(pool.io, name, 1 << 22, old_format=False, features=rbd.RBD_FEATURE_EXCLUSIVE_LOCK)
        self.addCleanup(rbd.RBD().remove, pool.io, name)
        with rbd.Image(pool.io, name) as writer:
            writer.write(b"1", 0)
            view = self.enterContext(rbd.Image(pool.io, name, read_only=True))
        self.assertTrue(rbdflaws.owners(view))
        self.assertEqual(rbdflaws.silent_owners(pool, view), set())


if __name__ == "__main__":
    unittest.main()
