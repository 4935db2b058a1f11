"""Migrates a Cinder on MariaDB with the leftovers of ten years, and compares how both services treat them.

Each trial has two equal volumes. Lockstep gets one, and Cinder gets the other after the export.
"""
import dataclasses
import getpass
import json
import random
import subprocess
import uuid
from typing import Any

import pymysql
from cloud import READ, Cloud, say
from deployment import CLUSTER, Refused, wait
from fill import types
from users import A, User

Row = dict[str, Any]

LATIN1 = "Größe"
IN_USE = {"status": "in-use", "attach_status": "attached"}
TRIALS = "delete", "force delete", "attach", "detach", "failover"


@dataclasses.dataclass
class Shape:
    columns: Row
    attachments: tuple[str, ...] = ()  # their statuses
    volume_type: str = "plain"
    has_data: bool = True


SHAPES = {
    "replicated despite its type": Shape({"replication_status": "enabled", "replication_driver_data": '{"pair": 7}'}),
    "older than its type's spec": Shape({"replication_status": "disabled"}, volume_type="gold"),
    **{f"stuck {status}": Shape({"status": status}) for status in ("deleting", "attaching", "extending", "backing-up")},
    "stuck detaching": Shape({**IN_USE, "status": "detaching"}, ("attached",)),
    "stuck migrating": Shape({"migration_status": "migrating"}),
    "never created": Shape({"status": "creating", "launched_at": None}, has_data=False),
    "half deleted": Shape({"status": "deleting"}, has_data=False),
    **{f"idle, {status}": Shape({}, (status,)) for status in ("error_attaching", "error_detaching", "detached")},
    **{f"used, {status}": Shape(IN_USE, ("attached", status)) for status in ("error_attaching", "error_detaching", "detached")},
    "failed detach": Shape(IN_USE, ("error_detaching",)),
    "used without a row": Shape(IN_USE),
    "error without a row": Shape({**IN_USE, "status": "error"}),
}

# Why Lockstep's answer differs, by shape and trial. docs/reference/import-plan.md lists the same.
KNOWN = {
    ("never created", "failover"): "a failover ignores a volume without data",
    ("half deleted", "delete"): "the cutover has found the data missing, and has set the status error",
}


class Database:
    """MariaDB without accounts: only the owner of the cloud's folder reaches its socket."""

    def __init__(self, cloud: Cloud) -> None:
        self.socket = cloud.dir / "mariadb.sock"
        (cloud.dir / "mariadb/cinder").mkdir(parents=True)
        log = cloud.dir / "mariadb.log"
        with log.open("w") as output:
            server = cloud.enter_context(subprocess.Popen([
                "/usr/sbin/mariadbd", "--no-defaults", f"--user={getpass.getuser()}", f"--datadir={cloud.dir}/mariadb", f"--socket={self.socket}",
                "--skip-networking", "--skip-grant-tables", "--character-set-server=utf8", "--debug-no-sync", "--innodb-flush-method=nosync",
                "--innodb-log-file-size=16M"], stdout=output, stderr=output))
        cloud.callback(server.kill)
        wait("MariaDB is ready", lambda: "ready for connections" in log.read_text())
        self.url = f"mysql+pymysql://root@localhost/cinder?unix_socket={self.socket}&charset=utf8"
        self._connection = pymysql.connect(unix_socket=str(self.socket), database="cinder", autocommit=True, cursorclass=pymysql.cursors.DictCursor)

    def execute(self, statement: str, *values: Any) -> list[Row]:
        with self._connection.cursor() as cursor:
            cursor.execute(statement, values)
            return list(cursor.fetchall())

    def insert(self, table: str, row: Row) -> None:
        self.execute(f"INSERT INTO {table} SET " + ", ".join(f"`{column}` = %s" for column in row), *row.values())

    def rows_of(self, volumes: list[str]) -> list[Row]:
        """Return the rows of some volumes, without the time that a failover changes and the connections that an export adds."""
        tables = {"volumes": "id", "volume_attachment": "volume_id", "volume_metadata": "volume_id"}
        return [{**row, "updated_at": None, "connection_info": None} for table, column in tables.items()
                for row in self.execute(f"SELECT * FROM {table} WHERE {column} IN %s ORDER BY id", volumes)]


@dataclasses.dataclass
class Subject:
    """The volume of one trial."""
    volume: str
    attachment: str | None  # the one that Nova knows


Subjects = dict[tuple[str, str], Subject]  # by shape and trial


