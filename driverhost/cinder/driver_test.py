"""What 'lockstep driver verify' cannot see from outside."""
import http.client
import logging
import subprocess
import tempfile
import unittest
from concurrent import futures
from unittest import mock

import driver  # finds the library
import eventlet
import paramiko
from cinder import context, coordination, exception, objects
from cinder.volume import qos_specs, volume_types
from oslo_config import cfg, types
from oslo_service import loopingcall
from lockstep_driver import Failed, lease, locks, pb

objects.register_all()

from cinder.db import api as database
from cinder.volume import configuration
from cinder.volume.drivers import rbd, remotefs

import groups
import hiding
import home
import inheritance
import periodic
import pools
import records
import recordsaves
import surroundings
import testdriver


class Alone(testdriver.TestDriver):
    SUPPORTS_ACTIVE_ACTIVE = False


class ReplicatesAlone(Alone):
    @classmethod
    def supports_replication_feature(cls, feature: str) -> bool:
        return feature != "a/a"


class Inheritance(unittest.TestCase):
    def setUp(self) -> None:
        lease.begin()
        lease.wall.extend(lease.boottime() + 60 * 10**9)
        ids = [f"0354192b-e1ce-4a1e-8113-c5c4db11e20{n}" for n in range(4)]
        self.volumes = [records.volume(pb.Volume(id=id, size_gib=2, name_id=ids[3] if id == ids[0] else ""), "n@b#p", "") for id in ids[:3]]
        self.sizes = {ids[3]: 2, ids[1]: 1}  # the first volume was migrated, the second is too small, and the third is gone

    def kinds(self, template: str, listed: bool = False) -> list[str]:
        """Check the volumes with a driver that names them by a template."""
        named = {template % id: size for id, size in self.sizes.items()}
        listing = [{"cinder_id": id, "size": size} for id, size in self.sizes.items() if listed]
        lookup = inheritance.Lookup("volume", lambda _, reference: named[reference["source-name"]], lambda *_: listing)
        found = {flaw["id"]: flaw["kind"] for flaw in lookup.flaws(self.volumes)}
        return [found.get(volume.id, "") for volume in self.volumes]

    def test_a_volume_is_missing_if_the_driver_finds_others(self) -> None:
        self.assertEqual(self.kinds("volume-%s"), ["", "size", "missing"])

    def test_a_driver_with_names_of_its_own_confirms_only_what_it_lists(self) -> None:
        self.assertEqual(self.kinds("lun-%s"), ["unchecked"] * 3)
        self.assertEqual(self.kinds("lun-%s", listed=True), ["", "size", "unchecked"])


