"""serve_neutron.py --config-file FILE: neutron-server. Its tables come from its models, because the migrations take a minute."""
from neutron.cmd.eventlet import server  # first, since it patches the standard library

import configparser
import sys
from pathlib import Path

import sqlalchemy
from neutron.db.migration.models import head
from neutron.plugins.ml2.plugin import Ml2Plugin
from oslo_concurrency import lockutils

from lab import PATIENCE, until

# At the end of a live migration, Nova may activate a port's binding twice at once. Neutron then answers one request with 500,
# and the instance ends in ERROR. If they take turns, the second gets a 409, which Nova expects.
Ml2Plugin.activate = lockutils.synchronized("activate-binding")(Ml2Plugin.activate)

settings = configparser.ConfigParser(interpolation=None)
settings.read(sys.argv[-1])
until("MariaDB and RabbitMQ", Path("start-control").exists, 5 * PATIENCE)
head.get_metadata().create_all(sqlalchemy.create_engine(settings["database"]["connection"]))
server.main()
