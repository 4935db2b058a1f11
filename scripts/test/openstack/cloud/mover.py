"""The operator of a cloud that changes between Cinder and Lockstep. It types the commands of docs/from-cinder.md."""
import os
import shutil
from typing import Any

import pymysql
import yaml
from typist import Typist

import nodes
from lab import HERE, expect, python, say, until
from user import User, answers

CINDER = "cinder-api", "cinder-scheduler", "cinder-volume"
BACKUP = "cinder-backup"  # the manual names it only in its text
CLUSTER = "lab@ceph"
REFUSED = 3  # exit code of a command that has changed nothing
DOWN_TIME = 12  # seconds without a heartbeat after which a service of Cinder counts as down


class Mover:
    def __init__(self, admin: User, ceph: nodes.Ceph) -> None:
        self.lab, self.admin, self.ceph = admin.lab, admin, ceph
        self.to_cinder = self.lab.dir / "to-cinder"  # see etc/nginx.conf
        self.env = {"PATH": f"{self.lab.programs}:{os.environ['PATH']}", "LOCKSTEP_TOKEN": admin.token,
                    "LOCKSTEP_ADDR": ",".join(map(self.lab.url, nodes.NAMES))}
        self.native = False  # whether the next nodes run lockstep-driver-rbd instead of Cinder's driver
        fsid_a, fsid_b = (cluster.get_fsid() for cluster in ceph.clusters.values())
        self.lab.render("cinder.conf", ceph=self.lab.ceph, pool=nodes.POOL, fsid_a=fsid_a, fsid_b=fsid_b, down_time=DOWN_TIME)
        self.lab.render("filters.json")
        self.lab.render("cinder-policy.yaml")
        self.lab.output("ceph", "ceph", "-c", f"{self.lab.ceph}/b/ceph.conf", "osd", "pool", "create", "backups", "4")

    def type(self, heading: str) -> None:
        say(f'typing "{heading}"')
        replace = {"/etc/cinder/": "", "/etc/lockstep/": "",
                   "--move-in": f"--move-in --secrets {self.lab.dir}/secrets --driver {HERE.parents[3]}/driverhost/cinder/driver.py"}
        printed = Typist(self.lab.dir, {**os.environ, **self.env}, replace, self.instead).type(heading)
        with open(self.lab.logs / "typed.log", "a") as log:
            log.write(printed)

    def instead(self, line: str) -> None:
        """Does in the lab what a command would do to the services of a machine."""
        match line.split():
            case ["systemctl", "start", "lockstep"]:
                self.start_nodes()
            case ["systemctl", "start", *units]:
                self.start_cinder(*units)
            case ["systemctl", "mask", "--now", "lockstep"]:
                for node in nodes.NAMES:
                    self.lab.kill(node)
                    shutil.rmtree(self.lab.dir / node)
                shutil.rmtree(self.lab.dir / "secrets")  # the next deployment is a new one
            case ["systemctl", "mask", "--now", *units]:
                units += [BACKUP] * ("cinder-volume" in units)
                for unit in units:
                    self.lab.kill(unit)
                until("Cinder's services to count as down", lambda: not self.up() & set(units))
            case ["mariadb", *rest]:
                self.lab.output("sql", "sh", "-c", "mariadb --no-defaults --socket mariadb.sock " + " ".join(rest))
            case _:
                expect(line.startswith("systemctl unmask "), f"the lab cannot do this: {line}")

    def up(self) -> set[str]:
        with pymysql.connect(unix_socket=str(self.lab.dir / "mariadb.sock"), database="cinder") as database, database.cursor() as rows:
            rows.execute("SELECT `binary` FROM services WHERE updated_at >= UTC_TIMESTAMP() - INTERVAL %s SECOND", [DOWN_TIME])
            return {binary for binary, in rows}

    def start_cinder(self, *units: str) -> None:
        """Also points the load balancer at it."""
        for unit in *units, BACKUP:
            self.lab.start(unit, *python("serve_cinder.py", unit))
        self.to_cinder.touch()
        self.lab.wait("Cinder's API", lambda: answers(self.lab.url("cinder")))
        self.lab.wait("Cinder's services", lambda: len(self.up()) == 3)
        self.lab.wait("Cinder's pool", lambda: self.admin.get("cinder", "/scheduler-stats/get_pools")["pools"])
        say("Cinder serves")

    def start_nodes(self) -> None:
        """Gives each node the sections that "config import" has written."""
        written = self.lab.dir / "lockstep.yaml"
        converted = yaml.safe_load(written.read_text())
        written.unlink()
        nodes.configure(self.lab, [self.ceph])
        converted["volume_backups"]["stores"][0]["ceph"]["program"] = str(self.lab.programs / "lockstep-driver-rbd")
        if self.native:
            del converted["backends"]
        for node in nodes.NAMES:
            path = self.lab.dir / f"{node}.yaml"
            path.write_text(yaml.safe_dump(yaml.safe_load(path.read_text()) | converted))
            self.lab.start(node, self.lab.programs / "lockstep", "agent", "--config", path)
        self.lab.wait("the members", lambda: len(self.cluster().get("members", [])) == len(nodes.NAMES))

    def cluster(self) -> Any:
        return self.admin.ask(nodes.NAMES[0], "GET", f"/v1/clusters/{CLUSTER}").json()

    def lockstep(self, *args: str) -> None:
        """Asks again if the refusal says so: a busy Ceph can miss the 2 s in which a site must answer a preflight."""
        def accepted() -> bool:
            say("lockstep " + " ".join(args))
            code = self.lab.spawn("typed", "lockstep", *args, "--timeout", "5m", env=self.env).wait()
            printed = self.lab.log("typed")
            expect(code == 0 or code == REFUSED and "ask again" in printed.splitlines()[-1], f"the exit code is {code}:\n{printed[-2000:]}")
            return code == 0

        until("the sites to answer", accepted)