class Surroundings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        surroundings.replace_services()
        surroundings.guard()

    def setUp(self):
        lease.begin()

    def test_nothing_leaves_without_a_lease(self):
        connection = http.client.HTTPConnection("192.0.2.1")
        for name, change in (("program", lambda: subprocess.run(["true"])), ("request", lambda: connection.request("POST", "/")),
                             ("ssh", lambda: paramiko.Channel(1).exec_command("true"))):
            with self.subTest(name), self.assertRaises(Failed) as caught:
                change()
            self.assertEqual(caught.exception.codes, (pb.CODE_LEASE_ENDED,))
        lease.wall.extend(lease.boottime() + 60 * 10**9)
        subprocess.run(["true"], check=True)

    def test_a_secret_may_contain_a_dollar(self):
        options = {"san_password": r"a$b$$c\$d", "replication_device": [{"backend_id": "b", "api_token": "d$e"}], "san_private_key": "$san_login/x", "san_login": "me"}
        conf = cfg.ConfigOpts()
        conf.register_opts([*map(cfg.StrOpt, ("san_password", "san_private_key", "san_login")), cfg.MultiOpt("replication_device", types.Dict())])
        with tempfile.NamedTemporaryFile("w") as f:
            print("[DEFAULT]", *surroundings.lines(options), sep="\n", file=f, flush=True)
            conf([], default_config_files=[f.name])
        self.assertEqual((conf.san_password, conf.replication_device[0]["api_token"], conf.san_private_key), (r"a$b$$c\$d", "d$e", "me/x"))

    def test_a_driver_that_needs_the_database_is_told_so(self):
        with self.assertRaisesRegex(Failed, "volume_get_all of Cinder's database"):
            objects.VolumeList.get_all(context.get_admin_context())

    def test_the_set_up_of_nfs_drivers_needs_no_database(self) -> None:
        database.dispose_engine()  # the set-up calls it under this name after Cinder 28
        shared = remotefs.RemoteFSSnapDriver(configuration=configuration.Configuration([]))
        shared.do_setup(context.get_admin_context())
        self.assertIsNotNone(shared._nova)

    def test_a_driver_finds_only_the_volumes_of_its_call(self):
        volume = records.volume(pb.Volume(id="0354192b-e1ce-4a1e-8113-c5c4db11e207", size_gib=1), "node@backend#pool", "")
        self.assertIs(objects.Volume.get_by_id(None, volume.id), volume)
        with self.assertRaises(Failed):
            objects.Volume.get_by_id(None, "other")

    def test_a_driver_finds_the_type_of_its_volume(self):
        gold = pb.VolumeType(id="6a7d9c52-8f0a-4c2e-9a55-0e1f3b1e7f10", name="gold", extra_specs={"qos:minIOPS": "100", "thin": "yes"})
        volume = records.volume(pb.Volume(id="0354192b-e1ce-4a1e-8113-c5c4db11e207", size_gib=1, type=gold), "node@backend#pool", "")
        found = volume_types.get_volume_type(None, volume.volume_type_id)
        self.assertEqual((found["name"], volume_types.get_volume_type_extra_specs(gold.id)["thin"]), ("gold", "yes"))
        self.assertEqual(qos_specs.get_qos_specs(None, found["qos_specs_id"])["specs"], {"minIOPS": "100"})
        self.assertEqual(volume_types.get_volume_type_qos_specs(gold.id)["qos_specs"]["consumer"], "back-end")

    def test_a_synchronized_function_waits_for_the_agent(self):
        @coordination.synchronized("lock-{name}")
        def change(name):
            return "changed"
        before = locks.wishes.wanted(pb.WantedLocksRequest(version=2**63), None).version
        with lease.wall.call(1, lease.wall.extend(lease.boottime() + 60 * 10**9)), futures.ThreadPoolExecutor() as threads:
            changed = threads.submit(change, "a")
            wanted = locks.wishes.wanted(pb.WantedLocksRequest(version=before), None)
            self.assertEqual(list(wanted.locks.values()), ["lock-a"])
            self.assertFalse(changed.done())
            locks.wishes.grant(pb.GrantLockRequest(id=next(iter(wanted.locks))), None)
            self.assertEqual(changed.result(), "changed")
        self.assertEqual(dict(locks.wishes.wanted(pb.WantedLocksRequest(version=wanted.version), None).locks), {})

    def test_a_driver_that_expects_to_be_alone_does_not_serve_a_cluster(self):
        with self.assertRaisesRegex(Failed, "cannot serve a cluster"):
            driver.CinderDriver(pb.OpenRequest(host="node@backend", cluster="prod@backend"), {"volume_driver": "driver_test.Alone"})

    def test_a_replicating_driver_without_active_active_asks_for_standbys(self) -> None:
        cfg.CONF.clear()  # another test has configured Cinder already
        options = {"volume_driver": "driver_test.ReplicatesAlone", "replication_device": [{"backend_id": "site-b"}]}
        with self.assertRaises(Failed) as refusal:
            driver.CinderDriver(pb.OpenRequest(host="node@backend", cluster="prod@backend"), options)
        self.assertIn(pb.CODE_UNSUPPORTED, refusal.exception.codes)

    def test_options_are_written_as_in_cinder_conf(self):
        options = {"replication_device": [{"backend_id": "b", "conf": "/b"}, {"backend_id": "c"}], "ports": [1, 2], "thin": True}
        self.assertEqual(list(surroundings.lines(options)), [
            "replication_device = backend_id:b,conf:/b", "replication_device = backend_id:c", "ports = 1,2", "thin = True"])

    def test_a_connection_has_the_hints_of_the_installed_cinder(self):
        options = mock.Mock(safe_get={"disk_geometry": "4k"}.get)
        for version, data, want in (("21.3.1", {}, {"physical_block_size": "4096", "logical_block_size": "4096"}),
                                    ("26.0.0", {"logical_block_size": "512"}, {"enforce_multipath": True})):
            with self.subTest(version), mock.patch("importlib.metadata.version", return_value=version):
                self.assertEqual(surroundings.connection_hints(data, {"enforce_multipath": True}, options), want)

    def test_secrets_of_a_target_join_its_options(self):
        options = {"replication_device": [{"backend_id": "b", "san_ip": "x"}], "b.api_token": "s", "san_password": "p"}
        self.assertEqual(surroundings.with_secrets(options), {
            "replication_device": [{"backend_id": "b", "san_ip": "x", "api_token": "s"}], "san_password": "p"})


