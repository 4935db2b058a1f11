"""serve_neutron.py --config-file FILE: neutron-server. Its tables come from its models, because the migrations take a minute."""
from neutron.cmd.eventlet import server  # first, since it patches the standard library

import configparser
import sys
from pathlib import Path

import sqlalchemy
from neutron.db.migration.models import head

from lab import PATIENCE, until

settings = configparser.ConfigParser(interpolation=None)
settings.read(sys.argv[-1])
until("MariaDB and RabbitMQ", Path("start-control").exists, 5 * PATIENCE)
head.get_metadata().create_all(sqlalchemy.create_engine(settings["database"]["connection"]))
server.main()
