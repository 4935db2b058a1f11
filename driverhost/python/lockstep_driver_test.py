"""What 'lockstep driver verify' cannot see from outside."""
import errno
import functools
import json
import logging
import multiprocessing
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from typing import Any
from unittest import mock

import example
from lockstep_driver import Driver, Failed, allowed, lease, opening, pb, process, run, service

SECOND = 10**9


def inherited():
    """Return the names of the files that this process has open."""
    return [os.path.basename(os.readlink(f"/proc/self/fd/{fd}")) for fd in (process.LOCK, process.TETHER) if os.path.exists(f"/proc/self/fd/{fd}")]


def wait_until(deadline):
    while lease.boottime() < deadline:
        time.sleep(0.01)


IDLER = """
import subprocess, sys, threading, time
from lockstep_driver import lease
lease.begin()
wall = lease.wall
wall.idles = True
wall.count_threads([])
with wall.call(1, held := wall.extend(lease.boottime() + 3600 * 10**9)):
    wall.open(1)
    exec(sys.argv[1])
held.until = 0  # the lease is over
with wall.call(2, held, changes=False):
    pass
time.sleep(1)
"""


class Idling(unittest.TestCase):
    def test_only_a_process_without_work_outlives_its_lease(self) -> None:
        thread = "threading.Thread(target=time.sleep, args=[60], daemon=True).start()"
        for name, left, status in (("nothing", "", 0), ("a passive thread", f"with lease.passive(): {thread}", 0), ("a thread", thread, -9),
                                   ("a program", "p = subprocess.Popen(['cat'], stdin=subprocess.PIPE)", -9),
                                   ("a call", "c = wall.call(3, held); c.__enter__()", -9)):
            with self.subTest(name):
                self.assertEqual(subprocess.run([sys.executable, "-c", IDLER, left], cwd=os.path.dirname(os.path.abspath(__file__))).returncode, status)