class OlderFormat(unittest.TestCase):
    """Until the upgrade is finalized, the agent refuses every save."""

    def setUp(self) -> None:
        refusal = Failed("finalize the upgrade", pb.CODE_UNSUPPORTED)
        self.enterContext(mock.patch.object(recordsaves, "saves", mock.Mock(served=True, commit=mock.Mock(side_effect=refusal))))
        self.message = pb.Volume(id=records.NIL, size_gib=1, details={"admin_metadata": {"imported": "raw"}})

    def call(self, key: str, answers: bool) -> dict | None:
        @recordsaves.to_the_end
        def work() -> dict | None:
            volume = records.volume(self.message, "node@backend#pool", "")
            volume.admin_metadata[key] = "qcow2"
            recordsaves.save(volume)
            return records.update(None, volume, self.message) if answers else None
        return work()

    def test_the_answer_carries_a_change_of_its_own_volume(self) -> None:
        self.assertEqual(self.call("format", answers=True), {"provider_data": '{"admin_metadata": {"format": "qcow2"}}'})

    def test_any_other_change_fails_the_call(self) -> None:
        for key, answers in ("format", False), ("imported", True):
            with self.subTest(key), self.assertRaisesRegex(Failed, "is not kept: finalize the upgrade"):
                self.call(key, answers)


class Pools(unittest.TestCase):
    STATS = {"pools": [{"pool_name": "a", "free_capacity_gb": 5, "total_capacity_gb": 5, "disks": "ssd"},
                       {"pool_name": "b", "free_capacity_gb": 2, "total_capacity_gb": "unknown", "disks": "hdd"}]}

    def of(self, only):
        found = pools.Pools("backend", only)
        found.note(self.STATS)
        return found

    def test_volumes_go_where_they_fit(self):
        both = self.of(None)
        for size, specs, want in (1, {}, {"a", "b"}), (3, {}, {"a"}), (1, {"capabilities:disks": "hdd", "vendor:x": "y"}, {"b"}):
            self.assertEqual({both.choose(str(id), size, specs) for id in range(20)}, want)
        with self.assertRaisesRegex(Failed, "none of the pools a, b"):
            both.choose("1", 3, {"disks": "hdd"})
        self.assertEqual((both.capacity()["free_capacity_gib"], both.capacity()["total_capacity_gib"]), (7, -1))

    def test_each_pool_is_reported_with_its_settings(self):
        found = pools.Pools("backend", None)
        found.note({"reserved_percentage": "5", "san_password": "x", "pools": [
            {"pool_name": "a", "free_capacity_gb": "infinite", "filter_function": None, "capacity_utilization": 7.5},
            {"pool_name": "b", "max_over_subscription_ratio": "auto"}]})
        a, b = found.report({"filter_function": "volume.size < 9"})
        self.assertEqual((a.name, a.free_capacity_gib, a.total_capacity_gib, a.reserved_percentage, a.filter_function), ("a", float("inf"), -1, 5, ""))
        self.assertEqual((b.max_over_subscription_ratio, b.filter_function), ("auto", "volume.size < 9"))
        self.assertEqual(a.figures["capacity_utilization"], "7.5")
        self.assertNotIn("san_password", [*a.figures, *a.offers])

    def test_extra_capabilities_hold_for_each_pool(self):
        found = pools.Pools("backend", None)
        found.note({"pools": [{"pool_name": "a", "tier": "slow"}, {"pool_name": "b"}]}, {"tier": "gold"})
        self.assertEqual([found.stats(name)["tier"] for name in "ab"], ["gold", "gold"])

    def test_a_pool_is_never_guessed(self):
        self.assertEqual(self.of("b").unrecorded(), "b")
        for call in lambda: self.of("c"), self.of(None).unrecorded:
            with self.assertRaisesRegex(Failed, "a, b"):
                call()


