"""The control plane of the real cloud, which is lost with the first site, and starts again from a copy of its databases."""
import os
import shutil
import signal
import sqlite3
from contextlib import closing, suppress
from functools import partial
from pathlib import Path

import services
from lab import HERE, Lab, say
from user import answers

APIS = "placement", "glance", "neutron", "nova-api"
SERVERS = *APIS, "nova", "keystone", "rabbitmq", "epmd", "mariadb"
OVN_DAEMONS = "northd", "nb", "sb"
DATABASES = "mariadb", "ovn"  # folders of the lab


def descendants(pid: int) -> list[int]:
    children = [int(child) for listed in Path(f"/proc/{pid}/task").glob("*/children") for child in listed.read_text().split()]
    return children + [each for child in children for each in descendants(child)]


class Controllers:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.replica = lab.dir / "replica"
        self.keystone_conf, = lab.dir.glob("*/long.conf")  # see scripts/test/openstack/keystone/run
        self.keystone_database = self.keystone_conf.with_name("keystone.db")

    def copy_databases(self) -> None:
        """The copy is what a replica would have that receives nothing from now on."""
        mariadb = self.lab.running["mariadb"]
        self.lab.output("flush", "mariadb", f"--socket={self.lab.dir}/mariadb.sock", "--execute", "FLUSH ENGINE LOGS")
        mariadb.send_signal(signal.SIGSTOP)
        for name in DATABASES:
            shutil.copytree(self.lab.dir / name, self.replica / name)
        mariadb.send_signal(signal.SIGCONT)

        with closing(sqlite3.connect(self.keystone_database)) as source, closing(sqlite3.connect(self.replica / "keystone.db")) as copy:
            source.backup(copy)

    def lose(self) -> None:
        """Kills every service, and deletes its data. Keystone's keys and the configuration stay, as an operator replicates them."""
        say("kill -9 of Keystone, Nova, Neutron, Glance, Placement, OVN's databases, MariaDB and RabbitMQ")
        processes = [int(Path(f"/run/{name}.pid").read_text()) for name in OVN_DAEMONS]
        processes += [pid for name in SERVERS for pid in descendants(self.lab.running[name].pid)]
        for name in SERVERS:
            self.lab.running[name].send_signal(signal.SIGSTOP)  # it would clean up after its children
        for pid in processes:
            with suppress(ProcessLookupError):  # it has ended with its parent
                os.kill(pid, signal.SIGKILL)
        for name in SERVERS:
            self.lab.kill(name)

        for name in *DATABASES, "rabbitmq":
            shutil.rmtree(self.lab.dir / name)
        for path in self.keystone_database.parent.glob("keystone.db*"):
            path.unlink()

    def start_from_copy(self) -> None:
        for name in DATABASES:
            shutil.copytree(self.replica / name, self.lab.dir / name)
        shutil.copy(self.replica / "keystone.db", self.keystone_database)

        self.lab.start("keystone", HERE.parent / "keystone/serve", self.lab.port("keystone"), OS_KEYSTONE_CONFIG_FILES=str(self.keystone_conf))
        services.start_ovn(self.lab)
        self.lab.revive("epmd")
        self.revive("mariadb", "ready for connections")
        self.revive("rabbitmq", "Server startup complete")
        self.lab.wait("Keystone", lambda: answers(self.lab.url("keystone")))

        for name in "nova", *APIS:
            self.lab.revive(name)
        for name in "placement", "glance", "neutron", "nova":
            self.lab.wait(name, partial(answers, self.lab.url(name)))
        say("the control plane has started from the copy")

    def revive(self, name: str, ready_line: str) -> None:
        before = self.lab.log(name).count(ready_line)
        self.lab.revive(name)
        self.lab.wait(name, lambda: self.lab.log(name).count(ready_line) > before)
