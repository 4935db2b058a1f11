"""Promotions and measurements of rbddriver.py that its protocol cannot show. 'make ceph' runs this."""
import contextlib
import itertools
import math
import os
import pathlib
import socket
import sys
import threading
import time
import unittest
import uuid
from unittest import mock

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parent.parent / "python"))

import rbd  # noqa: E402

import rbddrill  # noqa: E402
import rbdlag  # noqa: E402
import rbdpool  # noqa: E402
import rbdpromote  # noqa: E402
import rbdrollback  # noqa: E402
from lockstep_driver import Failed, pb  # noqa: E402
from rbdcls import HEAD, NAMESPACE_MIRROR, Position, Snapshot  # noqa: E402

OBJECTS = range(0, 400 << 20, 4 << 20)  # the offsets in a volume


def lease(checks=math.inf):
    """Return a context whose lease ends after a number of checks. A driver checks it before each change."""
    count = itertools.count()
    return mock.patch("lockstep_driver.lease.boottime", lambda: -1 if next(count) < checks else math.inf)


def control(request):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(f"{os.environ['LOCKSTEP_CEPH']}/control")
        connection.sendall(f"{request}\n".encode())
        answer = connection.recv(1000)
    assert answer == b"ok\n", answer


class Decisions(unittest.TestCase):
    def test_a_replica_far_behind_is_never_reported_too_recent(self):
        history = rbdlag.JournalHistory()
        for second in range(1, 2000):
            arrived = max(0, second - 600)
            history.add(second, Position(1, second), Position(1, arrived))
            self.assertLessEqual(history.recovery_point, arrived)
        self.assertGreater(history.recovery_point, arrived - 60)

    def test_a_ceph_that_copies_into_its_snapshots_rolls_back_to_the_complete_one(self):
        complete = Snapshot(5, "", NAMESPACE_MIRROR, non_primary=True, complete=True, source_id=1, destinations={1: 5})
        interrupted = Snapshot(6, "", NAMESPACE_MIRROR, non_primary=True, source_id=2, destinations={2: HEAD})
        plan = rbdrollback.make_plan([complete, interrupted])
        self.assertEqual((plan.to, plan.older), (5, False))


class WithCeph(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch("lockstep_driver.lease.wall")).lease.until = 0
        self.enterContext(lease())
        self.enterContext(mock.patch("oslo_config.cfg.CONF", mock.Mock(volume_name_template="volume-%s")))
        self.a = self.connect("a")
        self.volume = pb.Volume(id=str(uuid.uuid4()), size_gib=1)
        self.name = f"volume-{self.volume.id}"
        rbd.RBD().create(self.a.io, self.name, OBJECTS.stop, old_format=False)

    def connect(self, site):
        options = {"rbd_ceph_conf": f"{os.environ['LOCKSTEP_CEPH']}/{site}/ceph.conf", "rbd_user": "lockstep", "rbd_pool": "volumes"}
        return self.enterContext(rbdpool.Pool(options, "default"))

    def write(self, letter):
        with rbd.Image(self.a.io, self.name) as image:
            for at in OBJECTS:
                image.write(letter * 4096, at)

    def letters(self, pool, offsets=OBJECTS):
        with rbd.Image(pool.io, self.name, read_only=True) as image:
            return {image.read(at, 1) for at in offsets}

    def await_letter(self, pool, letter, offset):
        end = time.monotonic() + 120
        while time.monotonic() < end:
            with contextlib.suppress(rbd.ImageNotFound):
                if self.letters(pool, [offset]) == {letter}:
                    return
            time.sleep(0.01)
        self.fail(f"{letter} has not arrived")

    def test_clients_are_blocklisted_together(self):
        clients = [self.connect("a") for _ in range(5)]
        images = [rbd.Image(client.io, self.name) for client in clients]
        all_sent = threading.Barrier(len(clients), timeout=30)
        cluster = self.a.cluster

        def blocklist(*arguments):
            all_sent.wait()
            cluster.blocklist_add(*arguments)
        with mock.patch.object(self.a, "cluster", mock.Mock(wraps=cluster, blocklist_add=blocklist)):
            self.a.cut([self.name])
        for client, image in zip(clients, images):
            client.cluster.wait_for_latest_osdmap()
            self.assertRaises(rbdpool.UNANSWERED, client.io.stat, "rbd_directory")
            with contextlib.suppress(rbd.Error):
                image.close()

    def test_work_outlasts_its_timeout_only_while_it_advances(self):
        names = [str(number) for number in range(5000)]
        self.a.within = 5000
        with mock.patch("rbdpool.time", mock.Mock(monotonic=itertools.count().__next__)):
            self.assertEqual(self.a.each_name(names, lambda name: None), {})
            self.a.within = 10
            errors = self.a.each_name(names, {}.pop)
        self.assertIsInstance(errors[names[-1]], TimeoutError)

    def test_a_promotion_with_crashes_after_a_drill_keeps_the_newest_complete_copy(self):
        control("mirror b")
        b = self.connect("b")
        self.write(b"A")
        self.a.seal(self.volume)
        with rbd.Image(self.a.io, self.name) as image:
            image.metadata_set("conf_rbd_concurrent_management_ops", "1")  # the copy lasts long enough to be interrupted
            image.mirror_image_enable(rbd.RBD_MIRROR_IMAGE_MODE_SNAPSHOT)
        self.await_letter(b, b"A", OBJECTS[-1])

        drill = pb.DrillRequest(id=str(uuid.uuid4()), volumes=[self.volume], within=120 * 10**9)
        b.cluster.conf_set("rbd_default_clone_format", "2")
        self.assertEqual(rbddrill.begin(self.a, b, drill)[0]["problem"], "")
        rbddrill.end(self.a, b, drill)

        # B arrives, and the daemon dies while Z is on its way.
        for letter, offset in (b"B", OBJECTS[-1]), (b"Z", 0):
            self.write(letter)
            self.assertEqual(self.a.each([self.name], rbdpool.send), {})
            self.await_letter(b, letter, offset)
        control("kill b mirror")
        self.addCleanup(control, "mirror b")
        self.assertEqual(self.letters(b), {b"B", b"Z"})

        promotion = rbdpromote.Promotion(b, pb.FailoverRequest(id="failover", volumes=[self.volume]))
        for checks in [*range(8), 50, *range(len(OBJECTS) + 3, len(OBJECTS) + 6)]:
            with lease(checks), contextlib.suppress(Failed):
                promotion.force([self.name], lambda name: None)
        self.assertEqual(promotion.results(promotion.force([self.name], lambda name: None)), [])
        self.assertEqual(self.letters(b), {b"B"})

        for pool in self.a, b:  # later tests must not find a split brain
            self.assertEqual(pool.each([self.name], lambda image: image.mirror_image_disable(True)), {})
            rbddrill.remove_copy(pool, self.name)


if __name__ == "__main__":
    unittest.main()
