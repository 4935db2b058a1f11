"""After a site loss, one server fails on every host, and one host fails every server. The others come back, and the run names both."""
import argparse
import time
from typing import Any

from fleet import HOST, Fleet, Server
from lab import PATIENCE, Lab, expect, say, until
from nodes import TARGET
from sites import HOME, HOSTS, Sites

PAUSE = 1  # seconds between the blocks of a disk
SERVERS = 8  # so that the bad host gets three besides the broken one, which it needs to be avoided


def tell(lab: Lab, _: argparse.Namespace) -> None:
    sites = Sites(lab, PAUSE, cross_az_attach=True)
    console, backend = sites.consoles[0], sites.backends[0]
    fleet = Fleet(lab, backend)
    fleet.add([Server(f"server{number}", HOSTS[HOME][number % 2], [backend]) for number in range(SERVERS)])
    broken, *healthy = fleet.servers
    bad_host, good_host = HOSTS[TARGET]

    sites.set_room(SERVERS, SERVERS)
    fleet.await_replicas()
    console.ready(TARGET)
    for name in broken.id, bad_host:
        (lab.dir / "guests" / f"{name}.broken").touch()
    console.lose(*HOSTS[HOME])
    began = time.monotonic()
    console.type("failover", console.name, TARGET, "--instances", "--hosts-off", "--enable", "--yes")

    def run() -> Any:
        return console.get(f"/v1/runs/{console.cluster()['run']['id']}")

    def names(text: str) -> bool:
        return any(text in cause["problem"] for cause in run().get("causes", []))

    until("the healthy servers", lambda: run()["server_counts"].get("followed") == len(healthy), 3 * PATIENCE)
    fleet.work_at(TARGET, healthy, began)
    expect({fleet.shown()[server.id][HOST] for server in healthy} == {good_host}, f"a server is not on {good_host}")
    expect(names(f"compute host {bad_host} has failed"), f"the run does not name {bad_host}: {run()}")
    until("the run to name the broken server", lambda: names(f"the network of {broken.id} is broken"))
    say("ok   the healthy servers are back, and the run names the broken server and the bad host")

    # The run gives the server up after five minutes. On a slow machine those have passed.
    (lab.dir / "guests" / f"{broken.id}.broken").unlink()
    until("the run to rest", lambda: run()["state"] != "running", 3 * PATIENCE)
    if run()["state"] == "stopped":
        console.type("history", "runs", "retry", run()["id"], "--wait")
    fleet.work_at(TARGET, [broken], began)
    say("ok   the repaired server is back")