class Leases(unittest.TestCase):
    def setUp(self):
        lease.begin()

    def test_a_later_lease_does_not_revive_a_call(self):
        until = lease.boottime() + SECOND // 10
        with lease.wall.call(1, lease.wall.extend(until)):
            allowed()
            wait_until(until)
            lease.wall.extend(lease.boottime() + 60 * SECOND)
            with self.assertRaises(Failed) as caught:
                allowed()
        self.assertEqual(caught.exception.codes, (pb.CODE_LEASE_ENDED,))
        allowed()  # work in the background may continue under the new lease

    def test_a_renewal_extends_a_call(self):
        until = lease.boottime() + SECOND // 10
        with lease.wall.call(1, lease.wall.extend(until)):
            lease.wall.extend(until + 60 * SECOND)
            wait_until(until)
            allowed()

    def test_a_long_call_may_be_late_only_within_its_lease(self):
        wall, until = lease.Wall(), lease.boottime() + SECOND // 2
        held = wall.extend(until)
        self.assertIs(wall.since(until), held)
        wait_until(until)
        self.assertIsNone(wall.since(until))
        later = wall.extend(lease.boottime() + 60 * SECOND)
        self.assertIsNone(wall.since(until))
        self.assertIs(wall.since(lease.boottime() + 1), later)

    def test_the_end_of_a_call_ends_its_programs(self):
        for name, until, end in (("cancelled", 60 * SECOND, lambda: lease.wall.cancel(1)), ("lease ended", SECOND // 5, lambda: None)):
            with self.subTest(name), lease.wall.call(1, lease.wall.extend(lease.boottime() + until)):
                threading.Timer(0.1, end).start()
                begin = time.monotonic()
                with self.assertRaises(Failed):
                    run("sleep", "60")
                self.assertLess(time.monotonic() - begin, 30)
            lease.begin()


    def test_a_cancelled_call_does_not_wait_for_its_turn(self):
        with lease.wall.call(1, lease.wall.extend(lease.boottime() + 60 * SECOND)):
            threading.Timer(0.1, lease.wall.cancel, [1]).start()
            with self.assertRaises(Failed), lease.turn(threading.Semaphore(0)):
                self.fail("it was its turn")


class Lists(unittest.TestCase):
    def test_a_driver_may_ignore_pages(self):
        everything, after, listed = [{"reference": name, "size_gib": 1} for name in ("b", "é", "a", "c")], "", []
        while page := service.paged(lambda _: {"volumes": everything}, pb.ManageableVolumesRequest(after=after, limit=3))["volumes"]:
            self.assertLessEqual(len(page), 3)
            listed += [volume.reference for volume in page]
            after = listed[-1]
        self.assertEqual(listed, ["a", "b", "c", "é"])


class Copies(unittest.TestCase):
    class Keeper(Driver):
        def group_targets(self):
            return [{"backend_id": "default", "group": "g"}]

        def stats(self, request):
            return {"strays": [{"storage_id": "v", "open_at": "site-b"}]}

        def lost_writes(self, request):
            return {"copies": [{"reference": name} for name in "cab"]}

        def rescue_volume(self, request):
            return {"update": {"provider_id": request.reference}}

        def settle_volume(self, request):
            raise Failed(request.volume.id, retry_after=1)

    def setUp(self):
        lease.begin()
        self.service = service.Service(self.Keeper)
        self.driver = self.service._driver = self.Keeper(None, {})

    def call(self, method, request):
        request.call.id, request.call.deadline = 1, lease.boottime() + 60 * SECOND
        return self.service.service(mock.Mock(method="/lockstep.driver.v1." + method)).unary_unary(request, None)

    def test_methods_declare_no_capability(self):
        self.assertEqual(self.driver.capabilities(), [])
        self.driver.inventory = ["ancestry", "settle", "rescue"]
        self.assertEqual(self.driver.capabilities(), ["ancestry", "settle", "rescue"])

    def test_calls_reach_the_driver(self):
        page = self.call("Copies/LostWrites", pb.LostWritesRequest(after="a", limit=1))
        self.assertEqual([copy.reference for copy in page.copies], ["b"])
        self.assertEqual(self.call("Copies/RescueVolume", pb.RescueRequest(reference="b")).update.provider_id, "b")
        self.assertEqual(self.call("Copies/SettleVolume", pb.VolumeRequest(volume={"id": "v"})).failure.retry_after, SECOND)
        self.assertEqual(self.call("Driver/Stats", pb.BackendRequest()).strays[0].open_at, "site-b")

    def test_groups_are_measured_while_the_active_site_is_lost(self):
        with mock.patch.object(self.driver, "stats", side_effect=Failed("lost")):
            stats = self.call("Driver/Stats", pb.BackendRequest())
        self.assertEqual((stats.problem.message, [target.group for target in stats.groups]), ("lost", ["g"]))


class ExampleFailover(unittest.TestCase):
    """The example driver has a volume of 1 GiB, whose replica has missed the last extension."""

    def setUp(self) -> None:
        lease.begin()
        lease.take_progress()
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        sites = {name: str(self.root / name) for name in ("default", "site-b")}
        self.service = service.Service(example.Directories)
        self.service._known = list(sites)
        with mock.patch.object(example.Directories, "replicate"):
            self.service._driver = example.Directories(pb.OpenRequest(active_backend_id="default"), {"sites": sites})
        self.deadline = lease.boottime() + 60 * SECOND
        call = pb.Call(id=1, deadline=self.deadline, progress_id=7, token={"epoch": 2})
        volume = pb.Volume(id="v", size_gib=1)
        self.call("CreateVolume", pb.VolumeRequest(call=call, volume=volume))
        (self.root / "site-b/copies/v").write_bytes(b"data")
        self.fields = {"call": call, "from": "default", "target": "site-b", "volumes": [volume]}

    def call(self, method: str, request: Any) -> Any:
        answer = self.service.service(mock.Mock(method="/lockstep.driver.v1.Driver/" + method)).unary_unary(request, None)
        self.assertEqual(answer.failure.message, "")
        return answer

    def test_the_next_renewal_reports_progress_once(self) -> None:
        self.call("Demote", pb.DemoteRequest(**self.fields))
        renewal = pb.RenewRequest(deadline=self.deadline)
        self.assertEqual(self.call("Renew", renewal).progressed, [7])
        self.assertEqual(self.call("Renew", renewal).progressed, [])

    def test_a_promoted_volume_has_its_recorded_size(self) -> None:
        self.call("Failover", pb.FailoverRequest(**self.fields))
        self.assertEqual((self.root / "site-b/volumes/v").stat().st_size, example.GIB)


class Sites(unittest.TestCase):
    def test_a_lost_site_does_not_hide_the_others(self):
        answers = threading.Event()

        class Half(Driver):
            @classmethod
            def read_site(cls, options, backend_id):
                if backend_id == "default":
                    answers.wait()
                return {"identity": backend_id}

        begin = time.monotonic()
        reply = service.Service(Half)._sites(pb.SitesRequest(options=b'{"sites": {"default": "", "site-b": ""}}'), None)
        answers.set()
        self.assertLess(time.monotonic() - begin, 2)
        self.assertEqual([(site.identity, site.error) for site in reply.sites], [("", "it does not answer"), ("site-b", "")])


class Failures(unittest.TestCase):
    def test_errors_have_codes(self):
        for error, codes in (
            (OSError(errno.ENOSPC, "full"), [pb.CODE_NO_SPACE]),
            (FileNotFoundError(errno.ENOENT, "gone"), [pb.CODE_NOT_FOUND]),
            (NotImplementedError("no"), [pb.CODE_UNSUPPORTED]),
            (Failed("old", pb.CODE_FENCED, pb.CODE_NOT_BEGUN), [pb.CODE_FENCED, pb.CODE_NOT_BEGUN]),
            (KeyError("a bug"), []),
        ):
            with self.subTest(error=error):
                self.assertEqual(list(service.failure(error).codes), codes)

    def test_text_that_is_not_utf8_arrives(self):
        self.assertEqual(service.failure(Failed("volume-\udcff")).message, "volume-?")


class Opening(unittest.TestCase):
    def test_a_failure_has_the_end_of_its_traceback(self):
        def log_in():
            return {}["password"]
        with self.assertLogs() as logs, self.assertRaisesRegex(Failed, r"KeyError: 'password'.*in log_in: return \{\}"):
            with opening.explained(logging.getLogger()):
                log_in()
        self.assertIn("Traceback", logs.output[0])

    def test_a_driver_that_hangs_says_where(self):
        def wait_for_the_array(logs):
            while not logs.output:
                time.sleep(0.01)

        def below(frames, logs):
            return below(frames - 1, logs) if frames else wait_for_the_array(logs)
        with self.assertLogs() as logs, opening.explained(logging.getLogger(), every=0.05):
            below(10, logs)
        self.assertIn("in wait_for_the_array", logs.output[0])


class Descriptors(unittest.TestCase):
    """Every child holds the lock, and none the tether."""

    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory()
        for name, descriptor in (("lock", process.LOCK), ("tether", process.TETHER)):  # as the agent passes them on
            opened = os.open(f"{cls.folder.name}/{name}", os.O_CREAT)
            if opened != descriptor:
                os.dup2(opened, descriptor)
                os.close(opened)
        process.keep_descriptors()

    @classmethod
    def tearDownClass(cls):
        cls.folder.cleanup()

    def test_programs(self):
        for close in (True, False):
            with self.subTest(close_fds=close):
                listed = subprocess.run(["ls", "-l", "/proc/self/fd"], stdout=subprocess.PIPE, text=True, check=True, close_fds=close).stdout
                self.assertIn(self.folder.name + "/lock", listed)
                self.assertNotIn(self.folder.name + "/tether", listed)

    def test_programs_of_oslo_concurrency_start_without_a_fork(self):
        def _subprocess_setup(then):
            os._exit(3)
        self.assertEqual(subprocess.run(["true"], preexec_fn=functools.partial(_subprocess_setup, None)).returncode, 0)
        self.assertEqual(subprocess.run(["true"], preexec_fn=functools.partial(_subprocess_setup, print)).returncode, 3)

    def test_python_processes(self):
        for method in ("fork", "spawn"):
            with self.subTest(method), multiprocessing.get_context(method).Pool(1) as pool:
                names = pool.apply(inherited)
                self.assertIn("lock", names)
                self.assertNotIn("tether", names)

    def test_a_process_cannot_leave_the_group(self):
        with self.assertRaises(ValueError):
            subprocess.Popen(["true"], start_new_session=True)


class Options(unittest.TestCase):
    def test_a_number_keeps_its_digits(self):
        version = json.loads("2.10", parse_float=service._Typed)
        self.assertEqual((version, str(version), f"{version}"), (2.1, "2.10", "2.10"))


class Token(unittest.TestCase):
    def test_the_epoch_counts_before_the_claim(self):
        def token(epoch, claim):
            return lease.token(pb.FailoverRequest(call={"token": {"epoch": epoch, "claim": claim}}))

        self.assertGreater(token(epoch=2, claim=1), token(epoch=1, claim=9))
        self.assertGreater(token(epoch=2, claim=2), token(epoch=2, claim=1))


class Example(unittest.TestCase):
    def test_a_write_in_the_tick_of_a_copy_is_replicated(self):
        with tempfile.TemporaryDirectory() as folder, mock.patch.object(example, "allowed"):
            volume, site = pathlib.Path(folder, "volumes/v"), example.Site(folder + "/site")
            volume.parent.mkdir()
            volume.write_text("old")
            site.create("copies")

            def run(*args):
                subprocess.run(args, check=True)
                if args[0] == "cp" and volume.read_text() == "old":
                    volume.write_text("new")
                    os.utime(volume, ns=(0, os.stat(args[2]).st_mtime_ns))

            with mock.patch.object(example, "run", run):
                for _ in range(2):
                    site.mirror((1, 1), volume.parent, trust_times=True)
            self.assertEqual(pathlib.Path(site.path, "copies/v").read_text(), "new")


if __name__ == "__main__":
    unittest.main()
