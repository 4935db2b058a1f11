"""serve_threaded.py SERVICE [PORT]: a service of a release whose APIs have no server of their own, such as OpenStack 2026.2."""
import configparser
import importlib
import os
import shutil
import socketserver
import subprocess
import sys
import time
from pathlib import Path
from typing import Any
from wsgiref import simple_server

from lab import HERE, PATIENCE, until


class Server(socketserver.ThreadingMixIn, simple_server.WSGIServer):
    daemon_threads = True
    request_queue_size = 128


def await_file(name: str) -> None:
    until(name, Path(name).exists, 5 * PATIENCE)


def serve(module: str, port: str) -> None:
    simple_server.make_server("127.0.0.1", int(port), importlib.import_module(module).application, Server).serve_forever()


def database(conf: str) -> Any:
    import sqlalchemy
    settings = configparser.ConfigParser(interpolation=None)
    settings.read(conf)
    return sqlalchemy.create_engine(settings["database"]["connection"])


def nova_command(name: str, *arguments: str) -> list[str]:
    program = f"import sys; from nova.cmd.{name} import main; sys.exit(main())"
    return [sys.executable, "-W", "ignore", "-c", program, "--config-file", "nova.conf", *arguments]


def nova_control() -> None:
    """Runs the conductor and the scheduler, until one of them ends."""
    if not Path("start-compute").exists():
        for command in "api_db sync", "cell_v2 map_cell0", "cell_v2 create_cell --name one", "db sync":
            subprocess.run(nova_command("manage", *command.split()), check=True)
    await_file("start-control")

    os.environ.update(OS_CONDUCTOR__WORKERS="1", OS_SCHEDULER__WORKERS="1")
    for name in "conductor", "scheduler":
        subprocess.Popen(["setpriv", "--pdeathsig=KILL", *nova_command(name)])
    Path("start-compute").touch()
    os.wait()


def nova_api(port: str) -> None:
    os.environ.update(OS_NOVA_CONFIG_DIR=os.getcwd(), OS_NOVA_CONFIG_FILES="paste.ini;nova.conf")
    await_file("start-compute")
    serve("nova.wsgi.osapi_compute", port)


def neutron(port: str) -> None:
    """The driver for OVN asks uWSGI for its start time and its number of workers. Without them, no port becomes ACTIVE."""
    os.environ.update(OS_NEUTRON_CONFIG_DIR=os.getcwd(), OS_NEUTRON_CONFIG_FILES="neutron.conf")
    from oslo_service import backend
    backend.init_backend(backend.BackendType.THREADING)
    from neutron.db.migration.models import head

    await_file("start-control")
    head.get_metadata().create_all(database("neutron.conf"))
    os.execvp("uwsgi-core", ["uwsgi", "--plugin", f"python3{sys.version_info.minor}", "--http-socket", f"127.0.0.1:{port}",
                             "--pythonpath", str(HERE), "--module", "neutron_application",
                             "--processes", "1", "--threads", "8", "--lazy-apps", "--need-app", "--buffer-size", "65535",
                             "--add-header", "Connection: close", "--set", f"start-time={int(time.time())}"])


def glance(port: str) -> None:
    os.environ["OS_GLANCE_CONFIG_DIR"] = os.getcwd()
    shutil.copy("glance.conf", "glance-api.conf")
    Path("glance-api-paste.ini").touch()
    from glance.db.sqlalchemy import models, models_metadef

    models.register_models(database("glance.conf"))
    models_metadef.register_models(database("glance.conf"))
    serve("glance.wsgi.api", port)


def main() -> None:
    service, *arguments = sys.argv[1:]
    del sys.argv[1:]  # the services would read them
    services: dict[str, Any] = {"nova-control": nova_control, "nova-api": nova_api, "neutron": neutron, "glance": glance}
    services[service](*arguments)


main()
