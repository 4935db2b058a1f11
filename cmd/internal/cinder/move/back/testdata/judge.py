"""judge.py CONF migrate|load runs Cinder's own code on the database of a cinder.conf."""
import sys

from cinder import context, objects
from cinder.common import config
from cinder.db import migration


def load() -> None:
    """Fail unless Cinder's objects accept each row, and Cinder counts the same usage."""
    from cinder import db
    from cinder.db.sqlalchemy import api

    admin = context.get_admin_context()
    for kind in "Cluster Service VolumeType QualityOfServiceSpecs GroupType Group GroupSnapshot VolumeAttachment Backup".split():
        assert getattr(objects, kind + "List").get_all(admin), kind
    assert objects.SnapshotList.get_all(admin, {})
    volumes = objects.VolumeList.get_all(admin)
    assert volumes
    for volume in volumes:
        stored = db.quota_usage_get_all_by_project(admin, volume.project_id)
        for of_type in {}, {"volume_type_id": volume.volume_type_id, "volume_type_name": volume.volume_type.name}:
            of_backups = () if of_type else ("_sync_backups", "_sync_backup_gigabytes")
            for count in ("_sync_volumes", "_sync_snapshots", "_sync_gigabytes", "_sync_groups", *of_backups):
                with api.main_context_manager.reader.using(admin):
                    counted = api.QUOTA_SYNC_FUNCTIONS[count](admin, volume.project_id, **of_type)
                for resource, used in counted.items():
                    assert stored.get(resource, {"in_use": 0})["in_use"] == used, (resource, used, stored)


objects.register_all()
config.CONF([], project="cinder", default_config_files=[sys.argv[1]], default_config_dirs=[])
{"migrate": migration.db_sync, "load": load}[sys.argv[2]]()
