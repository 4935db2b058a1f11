"""A Cinder driver for tests. Its sites are directories on one file system.

It is as strict as a Cinder driver may be: most calls fail if they are repeated. A volume is
one file with a name at each site, so replication is immediate.
"""
import os
import pathlib
import shutil
import subprocess
import time

from cinder import coordination, exception, interface
from cinder.volume import configuration, driver, volume_utils
from oslo_config import cfg

GIB = 1 << 30
OPTIONS = [cfg.StrOpt("test_directory", help="Directory of the primary site.")]
cfg.CONF.register_opts(OPTIONS, group=configuration.SHARED_CONF_GROUP)


@interface.volumedriver
class TestDriver(driver.VolumeDriver):
    VERSION, SUPPORTS_ACTIVE_ACTIVE = "1", True

    def __init__(self, *args, active_backend_id=None, **kwargs):
        super().__init__(*args, **kwargs)
        self.configuration.append_config_values(OPTIONS)
        self.sites = {site["backend_id"]: site["directory"] for site in self.configuration.safe_get("replication_device") or []}
        self.sites["default"] = self.configuration.test_directory
        self.site = active_backend_id or "default"

    def check_for_setup_error(self):
        if not self.sites["default"]:
            raise exception.InvalidConfigurationValue(option="test_directory", value="")
        self.reach()

    def reach(self):
        """Look at the storage, as the drivers of vendors do. It hangs while the file DIRECTORY.hangs exists, and says so there."""
        hangs = pathlib.Path(self.sites[self.site] + ".hangs")
        if hangs.exists():
            hangs.write_text("a call waits")
        while hangs.exists():
            time.sleep(0.1)
        return shutil.disk_usage(self.sites[self.site])

    def path(self, name):
        return f"{self.sites[self.site]}/{name}"

    def share(self, name):
        for site, directory in self.sites.items():
            if site != self.site and os.path.isdir(directory):
                os.link(self.path(name), f"{directory}/{name}")

    def _update_volume_stats(self):
        disk = self.reach()
        self._stats = {"volume_backend_name": "test", "vendor_name": "Lockstep", "driver_version": self.VERSION, "storage_protocol": "file",
                       "total_capacity_gb": disk.total / GIB, "free_capacity_gb": disk.free / GIB, "replication_enabled": len(self.sites) > 1,
                       "thin_provisioning_support": True, "max_over_subscription_ratio": 10**6}  # its files are sparse

    @coordination.synchronized("test-create")
    def create_volume(self, volume):
        with open(self.path(volume.name), "xb") as f:
            f.truncate(volume.size * GIB)
        self.share(volume.name)
        return {"provider_location": volume.name, "replication_driver_data": "test"}

    def copy(self, source, volume):
        if os.path.exists(self.path(volume.name)):
            raise exception.VolumeBackendAPIException(f"{volume.name} exists")
        subprocess.run(["cp", self.path(source.name), self.path(volume.name)], check=True)
        os.truncate(self.path(volume.name), getattr(volume, "size", 0) * GIB or os.path.getsize(self.path(source.name)))
        self.share(volume.name)

    def create_cloned_volume(self, volume, src_vref):
        self.copy(src_vref, volume)

    def create_volume_from_snapshot(self, volume, snapshot):
        self.copy(snapshot, volume)

    def create_snapshot(self, snapshot):
        self.copy(snapshot.volume, snapshot)

    def delete_volume(self, volume):
        for directory in self.sites.values():
            if os.path.exists(f"{directory}/{volume.name}"):  # Cinder wants no error if nothing is there
                os.unlink(f"{directory}/{volume.name}")

    delete_snapshot = delete_volume

    def extend_volume(self, volume, new_size):
        if os.path.getsize(self.path(volume.name)) != volume.size * GIB:
            raise exception.ExtendVolumeError("the volume has another size than Cinder says")
        os.truncate(self.path(volume.name), new_size * GIB)

    def retype(self, context, volume, new_type, diff, host):
        return True, {"replication_status": "enabled" if new_type.extra_specs else "disabled"}

    def manage_existing_get_size(self, volume, existing_ref):
        if not os.path.exists(self.path(existing_ref["source-name"])):
            raise exception.ManageExistingInvalidReference(existing_ref=existing_ref, reason="nothing has this name")
        return os.path.getsize(self.path(existing_ref["source-name"])) // GIB

    manage_existing_snapshot_get_size = manage_existing_get_size

    def manage_existing(self, volume, existing_ref):
        for directory in self.sites.values():
            os.rename(f"{directory}/{existing_ref['source-name']}", f"{directory}/{volume.name}")

    def unmanage(self, volume):
        pass

    def get_manageable_volumes(self, cinder_volumes, marker, limit, offset, sort_keys, sort_dirs):
        return [{"reference": {"source-name": name}, "size": os.path.getsize(self.path(name)) // GIB, "safe_to_manage": True, "reason_not_safe": None}
                for name in os.listdir(self.sites[self.site])]

    manage_existing_snapshot, unmanage_snapshot = manage_existing, unmanage

    def get_manageable_snapshots(self, *args):
        return [one for one in self.get_manageable_volumes(*args) if one["reference"]["source-name"].startswith("snapshot-")]

    def revert_to_snapshot(self, context, volume, snapshot):
        subprocess.run(["cp", self.path(snapshot.name), self.path(volume.name)], check=True)

    def create_group_snapshot(self, context, group_snapshot, snapshots):
        for snapshot in snapshots:
            self.create_snapshot(snapshot)
        return None, [{"id": snapshot.id, "status": "available", "provider_id": group_snapshot.id} for snapshot in snapshots]

    def delete_group_snapshot(self, context, group_snapshot, snapshots):
        for snapshot in snapshots:
            self.delete_snapshot(snapshot)
        return None, None

    def copy_image_to_volume(self, context, volume, image_service, image_id):
        """Like a disk, keep what lies after the end of the image."""
        with open(self.path(volume.name), "r+b") as f:
            for block in image_service.download(context, image_id):
                if f.read(len(block)) != block:
                    f.seek(-len(block), os.SEEK_CUR)
                    f.write(block)

    def copy_volume_to_image(self, context, volume, image_service, image_meta):
        volume_utils.upload_volume(context, image_service, image_meta, self.path(volume.name), volume)

    def initialize_connection(self, volume, connector):
        return {"driver_volume_type": "local", "data": {"device_path": self.path(volume.name)}}

    def terminate_connection(self, volume, connector, **kwargs):
        pass

    def create_export(self, context, volume, connector=None):
        pass

    ensure_export = remove_export = create_export

    def failover(self, context, volumes, secondary_id=None, groups=None):
        if secondary_id not in self.sites:
            raise exception.InvalidReplicationTarget(reason=f"{secondary_id} is unknown")
        there = os.listdir(self.sites[secondary_id])
        return secondary_id, [{"volume_id": volume.id, "updates": {
            "replication_status": "failed-over" if volume.name in there else "failover-error"}} for volume in volumes], []

    def failover_completed(self, context, active_backend_id=None):
        self.site = active_backend_id or "default"