class Groups(unittest.TestCase):
    GROUP = pb.Group(id="9c1d3a52-8f0a-4c2e-9a55-0e1f3b1e7f10", status="available", replication_status="enabled", type={"id": "kind", "name": "pairs"})

    def setUp(self):
        lease.begin()
        lease.wall.extend(lease.boottime() + 60 * 10**9)
        driver.exception, driver.records, driver.groups, driver.recordsaves = exception, records, groups, recordsaves
        host = self.host = object.__new__(driver.CinderDriver)
        host._tasks = periodic.Tasks()
        host.service, host._pools, host.cluster, host.driver, host.context = "node@backend", pools.Pools("pool", None), "", mock.Mock(), None
        host._groups = groups.Groups(host.driver, None, host.volume)
        self.volume = pb.Volume(id=records.NIL, size_gib=1, details={"group": self.GROUP})

    def test_a_volume_leaves_its_group_before_it_is_deleted(self):
        self.host.driver.update_group.side_effect = ValueError("it has left already")
        self.host.delete_volume(pb.VolumeRequest(volume=self.volume))
        self.assertEqual([call[0] for call in self.host.driver.method_calls], ["update_group", "remove_export", "delete_volume"])
        self.assertIsNone(self.host.driver.delete_volume.call_args.args[0].group_id)

    def test_a_group_does_not_replicate_without_the_driver(self):
        self.host.driver.enable_replication.side_effect = self.host.driver.update_group.side_effect = NotImplementedError
        self.host.change_group(pb.ChangeGroupRequest(change="update", group=self.GROUP))
        with self.assertRaisesRegex(Failed, "enable_replication"):
            self.host.change_group(pb.ChangeGroupRequest(change="replicate", group=self.GROUP))

    def test_an_error_in_an_update_fails_the_call(self):
        self.host.driver.update_group.return_value = None, [{"id": records.NIL, "status": "error"}], None
        with self.assertRaisesRegex(Failed, "update_group"):
            self.host.change_group(pb.ChangeGroupRequest(change="update", group=self.GROUP, volumes=[self.volume], added=[records.NIL]))

    def test_the_volumes_of_a_group_that_stays_behind_have_failed(self):
        self.host.driver.failover.return_value = "b", [], [{"group_id": self.GROUP.id, "updates": {"replication_status": "error"}}]
        answer = self.host.failover(pb.FailoverRequest(target="b", volumes=[self.volume], groups=[{"id": self.GROUP.id, "group": self.GROUP}]))
        self.assertEqual([one["failed"] for one in answer["volumes"]], [True])


