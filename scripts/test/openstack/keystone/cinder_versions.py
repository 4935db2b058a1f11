"""cinder_versions.py ADDRESS PORT serves the root of Cinder's API, which needs no database."""
import sys
from wsgiref import simple_server

from cinder import objects


def serve(address: str, port: int) -> None:
    objects.register_all()  # the other modules need it when they load
    from cinder.api import versions
    from cinder.common import config

    config.CONF([], project="cinder", default_config_files=[], default_config_dirs=[])
    simple_server.make_server(address, port, versions.Versions.factory({})).serve_forever()


if __name__ == "__main__":
    serve(sys.argv[1], int(sys.argv[2]))
