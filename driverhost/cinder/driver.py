#!/usr/bin/python3
"""Hosts an unmodified Cinder driver. The backend's options are those of its section in
cinder.conf, with volume_driver. docs/drivers.md describes it.

What Cinder's interface lacks, such as planned failovers, can be added in a subclass of
CinderDriver, which is then the driver program.
"""
import json
import logging
import math
import os
import pathlib
import sys
import time
from typing import Any

# The library may also be installed beside this file, which comes first.
sys.path.insert(1, str(pathlib.Path(__file__).resolve().parent.parent / "python"))

from lockstep_driver import Driver, Failed, allowed, blocks, pb, report_progress, serve

import home
import inheritance
import preview
import sizes
import snapshotcalls
import startup
import turns
from imagecalls import ImageCalls
from loading import load_cinder
from offers import Offers
from pools import Pools, number  # subclasses import number from here

log = logging.getLogger("driver")

CALLS = """create_volume create_volume_from delete_volume extend_volume create_snapshot delete_snapshot retype_volume manage_volume
    unmanage_volume manageable_volumes initialize_connection terminate_connection stats freeze_backend thaw_backend failover
    failover_completed demote close_site resync_site change_group write_image read_image clone_image revert_volume manage_snapshot
    unmanage_snapshot manageable_snapshots create_group_snapshot delete_group_snapshot disconnect_volume inherit
    begin_drill connect_drill end_drill settle_volume lost_writes rescue_volume discard open_blocks close_blocks transfer_volume""".split()

# After the drain, only a measurement or a set-up can occupy the driver's thread. One that takes so many seconds hangs at a lost site.
HUNG = 3


