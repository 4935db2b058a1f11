#!/usr/bin/python3
"""realcinder.py CONF PORT serves Cinder's API, its scheduler and one volume service in one process.

A token is USER:PROJECT, and the user admin is an administrator. The configuration must name the message bus in memory.
If it names a backup_driver, cinder-backup runs too.
"""
import sys
from collections.abc import Callable
from typing import Any

import eventlet

import realbackup

BACKEND = "array"


def with_tokens(app: Callable[..., Any]) -> Callable[..., Any]:
    """Stand in for Keystone. The role of a service keeps Cinder from asking Nova before a detach."""
    from cinder import context
    from cinder.api import api_utils

    api_utils.get_project = lambda _, id: api_utils.GenericProjectInfo(id, "v3")

    def answer(environ: dict[str, Any], start: Any) -> Any:
        user, project = environ["HTTP_X_AUTH_TOKEN"].split(":")
        roles = ["admin", "member", "reader"] if user == "admin" else ["member", "reader"]
        environ["cinder.context"] = context.RequestContext(user, project, roles=roles, service_roles=["service"])
        return app(environ, start)
    return answer


def serve(conf: str, port: int) -> None:
    from cinder import objects
    objects.register_all()  # the other modules need it when they load
    import paste.urlmap
    from cinder import coordination, rpc, service
    from cinder.api.middleware import fault
    from cinder.api.v3 import router
    from cinder.common import config
    from cinder.db import migration
    from eventlet import wsgi
    from oslo_log import log

    config.CONF([], project="cinder", default_config_files=[conf], default_config_dirs=[])
    log.setup(config.CONF, "cinder")
    config.CONF.import_opt("backup_driver", "cinder.backup.manager")
    migration.db_sync()
    rpc.init(config.CONF)
    coordination.COORDINATOR.start()
    service.Service.create(binary="cinder-scheduler").start()
    service.Service.create(binary="cinder-volume", host=f"{config.CONF.host}@{BACKEND}", service_name=BACKEND, cluster=f"prod@{BACKEND}").start()
    if config.CONF.get_location("backup_driver").location.is_user_controlled:
        realbackup.start()
    paths = paste.urlmap.URLMap()
    paths["/v3"] = with_tokens(fault.FaultWrapper(router.APIRouter.factory({})))
    wsgi.server(eventlet.listen(("127.0.0.1", port)), paths, log_output=False)


if __name__ == "__main__":
    eventlet.monkey_patch()  # before Cinder loads
    serve(sys.argv[1], int(sys.argv[2]))
