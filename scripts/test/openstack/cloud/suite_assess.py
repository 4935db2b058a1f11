"""lockstep assess finds planted faults in a cloud that runs Cinder, with read-only accounts for its database and Ceph."""
import argparse
import glob
import html
import json
import re
import shlex
import subprocess
from typing import Any

import pymysql

import mover
import nodes
import services
from lab import PATIENCE, Lab, expect, say, until
from nodes import POOL, TARGET
from tenant import Tenant, disk
from user import User

MARKUP = "<img src=x onerror=\"document.title='hacked'\"><b>cache</b>"
HOSTS = {"default": "compute1", TARGET: "compute2"}
UNPROTECTED = 10  # exit code


def create_database_account(lab: Lab) -> None:
    """Turns MariaDB's access control on, which the other suites do without."""
    schema = min(glob.glob("/usr/share/m*/m*_system_tables.sql"))  # of mysql or of mariadb, by the release
    everything = json.dumps({"access": 2**64 - 1, "plugin": "mysql_native_password", "authentication_string": ""})
    script = lab.dir / "accounts.sql"
    script.write_text(f"""CREATE DATABASE IF NOT EXISTS mysql;
        USE mysql;
        SOURCE {schema};
        INSERT INTO global_priv VALUES ('localhost', 'lab', '{everything}'), ('localhost', '', '{everything}');
        FLUSH PRIVILEGES;
        CREATE USER assess@localhost IDENTIFIED BY '{lab.password}';
        GRANT SELECT ON cinder.* TO assess@localhost;
        """)
    lab.output("sql", "sh", "-c", f"mariadb --no-defaults --socket mariadb.sock < {script}")
    address = str(lab.dir / "mariadb.sock")
    with pymysql.connect(unix_socket=address, user="assess", password=lab.password, database="cinder") as database:
        try:
            database.query("UPDATE volumes SET size = size")
            expect(False, "the database account can write")
        except pymysql.OperationalError as error:
            expect("denied" in str(error), str(error))
    (lab.dir / "read-only.conf").write_text(
        f"[database]\nconnection = mysql+pymysql://assess:{lab.password}@localhost/cinder?unix_socket={address}\n")


def create_ceph_accounts(lab: Lab, ceph: nodes.Ceph) -> None:
    for site, path in ceph.sites.items():
        conf = f"{path}/ceph.conf"
        lab.output("ceph", "ceph", "-c", conf, "auth", "get-or-create", "client.assess",
                   "mon", "allow r", "osd", f"profile rbd-read-only pool={POOL}", "-o", f"{site}.keyring")
        write = lab.spawn("ceph", "rados", "-c", conf, "--id", "assess", "--keyring", f"{site}.keyring", "-p", POOL, "create", "forbidden")
        expect(write.wait(PATIENCE) != 0, f"the Ceph account can write at {site}")


def create_sites(admin: User) -> None:
    """Gives each site one compute host. The one at the target has capacity for one server."""
    for site, host in HOSTS.items():
        aggregate = admin.must("nova", "POST", "/os-aggregates", {"aggregate": {"name": f"hosts-{site}"}})["aggregate"]
        admin.must("nova", "POST", f"/os-aggregates/{aggregate['id']}/action", {"add_host": {"host": host}})
    provider, = admin.get("placement", f"/resource_providers?name={HOSTS[TARGET]}")["resource_providers"]
    path = f"/resource_providers/{provider['uuid']}/inventories/VCPU"
    inventory = admin.get("placement", path)
    admin.must("placement", "PUT", path, {**inventory, "allocation_ratio": 1.5 / inventory["total"]})


def create_workload(tenant: Tenant) -> dict[str, str]:
    """Returns the ids of the replicated volumes by name."""
    volumes = {name: tenant.volume(name=name, volume_type=tenant.replicated) for name in ("db-root", "web-root", "orders")}
    tenant.volume(name=MARKUP)
    for name in "db", "web":
        tenant.change(volumes[f"{name}-root"], "os-set_bootable", bootable=True)
        tenant.server(disk(volumes[f"{name}-root"], 0), name=f"{name} <i>server</i>", host=HOSTS["default"])
    snapshot = tenant.user.must("cinder", "POST", "/snapshots", {"snapshot": {"volume_id": volumes["orders"]}})["snapshot"]
    tenant.snapshot_is_ready(snapshot["id"])
    return volumes


def command_line(lab: Lab, *more: str) -> str:
    words = [str(lab.programs / "lockstep"), "assess", "cinder.conf", "read-only.conf", "--ceph-user", "assess"]
    for site in HOSTS:
        words += ["--ceph-keyring", f"{site}={site}.keyring", "--compute-hosts", f"{site}=hosts-{site}"]
    return f"cd {lab.dir} && . ./openrc && {shlex.join([*words, *more])}"


