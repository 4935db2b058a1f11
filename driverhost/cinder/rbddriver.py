#!/usr/bin/python3
"""Hosts Cinder's RBDDriver for two Ceph clusters that mirror each other in journal mode.

RBDDriver can force a failover, and nothing else. This program adds planned failovers, proof
that promoted images accept writes, and the way back for a site that a failover has left.
driverhost/rbd/DESIGN.md explains each step: the driver in Go takes the same ones.
"""
import contextlib
import functools
import json
from typing import Any

import rados
import rbd

from driver import CinderDriver, log  # first, because it finds lockstep_driver
import preview
import rbdaside
import rbdblocks
import rbdclones
import rbddatapool
import rbddeletion
import rbddrill
import rbdimages
import rbdinherit
import rbdmarks
import rbdprobe
import rbdpromote
import rbdreplication
import rbdroster
import rbdsettle
import rbdsetup
import rbdsnapshot
import rbdspace
import rbdusage
import rbdwait
import siterecord
from lockstep_driver import Failed, allowed, blocks, copy_name, pb, report_progress, serve, token
from rbdnames import image_of, is_internal
from rbdpool import INCOMING, MARK, MAY_ANSWER_LATER, Pool, arrived, flatten, follows, is_primary, mark

WRITING_CALLS = ("extend_volume", "create_snapshot", "manage_snapshot")  # of those that admitted returns


def admitted(name):
    """Return a call of CinderDriver that the active site admits first."""
    def call(self, request):
        with self.pool() as pool:
            pool.admit(request)
            if name in WRITING_CALLS:
                self._require_space(pool)
        return getattr(CinderDriver, name)(self, request)
    return call