class Replicas(unittest.TestCase):
    def setUp(self) -> None:
        vars(driver)["records"] = records
        self.host = object.__new__(driver.CinderDriver)
        self.vendor = mock.Mock()
        vars(self.host).update(service="node@backend", _pools=pools.Pools("pool", None), cluster="", driver=self.vendor, context=None)

    def test_a_new_volume_has_a_replica_unless_cinder_would_leave_it_behind(self) -> None:
        for status, expected in {"enabled": True, "available": True, "disabled": False, "not-capable": False, None: None}.items():
            self.vendor.create_volume.return_value = {"replication_status": status}
            request = pb.VolumeRequest(call={"first": True}, volume={"id": records.NIL, "size_gib": 1, "pool": "pool"})
            self.assertIs(self.host.create_volume(request)["update"].get("has_replica"), expected, status)

    def test_a_retype_keeps_the_replica_unless_the_driver_or_a_type_mentions_replication(self) -> None:
        for reported, specs, expected in (None, {}, True), ({"replication_status": "disabled"}, {}, False), (None, {"replication_enabled": "<is> False"}, None):
            self.vendor.retype.return_value = True, reported
            volume = {"id": records.NIL, "size_gib": 1, "replicated": True, "type": {"id": Groups.GROUP.id}}
            answer = self.host.retype_volume(pb.RetypeVolumeRequest(volume=volume, type={"extra_specs": specs}))
            self.assertIs(answer["update"].get("has_replica"), expected, (reported, specs))


class Transfers(unittest.TestCase):
    def test_a_repeated_transfer_finds_the_volume_with_its_new_project(self) -> None:
        vars(driver).update(records=records, exception=exception)
        host, vendor, account = object.__new__(driver.CinderDriver), mock.Mock(), ["old"]
        vars(host).update(service="node@backend", _pools=pools.Pools("pool", None), cluster="", driver=vendor, context=None)

        def accept_transfer(_: object, volume: objects.Volume, user: str, project: str) -> dict[str, str]:
            if volume.project_id != account[0]:
                raise exception.VolumeNotFound(volume_id=volume.id)
            account[0] = project
            return {"provider_auth": f"CHAP {project} made-up"}

        vendor.accept_transfer = accept_transfer
        request = pb.TransferRequest(volume={"id": records.NIL, "size_gib": 1, "pool": "pool", "details": {"project_id": "new"}}, former_project_id="old")
        for _ in range(2):
            with mock.patch.object(driver, "allowed"):
                self.assertEqual(host.transfer_volume(request)["update"]["provider_auth"], "CHAP new made-up")


class Failback(unittest.TestCase):
    def test_rbddriver_returns_to_the_primary(self):
        ceph = object.__new__(rbd.RBDDriver)
        ceph._target_names, ceph._active_backend_id, ceph._get_target_config, ceph._set_default_secret_uuid = ["default", "b", "c"], "b", str, mock.Mock()
        host = object.__new__(driver.CinderDriver)
        host._tasks = periodic.Tasks()
        host.driver, host._site, host.context = ceph, "b", None
        host.failover_completed(pb.FailoverCompletedRequest(active_backend_id="default"))
        self.assertEqual(ceph._active_backend_id, "default")


class Secrets(unittest.TestCase):
    def test_errors_and_logs_hide_the_password_of_a_volume(self):
        volume = records.volume(pb.Volume(id=records.NIL, size_gib=1, details={"provider_auth": "CHAP user0123 correct-horse"}), "node@backend#pool", "")

        def fail():
            raise ValueError(f"the array refuses {volume.provider_auth}")
        with self.assertRaisesRegex(Failed, r"refuses CHAP user0123 \*\*\*$"):
            hiding.in_errors(fail)()
        with self.assertLogs() as logs:
            hiding.in_logs()
            logging.getLogger().error("sent %s", {"auth": volume.provider_auth, "targetSecret": "not-reported-yet"})
        self.assertNotRegex(logs.output[0], "horse|reported")


