"""Starts a real Cinder and one node of Lockstep, each with a driver of files."""
import contextlib
import json
import os
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import cindernode
from deployment import BACKEND, CLUSTER, Deployment, free_ports, wait
from sides import Cinder, Lockstep

MEMORY = "/dev/shm"  # both servers sync their files after each change


@contextlib.contextmanager
def started() -> Iterator[tuple[Cinder, Lockstep]]:
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="twin", dir=MEMORY if os.path.isdir(MEMORY) else None)))
        storage, files, filters = directory / "storage", directory / "files", directory / "filters.json"
        files.mkdir()
        (vault := directory / "vault").mkdir()
        real = cindernode.Cinder(
            directory, stack.enter_context(free_ports(1))[0], {"volume_driver": "twindriver.TwinDriver", "volume_backend_name": BACKEND, "dir_root": storage},
            default_log_levels="cinder=ERROR,stevedore=ERROR", resource_query_filters_file=filters, backup_driver="twindriver.NoBytes",
            report_interval=0, periodic_interval=0, service_down_time=10**6)  # no write comes unasked
        real.program = Path(__file__).with_name("quietcinder.py")
        stack.callback(real.kill)
        backend = {"name": BACKEND, "cluster": CLUSTER, "driver": "file", "options": {"sites": {"default": str(files)}}}
        deployment = stack.enter_context(Deployment(directory, {"node1": backend}, auth={"mode": "noauth", "admins": ["admin"]},
                                                    volume_backups={"stores": [{"name": "vault", "directory": str(vault)}]}))
        deployment.await_serving()
        ours = Lockstep(deployment.nodes["node1"].url)
        filters.write_text(json.dumps(ours.open_filters()))  # an installed Cinder has this file
        real.start()
        try:
            wait("Cinder serves", lambda: real.call("GET", "/v3/scheduler-stats/get_pools")["pools"])
            yield Cinder(real.url, directory / "cinder.db", storage), ours
        except Exception:
            print(deployment.logs(10), "--- cinder", *real.log.read_text().splitlines()[-30:], sep="\n", file=sys.stderr)
            raise
