"""serve_nova.py HOST: Nova's conductor and scheduler if HOST is control, its API if HOST is api, or else a compute.

Loading takes seconds, so all begin at once, and then wait for a file that tells them to start.
"""
import nova.monkey_patch  # first, since it patches the standard library

import gc
import importlib.util
import os
import sys
import threading
from pathlib import Path

from oslo_log import log
from oslo_utils import netutils

from lab import PATIENCE, expect, until

netutils.get_my_ipv4 = lambda: "127.0.0.1"  # Nova would look for a route to the outside while it loads


def control() -> None:
    from nova import config, objects, service
    objects.register_all()
    from nova.cmd import manage

    config.parse_args(sys.argv)
    log.setup(config.CONF, "nova")
    cells = manage.CellV2Commands()
    restarted = Path("start-compute").exists()
    failed = not restarted and (manage.ApiDbCommands().sync() or cells.map_cell0() or cells.create_cell(name="one") or manage.DbCommands().sync())
    expect(not failed, "Nova cannot make its tables")
    until("Keystone, Placement and RabbitMQ", Path("start-control").exists, 5 * PATIENCE)
    for name in "conductor", "scheduler":
        service.Service.create(binary="nova-" + name, topic=name).start()
    Path("start-compute").touch()
    gc.freeze()
    threading.Event().wait()


def api() -> None:
    from nova import config, objects, service
    objects.register_all()
    importlib.import_module("nova.api.openstack.compute")

    config.parse_args(sys.argv)
    log.setup(config.CONF, "nova")
    until("the conductor", Path("start-compute").exists, 5 * PATIENCE)
    server = service.WSGIService("osapi_compute")
    server.start()
    gc.freeze()
    server.wait()


def compute() -> None:
    from nova import objects
    objects.register_all()
    from nova.cmd.compute import main

    if importlib.util.find_spec("nova.virt.node"):  # the computes share a folder
        setattr(importlib.import_module("nova.virt.node"), "COMPUTE_ID_FILE", f"{host}.id")
    sys.modules[nova.__name__ + ".virt.lab"] = importlib.import_module(os.environ["HYPERVISOR"])  # where compute_driver is looked for
    until("the conductor", Path("start-compute").exists, 5 * PATIENCE)
    gc.freeze()
    main()


gc.set_threshold(50000)
host = os.environ["OS_DEFAULT__HOST"] = sys.argv[1]
sys.argv[1:] = ["--config-file", "nova.conf"]
{"control": control, "api": api}.get(host, compute)()