def assess(lab: Lab, *more: str) -> Any:
    command = command_line(lab, "-o", "json", "--html", str(lab.logs / "report.html"), *more)
    done = subprocess.run(["sh", "-c", command], capture_output=True, text=True, timeout=3 * PATIENCE)
    expect(done.returncode == UNPROTECTED, f"the exit code is {done.returncode}: {done.stderr}")
    expect(lab.password not in done.stdout + done.stderr + (lab.logs / "report.html").read_text(), "the report has a password")
    (lab.logs / "report.json").write_text(done.stdout)
    return json.loads(done.stdout)


def causes(report: Any) -> dict[str, str]:
    """Returns the codes of each volume and server by name."""
    found = {volume["name"]: volume.get("cause", {}).get("code", "") for volume in report["volumes"]}
    return found | {server["name"].split()[0]: ",".join(cause["code"] for cause in server.get("causes", [])) for server in report["servers"]}


def finds_the_unreplicated_volume_and_the_missing_capacity(lab: Lab) -> None:
    def settled() -> Any:
        report = assess(lab)
        return report["volume_counts"]["protected"] == 3 and report
    report: Any = until("three protected volumes", settled, 3 * PATIENCE)
    wanted = {"db-root": "", "web-root": "", "orders": "", MARKUP: "unreplicated", "db": "", "web": "no_room"}
    expect(causes(report) == wanted, f"the causes are {causes(report)}")
    expect(0 < report["data_loss"]["lag_seconds"] < PATIENCE, f"the loss is {report['data_loss']}")
    expect(report["migration"]["verdict"] == "ready", f"the migration is {report['migration']}")
    say("it finds the unreplicated volume, and the server without capacity")


def knows_nothing_without_a_key(lab: Lab) -> None:
    report = assess(lab, "--ceph-keyring", f"{TARGET}=default.keyring")
    expect(report["volume_counts"] == {"protected": 0, "unprotected": 1, "unknown": 3}, f"the causes are {causes(report)}")
    expect(report["data_loss"]["lag_seconds"] is None and report["migration"]["verdict"] == "unknown", f"the report is {report}")
    say("with a wrong key, the replicas are unknown")


def names_a_missing_pool(lab: Lab) -> None:
    (lab.dir / "wrong-pool.conf").write_text("[ceph]\nrbd_pool = mistyped\n")
    report = assess(lab, "wrong-pool.conf")
    expect(any("check rbd_pool" in cause.get("detail", "") for cause in report["causes"]), f"the causes are {report['causes']}")
    say("it names a pool that does not exist")


def finds_the_stalled_mirror(lab: Lab, ceph: nodes.Ceph, volume: str) -> None:
    """A long replay delay stalls one image, while rbd-mirror keeps reporting that it is up and replaying."""
    with ceph.clusters["default"].open_ioctx(POOL) as pool, ceph.rbd.Image(pool, f"volume-{volume}") as image:
        image.metadata_set("conf_rbd_mirroring_replay_delay", "86400")

    def stalled() -> Any:
        ceph.write(volume, b"an order", 0, "default")
        report = assess(lab)
        return causes(report)["orders"] == "replica_error" and report
    report: Any = until("the stalled mirror", stalled, 3 * PATIENCE)
    expect(any("stalled" in cause.get("detail", "") for cause in report["causes"]), f"the causes are {report['causes']}")
    expect(report["volume_counts"]["protected"] == 2, f"the causes are {causes(report)}")
    expect(report["migration"]["verdict"] == "blocked", f"the migration is {report['migration']}")
    say("it finds the stalled mirror")


def shows_names_as_text(lab: Lab) -> None:
    browser = ["chromium", "--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking",
               "--host-resolver-rules=MAP * ~NOTFOUND", "--window-size=1200,2400", (lab.logs / "report.html").as_uri()]
    page = lab.output("chromium", *browser, "--dump-dom", f"--screenshot={lab.logs}/report.png").decode()
    expect(html.escape(MARKUP, quote=False) in page and "web &lt;i&gt;server" in page, "the page lacks a name")
    expect(not re.search(r"<(img|i|script|link)\b", page), "a name has become markup, or the page loads a file")
    say(f"the browser shows names as text: see {lab.logs}/report.png")


def run(lab: Lab, _: argparse.Namespace) -> None:
    expect(lab.ceph, "this suite needs Ceph: run bin/ceph-lab scripts/test/openstack/cloud/run assess")
    admin = services.start(lab, [], computes=len(HOSTS))
    ceph = nodes.Ceph(lab)
    mover.Mover(admin, ceph).start_cinder(*mover.CINDER)
    create_sites(admin)
    volumes = create_workload(Tenant(lab, ceph))
    create_ceph_accounts(lab, ceph)
    create_database_account(lab)
    say(f"the command is: {command_line(lab)}")

    finds_the_unreplicated_volume_and_the_missing_capacity(lab)
    knows_nothing_without_a_key(lab)
    names_a_missing_pool(lab)
    finds_the_stalled_mirror(lab, ceph, volumes["orders"])
    shows_names_as_text(lab)