class CinderDriver(ImageCalls, snapshotcalls.SnapshotCalls, blocks.Blocks, Driver):
    name, vendor = "cinder", "OpenStack"
    concurrency = 1  # Cinder runs its drivers in one thread; many cannot be used by several
    unqueued = ("write_image", "read_image", "failover", "failover_completed")  # _scheduled makes them take turns with the others
    unqueued += blocks.RANGE_CALLS  # they run no code of the driver
    failover_restores_sizes = False  # a subclass whose failover grows the promoted volumes needs no check of sizes.py
    reports_replicas = True  # a subclass that sets up replication itself must not pass on what the driver reports

    @classmethod
    def sites(cls, options):
        return ["default"] + [device["backend_id"] for device in options.get("replication_device", [])]

    @classmethod
    def read_site(cls, options, backend_id):
        """Cinder's drivers cannot identify their storage, so the configuration does."""
        identity = options.get("identities", {}).get(backend_id)
        if not identity:
            raise Failed(f"the option identities must name the storage of site {backend_id}, for example by its serial number")
        return {"identity": identity, "in_use": len(cls.sites(options)) == 1}

    @classmethod
    def preview(cls, options, request):
        """Only a driver that is set up can look at its storage, and its set-up may write there."""
        preview.check(cls, options, request)
        raise NotImplementedError

    def __init__(self, request, options):
        thread = home.Home()
        thread.hosting(self._load)(request, options)
        self._start(thread.hosting(hiding.in_errors(self._set_up)), request, options)
        for name in filter(lambda name: hasattr(self, name), [*CALLS, "tend"]):
            call = self._scheduled(name, hiding.in_errors(recordsaves.to_the_end(sizes.checking(self, name))), thread)
            setattr(self, name, self._after_set_up(name, call) if self._setup else call)

    def _start(self, set_up, request, options):
        """Set the driver up. One that can fail over opens without that, unless its options are wrong."""
        self._setup = None
        if len(self.sites(options)) == 1 or "failover" not in self.capabilities():
            set_up()
            return
        self._setup = startup.SetUp(set_up)
        self._setup.wait(startup.PATIENCE)
        if self._setup.error and surroundings.blames_options(self._setup.error, request.used):
            raise self._setup.error

    def _scheduled(self, name, call, thread):
        """Return a call that takes its turn. A failover does not wait for what hangs at the site that it leaves."""
        if self.concurrency != 1 and name != "tend":
            return call
        patient = thread.hosting(turns.taking(call))

        def switch(request):
            if request.active_backend_id != self._site:
                startup.reopen("a call hangs at the old site")
            return patient(request)
        instead = {"failover": call, "failover_completed": switch}.get(name)
        if name in self.unqueued and not instead:
            return turns.taking(call)  # in a thread of its own
        return thread.hosting(turns.taking(call), HUNG, instead)

    def _after_set_up(self, name, call):
        """Return a call that needs the set-up. Only a failover does without."""
        def fail_over(request):
            self._setup.abandon()
            early = self._setup.running()
            try:
                return call(request)
            except Exception as error:
                if not early or getattr(error, "codes", ()):
                    raise
                log.warning("failover failed before the end of the set-up, waiting for that: %s", error)
            self._setup.wait(math.inf)
            return call(request)

        def checked(request):
            if not self._setup.ready() and name != "stats":
                # A driver without active/active is never told its site. Its next call shows that the failover is over.
                told = request.active_backend_id if name == "failover_completed" else self._site
                if self._setup.abandoned or told != self._site:
                    startup.reopen("a failover has ended without the set-up")
            self._setup.require(retry_after=0 if name in ("stats", "failover_completed") else 1)
            return call(request)
        return fail_over if name == "failover" else checked

    def _load(self, request, options):
        global blockdevices, blockjob, context, exception, groups, hiding, initiators, records, recordsaves, surroundings
        own = load_cinder(options)
        from cinder import context, exception
        from oslo_utils import importutils
        import asroot
        import blockdevices
        import blockjob
        import groups
        import hiding
        import initiators
        import nfschains
        import periodic
        import records
        import recordsaves
        import surroundings

        self.service, self.backend, self.cluster = request.host, request.host.split("@")[-1], request.cluster
        self.pool_name, self.host = options.get("pool"), f"{request.host}#{self.backend}"
        self._pools = Pools(options.get("volume_backend_name") or self.backend, self.pool_name)
        self._offers, self._tasks = Offers(), periodic.Tasks()
        self.clone_secrets = {}  # the provider_auth of temporary volumes, which no note may hold
        configuration = surroundings.configure(self.backend, own, request.directory)
        surroundings.replace_services()
        surroundings.guard()
        asroot.prepare()
        self.stats = asroot.paced(self.stats)
        nfschains.guard_nova()
        hiding.in_logs()
        self._site = request.active_backend_id or "default"  # where the driver works; None while a failover has left that open
        try:
            self.driver = importutils.import_object(
                own["volume_driver"], configuration=configuration, db=surroundings.Database(), host=request.host,
                cluster_name=self.cluster or None, is_vol_db_empty=not request.used, active_backend_id=None if self._site == "default" else self._site)
        except exception.Invalid as error:
            # Cinder's base class refuses a cluster in these words. The code tells the agent to use standby members.
            if "clustered replication" in str(error):
                raise Failed(preview.ALONE, pb.CODE_UNSUPPORTED) from error
            raise
        self.context = context.get_admin_context()
        self._groups = groups.Groups(self.driver, self.context, self.volume)
        self._chains = nfschains.of(self.driver, self.snapshot)
        self._inherited = inheritance.Inheritance(self)
        if self.cluster and not self.driver.SUPPORTS_ACTIVE_ACTIVE:
            raise Failed(preview.ALONE, pb.CODE_UNSUPPORTED)
        self.name = type(self.driver).__name__

    def _set_up(self):
        self.driver.do_setup(self.context)
        self.version = self.driver.get_version()
        self.check()
        self.driver.set_initialized()

    def tend(self, request):
        """Restore exports after the start, and run the periodic tasks that are due."""
        records.forget()
        self.block_jobs.forget_stale(request)
        for message in request.in_use:
            try:
                self.driver.ensure_export(self.context, self.volume(message))
            except Exception as error:
                allowed()
                log.error("export of volume %s not restored: %s", message.id, error)
            report_progress()
        home.run_due_tasks()

    def check(self):
        """Check that the driver can work, and find out what its storage is."""
        self.driver.check_for_setup_error()
        try:
            self.driver.init_capabilities()
            stats, _ = self.measure()
            self.vendor, self.protocol = stats.get("vendor_name", ""), first(stats.get("storage_protocol", ""))
        except Exception as error:  # the driver must open even if the active site is lost
            log.warning("storage not measured: %s", error)

    def capabilities(self):
        """Leave out what the driver inherits from Cinder's base class, which only raises errors."""
        has = {"copy", "connect", "retype", "whole", "export", "tend", "images", "disconnect", "inherit", "name_id", "saves"}
        optional = {"clone_image": "clone_image", "revert": "revert_to_snapshot", "group_snapshots": "create_group_snapshot"}
        optional["transfer"] = "accept_transfer"
        has |= {name for name, method in optional.items() if self.overrides(method)}
        if self.overrides("manage_existing_snapshot") and self.overrides("get_manageable_snapshots"):
            has |= {"manage_snapshots", "known"}
        if self.overrides("manage_existing") and self.overrides("get_manageable_volumes"):
            has |= {"manage", "known"}
        if self.reports_replicas:
            has.add("reports_replicas")
        if blockdevices.possible(self):
            has.add("blocks")
        if self.overrides("create_group"):
            has |= {"keeps_groups", "groups"} if self.overrides("failover_replication") else {"keeps_groups"}
        if self.driver.SUPPORTS_ACTIVE_ACTIVE and self.overrides("failover_completed"):
            has |= {"failover", "active_active"}
        elif self.overrides("failover_host"):
            has.add("failover")
        return has | set(super().capabilities()) & {"demote", "reprotect", "groups", "drill"}

    def overrides(self, method):
        return not getattr(type(self.driver), method, self.capabilities).__module__ in ("cinder.volume.driver", __name__)

    def volume(self, message, pool=None, **changes):
        pool = pool or self._pool_of(message)
        return records.volume(message, *self._place(pool), **changes)

    def _place(self, pool):
        return f"{self.service}#{pool}", self.cluster and f"{self.cluster}#{pool}"

    def _some_pool(self, message):
        """Return the pool of a volume in a list, where one without a record must not fail the others."""
        return records.kept(message).get("pool") or message.pool or self._pools.names()[0]

    def _pool_of(self, message):
        return records.kept(message).get("pool") or message.pool or self._pools.unrecorded()

    def _placed(self, reported, pool):
        """Return the update of a new volume with its pool, if the driver has several."""
        return {**(reported or {}), "pool": pool} if self._pools.several else reported

    # Volumes. A Cinder driver need not succeed when its work is done already, so a repeated call looks first.

    def size(self, volume):
        """Return the size of a volume on the storage in GiB, or None if it has none or the driver cannot say."""
        return looked_up(lambda: self.driver.manage_existing_get_size(volume, {"source-name": volume.name}))

    def snapshot_exists(self, snapshot):
        return looked_up(lambda: self.driver.manage_existing_snapshot_get_size(snapshot, {"source-name": snapshot.name})) is not None

    def create(self, message, size, make, pool=None, first=False):
        """Create a volume of a given size, and extend it if it should be larger.

        A volume that is left from a lost call may be incomplete, and begins again.
        """
        pool = pool or self._pool_of(message)
        volume = self.volume(message, pool, size=size)
        if not first and self.size(volume) is not None:
            if message.status != "creating":
                return None
            self.driver.delete_volume(volume)
        try:
            made = make(volume)
        except Exception as error:
            if first or message.status != "creating":
                raise
            allowed()
            log.warning("creation of volume %s failed, removing what an earlier call may have left: %s", message.id, error)
            looked_up(lambda: self.driver.delete_volume(volume))
            made = make(volume)
        replica = self._replica_answer(made, volume)
        update = records.update(self._placed(made, pool), volume, message)
        if size < message.size_gib:
            self.driver.extend_volume(self.volume(message, pool, size=size, **update), message.size_gib)
        return {"update": {**update, **replica}}

    def _replica_answer(self, reported: dict | None, volume: Any) -> dict[str, bool]:
        """Return has_replica if the driver has reported or set a replication status. Cinder fails over all statuses but two."""
        status = (reported or {}).get("replication_status")
        if not status and volume.replication_status != volume.lockstep_values["replication_status"]:
            status = volume.replication_status
        return {"has_replica": status not in ("disabled", "not-capable")} if status and self.reports_replicas else {}

    def create_volume(self, request):
        message = request.volume
        return self.create(message, message.size_gib, self.driver.create_volume, self._pool_for(request), request.call.first)

    def _pool_for(self, request):
        """Return the pool of a new volume: that in which it was placed, that of its group, or that in which a lost call has left it."""
        message, names = request.volume, self._pools.names()
        if message.pool in names:
            return message.pool
        if message.details.HasField("group"):
            return records.pool_of_group(message.details.group) or names[0]
        searched = [] if request.call.first or len(names) < 2 else names
        left = [pool for pool in searched if self.size(self.volume(message, pool)) is not None]
        if len(left) == 1:  # some drivers find it whatever the pool
            return left[0]
        return self._pools.choose(message.id, message.size_gib, message.type.extra_specs)

    def create_volume_from(self, request):
        """Create a copy in the pool of its source."""
        message, first_try = request.volume, request.call.first
        if request.HasField("source_volume"):
            source, pool = self.volume(request.source_volume), self._pool_of(request.source_volume)
            return self.create(message, message.size_gib, lambda volume: self.driver.create_cloned_volume(volume, source), pool, first_try)
        source, pool = self.snapshot(request.source_snapshot), self._pool_of(request.source_snapshot.volume)
        return self.create(message, message.size_gib, lambda volume: self.driver.create_volume_from_snapshot(volume, source), pool, first_try)

    def delete_volume(self, request):
        message = request.volume
        self.block_jobs.forget_volume(message.id)
        never_placed = len(self._pools.names()) > 1 and "pool" not in records.kept(message) and not message.details.replication_status
        for pool in self._pools.names() if never_placed else [None]:  # a failed creation may have left something in any
            volume = self.volume(message, pool)
            if volume.group:
                self._groups.release(volume)
            self.driver.remove_export(self.context, volume)
            self.driver.delete_volume(volume)

    def extend_volume(self, request):
        volume = self.volume(request.volume)
        size = None if request.call.first else self.size(volume)
        if size is None or size < request.new_size_gib:  # some drivers would shrink it
            self.driver.extend_volume(volume, request.new_size_gib)
        return {"update": records.update(None, volume, request.volume)}

    def snapshot(self, message):
        return records.snapshot(message, self.volume(message.volume))

    def create_snapshot(self, request):
        if self._chains:
            snapshot, reported = self._chains.create(request.snapshot)
            return {"update": snapshot_update(reported, snapshot)}
        snapshot = self.snapshot(request.snapshot)
        if not request.call.first and self.snapshot_exists(snapshot):
            return None
        return {"update": snapshot_update(self.driver.create_snapshot(snapshot), snapshot)}

    def delete_snapshot(self, request):
        if self._chains:
            return self._chains.delete(request.snapshot)
        self.driver.delete_snapshot(self.snapshot(request.snapshot))

    def retype_volume(self, request):
        old = self.volume(request.volume)
        typed = self.reports_replicas and bool(request.volume.type.id)
        if typed:  # the driver compares the real specs, even if it replicates the volume without one
            old.volume_type = records.volume_type(request.volume.type, False)
            old.obj_reset_changes(["volume_type"])
        new = records.volume_type(request.type, request.replicated)
        specs = {key: (old.volume_type.extra_specs.get(key), new.extra_specs.get(key)) for key in {**old.volume_type.extra_specs, **new.extra_specs}}
        before, after = records.limits(request.volume.type), records.limits(request.type)
        limits = {key: (before.get(key), after.get(key)) for key in {**before, **after}}
        host = {"host": old.host, "cluster_name": old.cluster_name, "capabilities": self._pools.stats(self._pool_of(request.volume))}
        done = self.driver.retype(self.context, old, new, {"extra_specs": specs, "qos_specs": limits, "encryption": {}}, host)
        done, update = done if isinstance(done, tuple) else (done, None)
        if not done:
            raise Failed("the storage cannot change this type in place", pb.CODE_UNSUPPORTED)
        replica = self._replica_answer(update, old)
        if typed and not replica and "replication_enabled" not in specs:  # as in Cinder, the status stays
            replica = {"has_replica": request.volume.replicated}
        return {"update": {**records.update(update, old, request.volume), **replica}}

    def transfer_volume(self, request: pb.TransferRequest) -> dict[str, Any]:
        """As in Cinder, the driver gets the former owner's record. If it cannot find that volume, an earlier call may have moved it."""
        message, owner = request.volume, request.volume.details
        volume = self.volume(message, project_id=request.former_project_id or "lockstep", user_id=request.former_user_id or "lockstep")
        try:
            reported = self.driver.accept_transfer(self.context, volume, owner.user_id, owner.project_id)
        except exception.NotFound:
            allowed()
            volume = self.volume(message)
            reported = self.driver.accept_transfer(self.context, volume, owner.user_id, owner.project_id)
        return {"update": records.update(reported, volume, message)}

    def manage_volume(self, request):
        names = [request.volume.pool] if request.volume.pool else self._pools.names()
        volumes = {pool: self.volume(request.volume, pool, status="managing") for pool in names}
        for pool, volume in {} if request.call.first else volumes.items():
            if (size := self.size(volume)) is not None:  # an earlier call has adopted it
                return {"size_gib": size, "update": records.update(self._placed(None, pool), volume, request.volume)}
        reference = snapshotcalls.parsed(request.reference)
        *others, last = volumes
        pool = next((pool for pool in others if looked_up(lambda: self.driver.manage_existing_get_size(volumes[pool], reference))), last)
        volume = volumes[pool]
        size = self.driver.manage_existing_get_size(volume, reference)
        reported = self.driver.manage_existing(volume, reference)
        update = records.update(self._placed(reported, pool), volume, request.volume)
        return {"size_gib": size, "update": {**update, **self._replica_answer(reported, volume)}}

    def unmanage_volume(self, request):
        if request.volume.size_gib or not self._pools.several:  # else it was never adopted, and has no pool
            volume = self.volume(request.volume)
            self.driver.remove_export(self.context, volume)
            self.driver.unmanage(volume)

    def manageable_volumes(self, request):
        known = [self.volume(volume, self._some_pool(volume)) for volume in request.known]
        found = self.driver.get_manageable_volumes(known, None, 10**6, 0, ["reference"], ["asc"])
        return {"volumes": [{"reference": snapshotcalls.text(one["reference"]), "size_gib": max(1, one["size"]),
                             "unsafe": "" if one["safe_to_manage"] else one["reason_not_safe"] or "the driver gives no reason"}
                            for one in found if not one.get("cinder_id")]}

    def initialize_connection(self, request):
        """Report what the driver has made up even if it fails, because the storage may have it."""
        volume, connector = self.volume(records.before_connection(request)), json.loads(request.connector)
        self.driver.validate_connector(connector)
        with initiators.known(connector.get("initiator"), request.initiator_data) as rows:
            exported = self.driver.create_export(self.context, volume, connector) or {}
            hiding.note(exported.get("provider_auth"))
            volume.update(exported)
            try:
                answer = {"info": self._connect(volume, connector, "ro" if request.read_only else "rw")}
            except Exception as error:
                log.exception("initialize_connection failed")
                answer = {"failure": {"codes": getattr(error, "codes", ()), "message": hiding.hide(f"{type(error).__name__}: {error}")}}
                self._end_export(volume)
        data = json.dumps(rows, sort_keys=True) if rows else ""
        return {**answer, "update": records.update(None, volume, request.volume), "initiator_data": "" if data == request.initiator_data else data}

    def _connect(self, volume, connector, mode):
        info = self.driver.initialize_connection(volume, connector)
        info["data"]["access_mode"] = mode
        if info["data"].get("discard") is None and self.driver.configuration.safe_get("report_discard_supported"):
            info["data"]["discard"] = True
        info["data"].update(surroundings.connection_hints(info["data"], connector, self.driver.configuration))
        return json.dumps(info).encode()

    def terminate_connection(self, request):
        volume, connector = self.volume(request.volume), json.loads(request.connector)
        with initiators.known(connector.get("initiator"), request.initiator_data):
            shared = self.driver.terminate_connection(volume, connector, force=False)
        if shared is not True and (request.attachment_id or len(volume.volume_attachment) < 2):
            self._end_export(volume)

    def disconnect_volume(self, request):
        volume = self.volume(request.volume)
        self.driver.terminate_connection(volume, None, force=True)
        self._end_export(volume)

    def _end_export(self, volume):
        """Like Cinder, go on if the export stays. The deletion of the volume removes it."""
        try:
            self.driver.remove_export(self.context, volume)
        except Exception as error:
            log.warning("export of volume %s not removed: %s", volume.id, error)

    def open_blocks(self, request: pb.BlocksJob) -> dict:
        blocks.check(request)
        return blockjob.Job(self, request).open()

    def close_blocks(self, request: pb.BlocksJob) -> None:
        blockjob.Job(self, request).close()

    def inherit(self, request):
        records.forget()  # tend is not called during the check
        volumes = [self.volume(one, self._some_pool(one)) for one in request.volumes]
        snapshots = [records.snapshot(one, self.volume(one.volume, self._some_pool(one.volume))) for one in request.snapshots]
        return {"flaws": self._inherited.flaws(volumes, snapshots, [one.id for one in request.volumes if one.replicated])}

    def change_group(self, request):
        message = request.group
        specs = {key: value for kind in message.volume_types for key, value in kind.extra_specs.items()}
        pool = self._pools.choose(message.id, 0, specs) if request.change == "create" else None
        return self._groups.change(request, self._group(message, pool), pool)

    def _group(self, message, pool=None):
        return records.group(message, *self._place(pool or records.pool_of_group(message) or self._pools.names()[0]))

    # The backend

    def measure(self):
        """Return the driver's statistics, and those of its first pool."""
        stats = self.driver.get_volume_stats(refresh=True)
        self._pools.note(stats, json.loads(self.driver.configuration.safe_get("extra_capabilities") or "{}"))
        name = self._pools.names()[0]
        self.host = f"{self.service}#{name}"
        return stats, self._pools.stats(name)

    def stats(self, request):
        if self.measure()[0].get("backend_state", "up") != "up":
            raise Failed("the driver reports that the backend is down")
        functions = {"filter_function": self.driver.get_filter_function(), "goodness_function": self.driver.get_goodness_function()}
        return {"at": time.time_ns(), **self._pools.capacity(), "offers": self._offers.of(map(self._pools.stats, self._pools.names())),
                "pools": self._pools.report(functions)}

    def targets(self):
        """Cinder's drivers do not say whether a target follows."""
        names = self.driver.configuration.safe_get("replication_device") or []
        return [{"backend_id": device["backend_id"], "unknown": True, "lag": -1} for device in names]

    def freeze_backend(self, request):
        self.driver.freeze_backend(self.context)

    def thaw_backend(self, request):
        self.driver.thaw_backend(self.context)

    def failover(self, request):
        if request.planned and not hasattr(self, "demote"):
            raise Failed("Cinder's drivers cannot rule out that a failover loses data", pb.CODE_UNABLE_TO_FAIL_OVER)
        volumes = [self.volume(volume, self._some_pool(volume)) for volume in request.volumes]
        kept = [self._group(move.group) for move in request.groups if move.HasField("group")]
        if request.group and not kept:
            raise Failed("the storage has no record of this group, so it fails over only with its backend", pb.CODE_UNABLE_TO_FAIL_OVER)
        try:
            with self._tasks.failing_over(), recordsaves.failing_over():
                updates = self._groups.fail_over(kept[0], volumes, request.target) if request.group else self._fail_over(volumes, kept, request.target)
        except exception.InvalidReplicationTarget as error:
            raise Failed(str(error), pb.CODE_INVALID_REPLICATION_TARGET) from error
        log.warning("site %s may still accept writes: Cinder's drivers do not say", getattr(request, "from"))
        # After Cinder's UnableToFailOver, some volumes may be promoted. So the outcome is unknown.
        results = [records.result({"volume_id": volume.id, "updates": updates.get(volume.id, {})}, volume, message) for volume, message in zip(volumes, request.volumes)]
        return {"volumes": [one for one in results if one["failed"] or one["update"]]}

    def _fail_over(self, volumes, kept, target):
        """Fail over the backend, and return the updates of its volumes by id."""
        call, self._site = self.driver.failover if self.driver.SUPPORTS_ACTIVE_ACTIVE else self.driver.failover_host, None
        for group in kept:
            group.volumes = records.listed([volume for volume in volumes if volume.group_id == group.id])
        _, reported, of_groups = call(self.context, list(volumes), secondary_id=target, groups=kept)
        updates = {one["volume_id"]: one.get("updates", {}) for one in reported if one}  # some drivers answer with empty entries
        stayed = {one["group_id"] for one in of_groups or [] if groups.failed(one.get("updates"))}
        return {**updates, **{volume.id: {"replication_status": "error"} for volume in volumes if volume.group_id in stayed}}

    def failover_completed(self, request):
        """Tell the driver only of a failover, and name the primary as Cinder does. Some drivers take any call for a switch."""
        site = request.active_backend_id
        if self.driver.SUPPORTS_ACTIVE_ACTIVE and site != self._site:
            try:
                with self._tasks.failing_over():
                    self.driver.failover_completed(self.context, self._primary() if site == "default" else site)
            except Exception:
                allowed()
                log.exception("the driver cannot switch to site %s, so it ends and is opened there", site)
                os._exit(1)
        self._site = site

    def _primary(self):
        """RBDDriver would take Cinder's empty name for leave to choose another target."""
        return "default" if "RBDDriver" in (kind.__name__ for kind in type(self.driver).__mro__) else ""


def looked_up(look):
    """Return what a look at the storage finds, or None. Drivers say in many ways that there is nothing."""
    try:
        return look()
    except Exception as error:
        allowed()
        log.debug("nothing found: %s", error)
        return None


def snapshot_update(reported, snapshot=None):
    return snapshotcalls.update(reported, snapshot)


def first(value):
    return value[0] if isinstance(value, list) else value


if __name__ == "__main__":
    serve(CinderDriver)