class Periodic(unittest.TestCase):
    def test_a_task_runs_only_in_its_turns(self):
        thread, runs = home.Home(), []
        thread.hosting(lambda: loopingcall.FixedIntervalLoopingCall(lambda: runs.append(1)).start(0.001))()
        self.assertEqual(runs, [])
        thread.hosting(home.run_due_tasks)()
        self.assertTrue(runs)

    def member(self):
        host = object.__new__(driver.CinderDriver)
        host._tasks, host._site, host.context, host.driver = periodic.Tasks(), "default", None, mock.Mock()
        return host

    def start(self, task):
        call = loopingcall.FixedIntervalLoopingCall(task)
        call.start(0.001)
        self.addCleanup(call.stop)

    def until(self, condition):
        with eventlet.Timeout(60):
            while not condition():
                home.run_due_tasks()

    def test_a_run_that_has_waited_through_a_failover_starts_again(self):
        host, looks, repairs = self.member(), [], []

        def repair():
            looks.append(host._site)
            while host._site == "default":
                eventlet.sleep(0.001)
            repairs.append(looks[-1])
        self.start(repair)
        self.until(lambda: looks)
        host.failover_completed(pb.FailoverCompletedRequest(active_backend_id="b"))
        self.until(lambda: repairs)
        self.assertEqual(repairs[0], "b")

    def test_a_failover_that_waits_lets_only_its_own_tasks_run(self):
        host, runs = self.member(), []

        def fail_over(*_, **__):
            self.start(lambda: runs.append("own"))
            self.until(lambda: runs.count("own") > 1)
            return "b", [], []
        host.driver.failover = fail_over
        self.start(lambda: runs.append("periodic"))
        driver.records, driver.recordsaves = records, recordsaves
        host.failover(pb.FailoverRequest(target="b"))
        self.assertNotIn("periodic", runs)
        self.until(lambda: "periodic" in runs)


class Adoption(unittest.TestCase):
    """Lockstep knows a volume's data by the name volume-ID, and refuses to adopt it as another volume."""

    def setUp(self):
        self.host = object.__new__(driver.CinderDriver)
        self.host.service, self.host._pools, self.host.cluster, self.host.driver = "node@backend", pools.Pools("pool", None), "", mock.Mock()
        driver.exception, driver.records = exception, records

    def test_names_are_references(self):
        found = [{"source-name": "volume-1"}, {"source-id": 7}, {"source-name": "disk", "source-id": 8}]
        self.host.driver.get_manageable_volumes.return_value = [
            {"reference": reference, "size": 1, "safe_to_manage": True, "reason_not_safe": None} for reference in found]
        listed = self.host.manageable_volumes(pb.ManageableVolumesRequest())["volumes"]
        self.assertEqual([one["reference"] for one in listed], ["volume-1", '{"source-id": 7}', "disk"])

    def test_the_driver_knows_the_volumes_of_the_log(self):
        """A reference such as a number does not say whose data it is. So the driver must."""
        def found(volumes, *_):
            return [{"reference": {"source-id": n}, "size": 1, "safe_to_manage": not volume, "reason_not_safe": None,
                     "cinder_id": volume} for n, volume in enumerate([None, *(volume.id for volume in volumes)])]
        self.host.driver.get_manageable_volumes.side_effect = found
        known = [pb.Volume(id="0354192b-e1ce-4a1e-8113-c5c4db11e207", size_gib=1)]
        listed = self.host.manageable_volumes(pb.ManageableVolumesRequest(known=known))["volumes"]
        self.assertEqual([one["reference"] for one in listed], ['{"source-id": 0}'])

    def test_a_name_has_no_second_form(self):
        self.host.driver.manage_existing_get_size.side_effect = exception.ManageExistingInvalidReference(existing_ref="", reason="")
        with self.assertRaisesRegex(Failed, "without JSON"):
            self.host.manage_volume(pb.ManageVolumeRequest(call=pb.Call(first=True), volume=pb.Volume(id="1"), reference='{"source-name": "volume-2"}'))
        self.host.driver.manage_existing.assert_not_called()


if __name__ == "__main__":
    unittest.main()
