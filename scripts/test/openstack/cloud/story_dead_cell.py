"""A host is lost while the database of another cell hangs. Nova then answers each list only after a minute, and calls every host down."""
import argparse
import time

import pymysql

import fleet
import nodes
from console import Console
from lab import Lab, expect, say


def tell(lab: Lab, _: argparse.Namespace) -> None:
    backend = nodes.Files(lab, "files")
    console = Console(fleet.start(lab, [backend], pause=1), backend)
    servers = fleet.Fleet(lab, backend, 2)
    servers.await_replicas()
    console.ready(nodes.TARGET)
    host, _evacuated = servers.choose_victim()

    # Nova asks cell0 like any other cell. The lock lasts as long as the connection.
    with pymysql.connect(unix_socket=str(lab.dir / "mariadb.sock"), user="lab", database="nova_cell0") as database, database.cursor() as rows:
        rows.execute("SHOW TABLES")
        rows.execute("LOCK TABLES " + ", ".join(f"`{table}` WRITE" for table, in rows.fetchall()))
        began = time.monotonic()
        console.lose(host)
        console.type("failover", console.name, nodes.TARGET, "--instances", "--lost-host", host, "--yes", "--wait", "--timeout", "20m")
        took = time.monotonic() - began

    expect(took > 60, f"the recovery has taken only {took:.0f} s, so Nova has not waited for the cell")
    servers.go_on_at(nodes.TARGET)
    say(f"ok   both servers work at the target after {took:.0f} s, although a cell hangs")
