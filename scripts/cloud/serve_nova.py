"""serve_nova.py HOST: Nova's API, conductor and scheduler if HOST is control, or else a compute.

Loading takes seconds, so all begin at once, and then wait for a file that tells them to start.
"""
import nova.monkey_patch  # first, since it patches the standard library

import gc
import os
import sys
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
    failed = manage.ApiDbCommands().sync() or cells.map_cell0() or cells.create_cell(name="one") or manage.DbCommands().sync()
    expect(not failed, "Nova cannot make its tables")
    until("Keystone, Placement and RabbitMQ", Path("start-control").exists, 5 * PATIENCE)
    for name in "conductor", "scheduler":
        service.Service.create(binary="nova-" + name, topic=name).start()
    Path("start-compute").touch()
    api = service.WSGIService("osapi_compute")
    api.start()
    gc.freeze()
    api.wait()


def compute() -> None:
    from nova import objects
    objects.register_all()
    from nova.cmd.compute import main
    import hypervisor

    sys.modules[nova.__name__ + ".virt.lab"] = hypervisor  # where compute_driver is looked for
    until("the conductor", Path("start-compute").exists, 5 * PATIENCE)
    gc.freeze()
    main()


gc.set_threshold(50000)
host = os.environ["OS_DEFAULT__HOST"] = sys.argv[1]
sys.argv[1:] = ["--config-file", "nova.conf"]
if host == "control":
    control()
else:
    compute()