def run(cloud: Cloud, seed: int) -> None:
    database = Database(cloud)
    config = cloud.cinder.config
    config.write_text(config.read_text().replace(f"sqlite:///{cloud.dir}/cinder.db", database.url))
    cloud.start_cinder()
    types(User(cloud.cinder.url))
    for volume_type in "plain", "gold":
        User(cloud.cinder.url, A).volume(volume_type, volume_type)
    cloud.cinder.kill()

    # The foreign key must keep the character set of its parent.
    database.execute("ALTER TABLE volume_metadata CHARSET latin1, MODIFY `key` VARCHAR(255) CHARSET latin1, MODIFY value VARCHAR(255) CHARSET latin1")
    rng = random.Random(seed)
    for_lockstep, for_cinder = ({(name, trial): plant(cloud, database, shape, rng) for name, shape in SHAPES.items() for trial in TRIALS} for _ in range(2))
    untouched = [subject.volume for (name, _), subject in for_cinder.items() if name != "half deleted"]
    planted = database.rows_of(untouched)

    migrate(cloud, database)
    alice = User(cloud.node.url, A)
    assert alice.must("GET", f"/volumes/{untouched[0]}/metadata") == {"note": LATIN1}, "the import has garbled latin1"
    edited = f"/volumes/{alice.find('volume', 'plain')}/metadata"
    alice.must("PUT", edited, {"metadata": {"note": LATIN1}})
    ours = try_requests(cloud.node.url, for_lockstep)
    cloud.node.fail_over("site-b")
    ours |= statuses_after_failover(cloud.node.url, for_lockstep)
    cloud.node.fail_over("default")
    cloud.deployment.await_serving()

    cloud.operator.type("Export")
    cloud.nodes.close()
    subprocess.run(["mariadb", "--no-defaults", f"--socket={database.socket}", "cinder"], input=(cloud.dir / "back.sql").read_bytes(), check=True)
    changed = [(was, now) for was, now in zip(planted, database.rows_of(untouched), strict=True) if was != now]
    assert not changed, f"the export has changed {len(changed)} rows, such as {changed[0]}"
    database.execute("UPDATE volumes SET status = 'deleting' WHERE id IN %s", [for_cinder["half deleted", trial].volume for trial in TRIALS])
    say("the export has returned the rows")

    cloud.start_cinder()
    assert User(cloud.cinder.url, A).must("GET", edited) == {"note": LATIN1}, "the export has garbled latin1"
    theirs = try_requests(cloud.cinder.url, for_cinder)
    cloud.cinder.fail_over("site-b")
    User(cloud.cinder.url).until(f"/clusters/{CLUSTER}", replication_status="failed-over")
    theirs |= statuses_after_failover(cloud.cinder.url, for_cinder)
    differences = {key: f"Cinder: {theirs[key]}, Lockstep: {ours[key]}" for key in theirs if theirs[key] != ours[key]}
    assert differences.keys() == KNOWN.keys(), f"these are not the known differences: {differences}"
    say(f"{len(theirs) - len(KNOWN)} of {len(theirs)} trials end alike, and the others have a known reason")


def plant(cloud: Cloud, database: Database, shape: Shape, rng: random.Random) -> Subject:
    """Add a volume with its rows, as a copy of one that Cinder has made."""
    def new_id() -> str:
        return str(uuid.UUID(int=rng.getrandbits(128), version=4))

    then = f"{rng.randrange(2014, 2024)}-03-04 05:06:07"
    common = {"created_at": then, "updated_at": then, "deleted": 0}
    volume = new_id()
    template, = database.execute("SELECT * FROM volumes WHERE display_name = %s", shape.volume_type)
    database.insert("volumes", {**template, **common, "id": volume, "display_name": "aged", "provider_location": f"lun disk-{volume}",
                                "provider_auth": "CHAP user chap-old", **shape.columns})
    database.insert("volume_metadata", {**common, "volume_id": volume, "key": "note", "value": LATIN1})
    if shape.has_data:
        with (cloud.storage / "default" / template["host"].split("#")[1] / f"disk-{volume}").open("w") as data:
            data.truncate(1 << 30)

    attachments = {new_id(): status for status in shape.attachments}
    for id, status in attachments.items():
        database.insert("volume_attachment", {**common, "id": id, "volume_id": volume, "attach_status": status, "instance_uuid": new_id(),
                                              "attach_mode": "rw", "attached_host": "compute1", "connector": json.dumps({"host": "compute1"})})
    in_use = shape.columns.get("attach_status") == "attached"
    return Subject(volume, next(iter(attachments), None) if in_use else None)


def migrate(cloud: Cloud, database: Database) -> None:
    for heading in "Plan", "Start the nodes":
        cloud.operator.type(heading)
    wait("the rehearsal passes", lambda: "Cinder can continue" in cloud.operator.type("Import early"))  # a busy node's preview times out
    database.execute("UPDATE services SET created_at = UTC_TIMESTAMP() - INTERVAL 2 HOUR, updated_at = created_at")
    cloud.operator.line(READ)
    cloud.operator.line("lockstep import finish cinder.dump")
    cloud.deployment.await_serving()
    say("the rehearsal and the cutover have passed")


def try_requests(url: str, subjects: Subjects) -> dict[tuple[str, str], str]:
    """Return how each trial ends: with the volume's status, or with that of a refusal."""
    alice = User(url, A)
    results = {}
    for (name, trial), subject in subjects.items():
        path = f"/volumes/{subject.volume}"
        try:
            if trial == "delete":
                alice.delete(path)
            elif trial == "force delete":
                User(url).delete(path + "?force=true")
            elif trial == "attach":
                alice.attach(subject.volume)
            elif trial == "detach" and subject.attachment:
                alice.must("DELETE", f"/attachments/{subject.attachment}")
            else:
                continue
            results[name, trial] = alice.must("GET", path)["status"]
        except Refused as error:
            results[name, trial] = str(error.status)
    return results


def statuses_after_failover(url: str, subjects: Subjects) -> dict[tuple[str, str], str]:
    return {key: User(url, A).must("GET", f"/volumes/{subject.volume}")["status"] for key, subject in subjects.items() if key[1] == "failover"}
