#!/usr/bin/python3
"""Hosts an unmodified Cinder driver. The backend's options are those of its section in
cinder.conf, with volume_driver. docs/drivers.md describes it.

What Cinder's interface lacks, such as planned failovers, can be added in a subclass of
CinderDriver, which is then the driver program.
"""
import json
import logging
import os
import pathlib
import sys
import time

# The library may also be installed beside this file, which comes first.
sys.path.insert(1, str(pathlib.Path(__file__).resolve().parent.parent / "python"))

from lockstep_driver import Driver, Failed, pb, serve

log = logging.getLogger("driver")


class CinderDriver(Driver):
    name, vendor = "cinder", "OpenStack"
    concurrency = 1  # Cinder runs its drivers in one thread; many cannot be used by several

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

    def __init__(self, request, options):
        # Cinder takes seconds to load. An answer about the sites must not wait for it.
        global context, exception, records
        os.environ.setdefault("EVENTLET_THREADPOOL_SIZE", "0")  # before it loads: its threads cannot serve several threads of ours
        from cinder import context, exception, objects
        from oslo_utils import importutils
        objects.register_all()  # the other modules of Cinder need it when they load
        import records
        import surroundings

        self.backend, self.cluster, self.pool_name = request.host.split("@")[-1], request.cluster, options.get("pool")
        options = surroundings.with_secrets({key: value for key, value in options.items() if key not in ("identities", "pool")})
        configuration = surroundings.configure(self.backend, options)
        surroundings.replace_services()
        surroundings.guard()
        active = request.active_backend_id
        self.driver = importutils.import_object(
            options["volume_driver"], configuration=configuration, db=surroundings.Missing("database"), host=request.host,
            cluster_name=self.cluster or None, is_vol_db_empty=True, active_backend_id=None if active == "default" else active)
        self.context = context.get_admin_context()
        if self.cluster and not self.driver.SUPPORTS_ACTIVE_ACTIVE:
            raise Failed("this driver cannot serve a cluster, because it expects no other service at its storage", pb.CODE_UNSUPPORTED)
        self.driver.do_setup(self.context)
        self.name, self.version = type(self.driver).__name__, self.driver.get_version()
        self.service, self.host = request.host, f"{request.host}#{self.backend}"
        self.check()
        self.driver.set_initialized()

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
        has = {"copy", "connect", "retype"}
        if self.overrides("manage_existing") and self.overrides("get_manageable_volumes"):
            has |= {"manage", "known"}
        if self.driver.SUPPORTS_ACTIVE_ACTIVE and self.overrides("failover_completed"):
            has |= {"failover", "active_active"}
        elif self.overrides("failover_host"):
            has.add("failover")
        return has | set(super().capabilities()) & {"demote", "reprotect", "groups"}

    def overrides(self, method):
        return not getattr(type(self.driver), method, self.capabilities).__module__ in ("cinder.volume.driver", __name__)

    def volume(self, message, **changes):
        return records.volume(message, self.host, self.cluster, **changes)

    # Volumes. A Cinder driver need not succeed when its work is done already, so each call looks first.

    def size(self, volume):
        """Return the size of a volume on the storage in GiB, or None if it has none or the driver cannot say."""
        try:
            return self.driver.manage_existing_get_size(volume, {"source-name": volume.name})
        except (exception.ManageExistingInvalidReference, NotImplementedError, AttributeError):
            return None

    def snapshot_exists(self, snapshot):
        try:
            return self.driver.manage_existing_snapshot_get_size(snapshot, {"source-name": snapshot.name}) is not None
        except (exception.ManageExistingInvalidReference, NotImplementedError, AttributeError):
            return False

    def create(self, message, size, make):
        """Create a volume of a given size, and extend it if it should be larger.

        A volume that is left from a lost call may be incomplete, and begins again.
        """
        volume = self.volume(message, size=size)
        if self.size(volume) is not None:
            if message.status != "creating":
                return None
            self.driver.delete_volume(volume)
        update = records.update(make(volume), volume)
        if size < message.size_gib:
            self.driver.extend_volume(self.volume(message, size=size, **update), message.size_gib)
        return {"update": update}

    def create_volume(self, request):
        return self.create(request.volume, request.volume.size_gib, self.driver.create_volume)

    def create_volume_from(self, request):
        """Create a copy as large as its source, because some drivers ignore another size."""
        if request.HasField("source_volume"):
            source = self.volume(request.source_volume)
            return self.create(request.volume, source.size, lambda volume: self.driver.create_cloned_volume(volume, source))
        source = self.snapshot(request.source_snapshot)
        return self.create(request.volume, source.volume_size, lambda volume: self.driver.create_volume_from_snapshot(volume, source))

    def delete_volume(self, request):
        volume = self.volume(request.volume)
        self.driver.remove_export(self.context, volume)
        self.driver.delete_volume(volume)

    def extend_volume(self, request):
        volume = self.volume(request.volume)
        size = self.size(volume)
        if size is None or size < request.new_size_gib:  # some drivers would shrink it
            self.driver.extend_volume(volume, request.new_size_gib)
        return {"update": records.update(None, volume)}

    def snapshot(self, message):
        return records.snapshot(message, self.volume(message.volume))

    def create_snapshot(self, request):
        snapshot = self.snapshot(request.snapshot)
        if self.snapshot_exists(snapshot):
            return None
        return {"update": snapshot_update(self.driver.create_snapshot(snapshot))}

    def delete_snapshot(self, request):
        self.driver.delete_snapshot(self.snapshot(request.snapshot))

    def retype_volume(self, request):
        old = self.volume(request.volume)
        new = records.volume_type(request.type, request.replicated)
        specs = {key: (old.volume_type.extra_specs.get(key), new.extra_specs.get(key)) for key in {**old.volume_type.extra_specs, **new.extra_specs}}
        done = self.driver.retype(self.context, old, new, {"extra_specs": specs, "qos_specs": {}, "encryption": {}}, {"host": self.host, "capabilities": {}})
        done, update = done if isinstance(done, tuple) else (done, None)
        if not done:
            raise Failed("the storage cannot change this type in place", pb.CODE_UNSUPPORTED)
        return {"update": records.update(update, old)}

    def manage_volume(self, request):
        volume = self.volume(request.volume)
        size = self.size(volume)
        if size is not None:
            return {"size_gib": size}  # an earlier call has adopted it
        reference = json.loads(request.reference) if request.reference.startswith("{") else {"source-name": request.reference}
        if reference.get("source-name", request.reference) != request.reference:  # Lockstep could not tell whose data it is
            raise Failed("give the name of the data without JSON", pb.CODE_INVALID)
        volume.size = size = self.driver.manage_existing_get_size(volume, reference)
        return {"size_gib": size, "update": records.update(self.driver.manage_existing(volume, reference), volume)}

    def unmanage_volume(self, request):
        self.driver.unmanage(self.volume(request.volume))

    def manageable_volumes(self, request):
        known = [self.volume(volume) for volume in request.known]
        found = self.driver.get_manageable_volumes(known, None, 10**6, 0, ["reference"], ["asc"])
        return {"volumes": [{"reference": one["reference"].get("source-name") or json.dumps(one["reference"]), "size_gib": max(1, one["size"]),
                             "unsafe": "" if one["safe_to_manage"] else one["reason_not_safe"] or "the driver gives no reason"}
                            for one in found if not one.get("cinder_id")]}

    def initialize_connection(self, request):
        volume, connector = self.volume(request.volume), json.loads(request.connector)
        self.driver.validate_connector(connector)
        for key, value in (self.driver.create_export(self.context, volume, connector) or {}).items():
            setattr(volume, key, value)
        info = self.driver.initialize_connection(volume, connector)
        info["data"].setdefault("access_mode", "ro" if request.read_only else "rw")
        return {"info": json.dumps(info).encode()}

    def terminate_connection(self, request):
        self.driver.terminate_connection(self.volume(request.volume), json.loads(request.connector))

    # The backend

    def measure(self):
        """Return the driver's statistics, and those of its pool."""
        stats = self.driver.get_volume_stats(refresh=True)
        pools = {pool["pool_name"]: pool for pool in stats.get("pools") or [{"pool_name": self.backend, **stats}]}
        name = self.pool_name or next(iter(pools))
        if name not in pools or len(pools) > 1 and not self.pool_name:
            raise Failed(f"the option pool must name one of the driver's pools: {', '.join(pools)}", pb.CODE_INVALID)
        self.host = f"{self.service}#{name}"
        return stats, pools[name]

    def stats(self, request):
        stats, pool = self.measure()
        if stats.get("backend_state", "up") != "up":
            raise Failed("the driver reports that the backend is down")
        return {"at": time.time_ns(), "total_capacity_gib": number(pool.get("total_capacity_gb")), "free_capacity_gib": number(pool.get("free_capacity_gb")),
                "provisioned_capacity_gib": max(0, number(pool.get("provisioned_capacity_gb"))), "thin": bool(pool.get("thin_provisioning_support"))}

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
        call = self.driver.failover if self.driver.SUPPORTS_ACTIVE_ACTIVE else self.driver.failover_host
        try:
            _, volumes, _ = call(self.context, [self.volume(volume) for volume in request.volumes], secondary_id=request.target, groups=[])
        except exception.InvalidReplicationTarget as error:
            raise Failed(str(error), pb.CODE_INVALID_REPLICATION_TARGET) from error
        log.warning("site %s may still accept writes: Cinder's drivers do not say", getattr(request, "from"))
        # After Cinder's UnableToFailOver, some volumes may be promoted. So the outcome is unknown.
        return {"volumes": [records.result(volume) for volume in volumes]}

    def failover_completed(self, request):
        if self.driver.SUPPORTS_ACTIVE_ACTIVE:
            self.driver.failover_completed(self.context, request.active_backend_id)


def snapshot_update(reported):
    return {key: value for key, value in records.update(reported).items() if key in ("provider_id", "provider_location")}


def first(value):
    return value[0] if isinstance(value, list) else value


def number(value):
    """Return a capacity. Cinder's drivers may say "infinite" or "unknown"."""
    try:
        return float(value)
    except (TypeError, ValueError):
        return -1


if __name__ == "__main__":
    serve(CinderDriver)
