"""serve_cinder.py BINARY: one of Cinder's services. The API makes the tables, and the others wait for them."""
import gc
import shutil
import sys
import tempfile
from pathlib import Path

import eventlet


def start_backups() -> None:
    from cinder.common.config import CONF
    from os_brick.initiator.connectors.rbd import RBDConnector
    sys.path.append(str(Path(__file__).parents[2] / "cinder/drivers"))
    import realbackup

    def conf_of(_: object, _hosts: list[str], ports: list[str], *__: object) -> str:
        """Return a copy of the site's file, since os-brick deletes it. Its own would need a keyring in /etc/ceph."""
        sites = Path(CONF.backup_ceph_conf).parent.parent.glob("?/ceph.conf")
        return shutil.copy(next(conf for conf in sites if f":{ports[0]}" in conf.read_text()), tempfile.mkdtemp())

    RBDConnector._create_ceph_conf = conf_of
    realbackup.start()


def mend_notifications() -> None:
    """Debian 12's oslo.messaging drops read_deleted from a context, and Cinder then fails at each notification."""
    from cinder import context
    from_dict = context.RequestContext.from_dict
    context.RequestContext.from_dict = lambda values, **named: from_dict({"read_deleted": "no", **values}, **named)


def serve(binary: str) -> None:
    from oslo_utils import netutils
    netutils.get_my_ipv4 = lambda: "127.0.0.1"  # Cinder would look for a route to the outside while it loads
    from cinder import objects
    objects.register_all()
    from cinder import coordination, rpc, service
    from cinder.common.config import CONF
    from cinder.db import migration
    from oslo_log import log

    from lab import until

    CONF.import_opt("cluster", "cinder.cmd.volume")
    CONF(["--config-file", "cinder.conf"], project="cinder", default_config_dirs=[])
    log.setup(CONF, "cinder")
    rpc.init(CONF)
    mend_notifications()
    coordination.COORDINATOR.start()
    tables = Path("cinder-tables")
    if binary == "cinder-api" and not tables.exists():
        migration.db_sync()
        tables.touch()
    until("Cinder's tables", tables.exists)
    if binary == "cinder-api":
        service.WSGIService("osapi_volume").start()
    elif binary == "cinder-backup":
        start_backups()
    elif binary == "cinder-volume":
        backend, = CONF.enabled_backends
        service.Service.create(binary=binary, service_name=backend, host=f"{CONF.host}@{backend}", cluster=f"{CONF.cluster}@{backend}").start()
    else:
        service.Service.create(binary=binary).start()
    gc.freeze()
    eventlet.Event().wait()


eventlet.monkey_patch()
gc.set_threshold(50000)
serve(sys.argv[1])