class RBD(CinderDriver):
    concurrency = 0  # RBDDriver opens a connection for each call
    failover_restores_sizes = True
    reports_replicas = False

    extend_volume, read_image = map(admitted, ("extend_volume", "read_image"))
    create_snapshot, unmanage_snapshot = map(admitted, ("create_snapshot", "unmanage_snapshot"))

    @classmethod
    def read_site(cls, options, backend_id):
        with Pool(options, backend_id) as pool:
            record, _ = siterecord.read(pool.io)
            since = {"since": record["since"]} if record["open"] else {}
            names = rbd.RBD().list(pool.io)
            return {"identity": pool.identity, "volumes": len(names), "token": record["token"], "in_use": record["open"], "aside": rbdaside.report(names), **since}

    @classmethod
    def preview(cls, options, request):
        preview.check(cls, options, request)
        return rbdinherit.preview(options, request, [site for site in cls.sites(options) if site != request.active_backend_id])

    def __init__(self, request, options):
        self.measured = rbdreplication.Measurement()
        self.enrolled = False
        self.options, self.identities, self.waits, self.resyncs = options, dict(request.identities), {}, {}
        self.initial_images = {}  # of each unfinished resync, by site and token
        super().__init__(request, options)
        self.driver._demote_volumes = lambda volumes: [False] * len(volumes)  # force has closed the old site, if it answers
        self.driver._get_mon_addrs = self.monitors  # RBDDriver starts a program for each connection
        self.driver._resize = self._grow
        self.driver.create_snapshot = self._create_snapshot
        self.driver._get_usage_info = rbdusage.Usage(self.pool).provisioned_gib
        self._full_try = rbddeletion.FullTry(self.driver)
        self.replication = rbdreplication.Replication(self.active, self.others(), 0, self._connect_briefly)

    def _grow(self, volume, size=None):
        """Never shrink an image, as RBDDriver would. An imported one may be larger than its record."""
        size = size or volume.size * 2**30
        with self.pool() as pool, rbd.Image(pool.io, volume.name) as image:
            if image.size() < size:
                image.resize(size)

    def _create_snapshot(self, snapshot: Any) -> None:
        """Take and protect a snapshot as RBDDriver does, but so that the replica's has the same bytes."""
        with self.pool() as pool:
            rbdsnapshot.take(pool, snapshot.volume_name, snapshot.name)
            with rbd.Image(pool.io, snapshot.volume_name) as image:
                image.protect_snap(snapshot.name)

    def check(self):
        """Do not look at the active site, because it may be lost. failover_completed does that."""
        self.vendor, self.protocol = "Open Source", self.driver.STORAGE_PROTOCOL
        self.driver._start_periodic_tasks()

    @property
    def active(self):
        return self.driver._active_backend_id or "default"

    def pool(self):
        """Connect to the active site."""
        return Pool(self.options, self.active, self.identities.get(self.active, ""))

    def monitors(self, site=None):
        """Return the hosts and the ports of a site's monitors, by default those of the active one."""
        with Pool(self.options, site) if site else self.pool() as pool:
            _, answer, _ = pool.cluster.mon_command(json.dumps({"prefix": "mon dump", "format": "json"}), b"")
        addresses = [monitor["addr"].split("/")[0].rsplit(":", 1) for monitor in json.loads(answer)["mons"]]  # such as 192.0.2.1:6789/0
        return [host.strip("[]") for host, _ in addresses], [port for _, port in addresses]

    def stats(self, request):
        measured = self.measured
        if measured.error:  # RBDDriver would wait for a lost site for minutes
            raise measured.error
        return {**super().stats(request), "strays": measured.strays, "journals": measured.journals, "unreadable": measured.unreadable}

    def _require_space(self, pool: Pool) -> None:
        """Refuse a call that would wait for a full pool. That costs no request unless the last measurement has found one."""
        if self.replication.may_be_full() and (problem := rbdspace.Space(pool).blocks_data()):
            raise Failed(problem, pb.CODE_NO_SPACE)

    def others(self):
        return [site for site in self.sites(self.options) if site != self.active]

    def site(self, backend_id):
        if backend_id not in self.sites(self.options):
            raise Failed(f"{backend_id!r} is not one of the sites {self.sites(self.options)}", pb.CODE_INVALID_REPLICATION_TARGET)
        return Pool(self.options, backend_id, self.identities.get(backend_id, ""))

    def _connect_briefly(self, site: str) -> Pool:
        """Connect for periodic work, which a lost target must not delay."""
        if site == self.active:
            return self.site(site)
        return Pool(self.options, site, self.identities.get(site, ""), patience=2, timeout=3)

    def targets(self):
        self.measured = self.replication.measure()
        return self.measured.targets

    def replica_stats(self) -> list[dict]:
        return self.measured.replicas

    def setup_faults(self) -> list[dict]:
        return [fault._asdict() for fault in self.measured.faults]

    def tend(self, request):
        """List the images that Cinder or an earlier release has opened."""
        super().tend(request)
        if not self.enrolled:
            with self.pool() as pool:
                here = rbdroster.look(pool)
                rbdroster.enrol(pool, [name for name, image in here.images.items() if image["primary"] and name not in here.roster])
            self.enrolled = True
        self.replication.tend_schedules(request.rpo_target / 1e9)
        with self.pool() as pool:
            rbddeletion.resend(pool, request)

    def initialize_connection(self, request):
        with self.pool() as pool:
            state = rbdaside.mirroring(pool, image_of(request.volume))
        if state and state["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED and not state["primary"]:
            raise Failed(f"{image_of(request.volume)} is read-only at site {self.active}: {rbdroster.STRAY}")
        return super().initialize_connection(request)

    def settle_volume(self, request):
        if request.volume.replicated and not request.volume.missed:
            with self.pool() as home, self.site(self.others()[0]) as other:
                home.admit(request)
                other.admit(request)
                rbdsettle.settle(home, other, image_of(request.volume))

    def lost_writes(self, request):
        with self.site(request.backend_id) as old, self.pool() as active:
            page = [name for name in rbdaside.lost(old, active) if name > request.after][:request.limit]
            return {"copies": [rbdaside.describe(old, name) for name in page]}

    def rescue_volume(self, request):
        with self.pool() as pool:
            self._admit_new(pool, request)
            if not rbdaside.mirroring(pool, image_of(request.volume)):  # or an earlier call has copied it
                with self.site(request.backend_id) as old:
                    rbdaside.rescue(old, pool, request, self.driver.configuration.rbd_store_chunk_size)
            plain = unreplicated(request.volume)
            if image_of(plain) in pool.images():  # RBDDriver needs the lost answer to stop the replication
                return {"update": {"replication_driver_data": self.driver._dumps({"had_exclusive_lock": True, "had_journaling": False})}}
            if request.volume.replicated:
                pool.seal(plain)
            plain.ClearField("type")  # so RBDDriver gives the image all that its type asks for
            plain.multiattach = False
            return super().retype_volume(pb.RetypeVolumeRequest(volume=plain, type=request.volume.type, replicated=request.volume.replicated))

    def discard(self, request):
        with self.site(request.backend_id) as pool:
            rbdaside.discard(pool, request.mark)

    def _admit_new(self, pool, request):
        """Admit a call that may create its volume, and make way for it by the steps of driverhost/rbd/repeated.go."""
        pool.admit(request)
        self._require_space(pool)
        if request.volume.replicated and not getattr(request, "replace", False):
            rbdsetup.require_image_mode(pool.io)
        name = image_of(request.volume)
        replica = request.volume.replicated and request.volume.status == "creating" and rbdaside.mirroring(pool, name)
        if not replica or replica["state"] == rbd.RBD_MIRROR_IMAGE_DISABLED or replica["primary"]:
            return
        rbdaside.set_aside(pool, name)
        for site in self.others():
            try:
                with self.site(site) as old:
                    if rbdaside.mirroring(old, name).get("global_id") == replica["global_id"]:
                        old.admit(request)
                        rbdaside.set_aside(old, name)
            except (Failed, rados.Error, rbd.Error) as error:
                allowed()
                log.warning("image %s of an interrupted creation stays at site %s: %s", name, site, error)

    def create_volume(self, request):
        with self.pool() as pool, rbddatapool.explained(pool):
            self._admit_new(pool, request)
            answer = super().create_volume(request)
            if request.volume.replicated:
                pool.seal(request.volume)
        return answer

    def manage_volume(self, request):
        """Replicate the image if its type says so. RBDDriver only renames it."""
        with self.pool() as pool:
            pool.admit(request)
            if request.volume.replicated:
                rbdsetup.require_image_mode(pool.io)
            answer = super().manage_volume(request)
            if request.volume.replicated:
                answer.setdefault("update", {}).update(self.replicate(pool, request.volume))
        return answer

    def unmanage_volume(self, request: pb.VolumeRequest) -> None:
        with self.pool() as pool:
            pool.admit(request)
            rbdmarks.drop_all(pool, request.volume)
        super().unmanage_volume(request)

    def replicate(self, pool, volume):
        """Start the replication of a volume unless it runs, and return the update."""
        pool.seal(volume)
        if image_of(volume) in pool.images():
            return {}
        return super().retype_volume(pb.RetypeVolumeRequest(volume=unreplicated(volume), type=volume.type, replicated=True))["update"]

    def create_volume_from(self, request):
        """Give a copy data of its own, and replicate it only then.

        Images that share data cannot be deleted, retyped or copied again one by one.
        """
        copy, wanted = type(request)(), request.volume
        copy.CopyFrom(request)
        copy.volume.CopyFrom(unreplicated(wanted))
        with self.pool() as pool:
            self._admit_new(pool, request)
            temporary = f"{image_of(wanted)}.clone_snap"  # RBDDriver takes it to copy a volume
            rbdimages.drop_incoming(pool, wanted)
            pool.drop(request.source_volume, temporary)  # an earlier attempt may have left it
            answer = super().create_volume_from(copy)
            if answer:
                with rbdimages.incoming(pool, wanted) as image:
                    flatten(image)
                pool.drop(request.source_volume, temporary)
                if wanted.replicated:
                    answer["update"].update(self.replicate(pool, wanted))
        return answer

    def delete_volume(self, request):
        with self.pool() as pool:
            pool.admit(request)
            rbddeletion.prepare(pool, request.volume)
            with self._full_try(pool):
                rbdimages.drop_incoming(pool, request.volume)
                if pool.is_unpromoted_replica(image_of(request.volume)):
                    pool.remove([image_of(request.volume)])
            rbdclones.flatten(pool, request.volume)
            try:
                with self._full_try(pool):
                    rbdclones.drop_own_snapshots(pool, request.volume)
                    super().delete_volume(request)
            except rbd.Error as error:  # the deleted source of a clone is read-only after a failover
                if image_of(request.volume) in rbd.RBD().list(pool.io):
                    raise
                log.warning("source of the deleted clone %s stays: %s", image_of(request.volume), error)
            rbdroster.withdraw(pool, [image_of(request.volume)])

    def delete_snapshot(self, request):
        with self.pool() as pool:
            pool.admit(request)
            volume, name = request.snapshot.volume, self.snapshot(request.snapshot).name
            space = rbddeletion.prepare(pool, volume, name)
            rbdclones.flatten(pool, volume, name)
            with rbddeletion.noting_resend(pool, volume, name, space), self._full_try(pool):
                super().delete_snapshot(request)

    def inherit(self, request):
        import records  # it loads Cinder
        records.forget()  # tend is not called during the check
        volumes, targets = self.names(request), self.others()
        snapshots = {f"{image_of(one.volume)}@{self.snapshot(one).name}": one for one in request.snapshots}
        with self.pool() as pool:
            pool.admit(request)
            found = {self.active: rbdinherit.originals(pool, request, bool(targets)) | rbdinherit.snapshots(pool, list(snapshots))}
        sealed = [name for name, volume in volumes.items() if volume.replicated and name not in found[self.active]]
        for site in targets if sealed else []:
            with self._if_reachable(site) as pool:
                found[site] = rbdinherit.replicas(pool, request, sealed) if pool else dict.fromkeys(sealed, rbdinherit.LOST)
                behind = [name for name, flaw in found[site].items() if flaw == rbdinherit.BEHIND]
                if behind and self.may_wait(f"{site} {rbdinherit.mark_of(request, sealed[0])}", pool, behind):
                    raise Failed(f"wait for the replicas at site {site}", retry_after=1)
        named = volumes | snapshots
        return {"flaws": [rbdinherit.report(named[name].id, name, site, flaw) for site in found for name, flaw in found[site].items()]}

    def _if_reachable(self, site):
        """Connect to a site. The context has None if the site is lost."""
        try:
            return Pool(self.options, site, self.identities.get(site, ""))
        except Failed as error:
            if pb.CODE_TARGET_UNREACHABLE not in error.codes:
                raise
            return contextlib.nullcontext()

    def begin_drill(self, request):
        with self.pool() as source, Pool(self.options, request.target, self.identities.get(request.target, "")) as target:
            source.admit(request)
            target.cluster.conf_set("rbd_default_clone_format", "2")  # format 1 needs a protected snapshot
            return {"copies": rbddrill.begin(source, target, request)}

    def connect_drill(self, request):
        with Pool(self.options, request.target) as target:
            for volume in request.volumes:
                rbd.Image(target.io, copy_name(request, volume), read_only=True).close()  # fails without the copy
        site, (hosts, ports) = self.driver._get_target_config(request.target), self.monitors(request.target)
        data = {"hosts": hosts, "ports": ports, "cluster_name": site["name"], "auth_enabled": True, "auth_username": site["user"],
                "secret_type": "ceph", "secret_uuid": site.get("secret_uuid"), "discard": True}
        names = {volume.id: f"{self.options.get('rbd_pool', 'rbd')}/{copy_name(request, volume)}" for volume in request.volumes}
        return {"connections": [json.dumps({"driver_volume_type": "rbd", "data": {**data, "name": name, "volume_id": id}}).encode() for id, name in names.items()]}

    def end_drill(self, request):
        other = next((site for site in self.sites(self.options) if site != self.active), self.active)
        with self.pool() as active, self._if_reachable(other) as pool:
            active.admit(request)
            rbddrill.end(active, pool, request)

    def write_image(self, request):
        with self.pool() as pool:
            self._admit_new(pool, request)
            if not request.replace:
                return self._receive(pool, request, lambda new: self._create_anew(new, self.driver.create_volume),
                                     lambda image: rbdimages.overwrite(image, request.path))
            with rbdimages.rewriting(pool, request.volume), rbd.Image(pool.io, image_of(request.volume)) as image:
                rbdimages.overwrite(image, request.path)
        return None

    def open_blocks(self, request: pb.BlocksJob) -> dict:
        blocks.check(request)
        connect, snapshot = functools.partial(self.site, self.active), self.snapshot(request.snapshot).name if request.HasField("snapshot") else ""
        with connect() as pool:
            pool.admit(request)
            disk = rbdblocks.ImageDisk(connect, request, rbdmarks.freeze(pool, request), snapshot)
        self.block_jobs.open(request, disk)
        return {"size": disk.size}

    def close_blocks(self, request: pb.BlocksJob) -> None:
        with self.pool() as pool:
            pool.admit(request)
            self.block_jobs.forget(request.job)
            rbdmarks.close(pool, request)

    def clone_image(self, request):
        with self.pool() as pool:
            self._admit_new(pool, request)
            request.locations[:] = [url for url in request.locations if rbdimages.holds(pool, url, request.image)]
            if not request.volume.replicated and self.driver.configuration.rbd_max_clone_depth > 0:
                rbdimages.drop_incoming(pool, request.volume)
                return super().clone_image(request)
            return self._receive(pool, request, super().clone_image, rbdimages.detach)

    def _receive(self, pool, request, create, fill):
        """Create a volume, and replicate it once it has all data of its image."""
        new = pb.ImageRequest()
        new.CopyFrom(request)
        new.volume.CopyFrom(unreplicated(request.volume))
        answer = create(new)
        with rbdimages.incoming(pool, request.volume) as image:
            fill(image)
        if request.volume.replicated:
            answer["update"].update(self.replicate(pool, request.volume))
        return answer

    def revert_volume(self, request):
        """Keep the size: an adopted snapshot may be a little smaller than its volume."""
        volume = request.snapshot.volume
        with self.pool() as pool:
            pool.admit(request)
            self._require_space(pool)
            rbd.Image(pool.io, image_of(volume), snapshot=self.snapshot(request.snapshot).name, read_only=True).close()  # it must exist
            rbdmarks.drop_all(pool, volume)  # a rollback is no write, so the differences across it are in doubt
            with rbdimages.rewriting(pool, volume):
                answer = rbdimages.with_free_lock(pool, volume, lambda: super(RBD, self).revert_volume(request))
                super().extend_volume(pb.ExtendVolumeRequest(call={"first": True}, volume=volume, new_size_gib=volume.size_gib))
        return answer

    def retype_volume(self, request):
        """Stop a replication even if RBDDriver fails, because Ceph has dropped the journal before."""
        with self.pool() as pool:
            pool.admit(request)
            self._require_space(pool)
            if request.replicated and not request.volume.replicated:
                rbdsetup.require_image_mode(pool.io)
            if request.replicated:
                pool.seal(request.volume)
            else:
                rbdroster.withdraw(pool, [image_of(request.volume)])
            if request.replicated and not request.volume.replicated:  # Ceph mirrors a clone only with its parent
                rbdclones.flatten(pool, request.volume)
                with rbd.Image(pool.io, image_of(request.volume)) as image:
                    flatten(image)
            elif request.volume.replicated and not request.replicated:
                rbdclones.flatten(pool, request.volume)
            try:
                return super().retype_volume(request)
            except Exception:
                if request.replicated or image_of(request.volume) in pool.images():
                    raise
            return {"update": {"replication_driver_data": ""}}

    def capabilities(self):
        copies = {"ancestry", "settle", "rescue", "discard"} if len(self.sites(self.options)) == 2 else set()
        return copies | {"blocks", "delete_by_id"} | super().capabilities() - {"known", "export", "disconnect"}  # images have the names that the log expects, and a connection changes nothing

    def manageable_volumes(self, request):
        """Return one page. RBDDriver describes all images for that, and starts a program for each."""
        with self.pool() as pool:
            page = sorted(name for name in rbd.RBD().list(pool.io) if name > request.after)[:request.limit]
            found = pool.manageable(page)
            return {"volumes": [{"reference": name, **found[name]} for name in page if name in found]}

    def manageable_snapshots(self, request: pb.ManageableSnapshotsRequest) -> dict:
        """Leave out the snapshots that mirroring, drills and copies need, which Cinder calls safe to adopt."""
        found = super().manageable_snapshots(request)["snapshots"]
        return {"snapshots": [one for one in found if not is_internal(one["reference"])]}

    def manage_snapshot(self, request: pb.ManageSnapshotRequest) -> dict:
        if is_internal(request.reference):
            raise Failed(f"snapshot {request.reference!r} belongs to mirroring, a drill or a copy: choose a manageable one", pb.CODE_NOT_FOUND)
        return admitted("manage_snapshot")(self, request)

    def names(self, request):
        return {image_of(volume): volume for volume in request.volumes}

    def names_to_switch(self, request: Any) -> dict[str, Any]:
        """Like names, for a planned failover. It omits volumes whose interrupted deletion has removed their image."""
        names: dict[str, Any] = self.names(request)
        for name, volume in list(names.items()):
            if volume.deleting:
                with Pool(self.options, volume.site) as pool:
                    if name not in rbd.RBD().list(pool.io):
                        del names[name]
        return names

    def may_wait(self, what, replicas, names):
        """Report whether a planned failover may wait any longer. The first call begins the wait."""
        return self.waits.setdefault(what, rbdwait.DataWait()).continues(replicas, names)

    def demote(self, request):
        names, failover = list(self.names_to_switch(request)), request.id
        with Pool(self.options, request.target) as target, Pool(self.options, getattr(request, "from")) as active:
            rbdsettle.require_journals(active, names)
            rbdspace.refuse_failover(request.target, rbdspace.Space(target).blocks_data())
            rbdspace.refuse_failover(getattr(request, "from"), rbdspace.Space(active).blocks_data())
            active.each(names, lambda image: mark(active.io, image, failover))
            behind = target.each(names, lambda image: arrived(image, failover))
            if behind:
                again = 1 if self.may_wait(f"{failover} demote", target, behind) else 0
                raise Failed(f"site {request.target} does not follow: {first(behind)}", pb.CODE_NOT_BEGUN, retry_after=again)
            rbdsettle.require_equal(active, target, request)
            active.admit(request, opens=False)
            active.close(names, failover)

    def failover(self, request):
        names = self.names_to_switch(request) if request.planned else self.names(request)
        with Pool(self.options, request.target, request.identity) as target:
            if cause := not request.planned and rbdprobe.whole_pool(target):
                raise Failed(f"site {request.target}: all volumes need an object that is unreadable: {cause}", pb.CODE_TARGET_UNREACHABLE)
            rbdspace.refuse_full_target(target, request)
            target.take_over(request)
            there = set(rbd.RBD().list(target.io)) & set(names)
            if names and not there and not request.completes:
                raise Failed(f"site {request.target} lacks all volumes", pb.CODE_UNABLE_TO_FAIL_OVER)
            promotion = rbdpromote.Promotion(target, request)
            if not request.planned:
                old, failed = self.force(request, target, promotion, {name: names[name] for name in there})
                failed.update({name: "the site lacks the volume" for name in names if name not in there})
                rbdroster.enrol(target, set(names) - set(failed))
                return {"old_site": old, "volumes": promotion.results(failed)}
            moved = [name for name in names if not names[name].missed]
            old = self.close_late_promotions(request, set(names) - set(moved))
            behind = target.each(moved, lambda image: arrived(image, request.id))
            if not behind:
                target.admit(request, opens=True)
                behind = promotion.without_force(names)
            if not behind:
                rbdroster.enrol(target, names)
                return {"old_site": old}
            if self.may_wait(request.id, target, behind):
                raise Failed(f"wait for the last data: {first(behind)}", retry_after=1)
            target.admit(request, opens=False)
            target.close(there, request.id)
            raise Failed(f"site {request.target} lacks the last data: {first(behind)}", pb.CODE_UNABLE_TO_FAIL_OVER)

    def force(self, request, target, promotion, names):
        """Close the old site if it answers, and wait for its last data. Then let RBDDriver force what is left.

        Return the state of the old site, and why volumes do not accept writes.
        """
        old = self.leave(request)
        failed = {}
        for _ in range(rbdpromote.FORCED_PASSES):
            target.admit(request, opens=True)  # this also notices a cluster that has paused as a whole
            errors = rbdprobe.images(target, names)
            errors |= self.force_readable(request, target, promotion, {name: names[name] for name in names if name not in errors}, old)
            failed = {name: error for name, error in failed.items() if name not in names} | errors
            names = {name: names[name] for name, error in errors.items() if isinstance(error, MAY_ANSWER_LATER)}
            if not names:
                break
        return old, failed

    def force_readable(self, request: Any, target: Pool, promotion: rbdpromote.Promotion, names: dict[str, Any], old: int) -> rbdpromote.Errors:
        """Try each image once, and return why volumes do not accept writes."""
        if old == pb.OLD_SITE_FENCED:
            left = set(promotion.without_force(names, rbdpromote.COMPLETION_DATA_STALL if request.completes else rbdpromote.LAST_DATA_STALL))
        else:  # the servers of a reopened site keep their volumes
            primary = target.select(names, is_primary)
            left = (set(names) - primary) | set(promotion.without_force(primary))
        volumes = {}
        for name in left:
            volumes[name] = self.volume(names[name])
            report_progress()
        # RBDDriver gets one volume per call, because it promotes one after the other, and reports no progress.
        return promotion.force(left, lambda name: self.driver.failover(self.context, [volumes[name]], secondary_id=request.target))

    def close_late_promotions(self, request: Any, missed: set[str]) -> int:
        """Demote the replicas of the volumes that a planned failover returns to, like closeLatePromotions in driverhost/rbd/forced.go."""
        if not missed or getattr(request, "from") == request.target:
            return pb.OLD_SITE_FENCED
        with Pool(self.options, getattr(request, "from")) as old:
            replicas = {name: image for name, image in old.images().items() if name in missed}
            unreadable = rbdprobe.images(old, replicas)
            readable = [name for name, image in replicas.items() if not image["unreadable"] and name not in unreadable]
            old.admit(request)
            old.close([name for name in readable if replicas[name]["primary"]], request.id)
            demoted = old.select(readable, lambda image: image.metadata_get(MARK) == request.id)
        return pb.OLD_SITE_UNREACHABLE if demoted or len(readable) < len(replicas) else pb.OLD_SITE_FENCED

    def leave(self, request):
        """Try to close the old site, and return its state."""
        site = getattr(request, "from")
        if request.completes:
            site = next((volume.site for volume in request.volumes if volume.site != request.target), site)
        if site == request.target:
            return pb.OLD_SITE_UNSPECIFIED
        try:
            with Pool(self.options, site, patience=2, within=30) as old:
                rbdspace.cut_off_if_full(old, request)
                old.shut(request, request.id, only=self.names(request) if request.completes else None)
            return pb.OLD_SITE_FENCED
        except (Failed, rados.Error, rbd.Error) as error:
            allowed()  # or the lease has ended, not the site
            if pb.CODE_FENCED in getattr(error, "codes", []):  # a newer failover has used it: this one is over
                raise
            log.warning("old site not closed: %s", error)
            return pb.OLD_SITE_UNREACHABLE if pb.CODE_TARGET_UNREACHABLE in getattr(error, "codes", []) else pb.OLD_SITE_OPEN

    def failover_completed(self, request):
        site = request.active_backend_id
        self.identities[site] = request.identity or self.identities.get(site, "")
        with Pool(self.options, site, self.identities[site]) as pool:
            pool.admit(request, opens=True)
        for one in self.sites(self.options) if request.inherited else []:
            with self._if_reachable(one) as pool:
                if pool:
                    rbdinherit.note_site(pool, request, one == site)
        super().failover_completed(request)
        self.enrolled = False
        epoch, _ = token(request)
        if (self.replication.active, self.replication.epoch) != (self.active, epoch):
            self.replication = rbdreplication.Replication(self.active, self.others(), epoch, self._connect_briefly)

    def close_site(self, request):
        with Pool(self.options, request.backend_id, request.identity) as old:
            old.shut(request)

    def resync_site(self, request):
        with Pool(self.options, request.backend_id, request.identity) as old, Pool(self.options, request.active_backend_id) as active:
            old.admit(request)
            copies, images = old.images(), active.images()
            in_use = {name for name, image in images.items() if image["primary"] or image["unreadable"]}
            unmirrored = set(rbd.RBD().list(active.io)) - set(images)  # their copies at the old site are outdated
            keep = in_use | set(self.names(request)) | set(map(image_of, request.others)) - unmirrored
            for name in active.earlier([name for name in images if name not in keep]):  # the failover has left it behind
                log.warning("keeping %s, an image that the log does not know", name)
                keep.add(name)
            there = set(rbd.RBD().list(old.io))
            for name in there & {INCOMING + volume.id for volume in [*request.volumes, *request.others]}:
                rbddrill.remove_copy(old, name)
            for name in there & in_use & set(self.names(request)):
                if not follows(copies.get(name)) and rbdaside.is_namesake(old, active, name):
                    rbddrill.remove_copy(old, rbdaside.set_aside(old, name))
            for pool, found in (old, copies), (active, images):  # volumes may have been deleted meanwhile
                pool.remove([name for name, image in found.items() if not image["primary"] and not image["unreadable"] and name not in keep])
            # Newer volumes replicate by themselves. On a busy pool, one of them is always in its first copy.
            resync = (request.backend_id, *token(request))
            initial = self.initial_images.setdefault(resync, set(map(image_of, [*request.volumes, *request.others])))
            left = old.follow(in_use & initial & set(self.names(request)), self.resyncs)
            if not left:
                del self.initial_images[resync]
            return {"left": left, "note": "rbd-mirror copies the images"}


def unreplicated(volume):
    """Return a volume as it is before its replication starts."""
    before = pb.Volume()
    before.CopyFrom(volume)
    before.replicated, before.details.replication_status = False, ""
    before.type.extra_specs["replication_enabled"] = "<is> False"
    return before


def first(problems):
    return "{}: {}".format(*next(iter(problems.items())))


if __name__ == "__main__":
    serve(RBD)
