"""A site dies with the leader, and nobody types a command."""
import argparse
import time
from datetime import datetime

from console import DETECTION_TIMEOUT
from fleet import Fleet, Server
from lab import PATIENCE, Lab, expect, say, until
from nodes import NAMES, TARGET
from sites import HOME, HOSTS, ZONES, Sites
from story_follow import Story, configure_steps

MOST_ADDED = 10


def moment(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def arm(sites: Sites) -> None:
    """The first command is the drill, because a policy needs one."""
    for console in sites.consoles:
        console.type("drill", console.name, TARGET, "--yes", "--wait")
        console.type("rpo", "set", console.name, "--rpo", "10m")
    console = sites.consoles[0]
    console.type("auto", "set", "home", "--clusters", ",".join(c.name for c in sites.consoles), "--to", TARGET, "--mode", "on", "--instances", "--enable")
    if console.get("/v1/status")["leader"] != NAMES[0]:
        sites.admin.must("lockstep", "POST", f"/v1/peers/{NAMES[0]}/lead")
    began = time.monotonic()
    console.await_policy("ready")
    while time.monotonic() < began + DETECTION_TIMEOUT + MOST_ADDED:  # storage without a pulse would seem to receive nothing
        found = console.await_policy("ready")
        expect([c["name"] for c in found["checks"] if not c["passed"]] == ["silent", "received"], f"on a good day, the policy has {found}")
        time.sleep(2)


def run(lab: Lab, _: argparse.Namespace) -> None:
    configure_steps(lab)
    lab.values.update({f"{node}_site": site for node, site in zip(NAMES, (HOME, TARGET, "third"))})
    (lab.dir / "powered-off").write_text("".join(host + "\n" for host in HOSTS[HOME]))
    sites = Sites(lab, 1, cross_az_attach=False)
    (a, b), (one, two), console = sites.backends, HOSTS[HOME], sites.consoles[0]
    story = Story(console, Fleet(lab, a))
    story.fleet.add([Server("first", one, [a]), Server("pinned", two, [b], zone=ZONES[HOME]), Server("both", two, [a, b])])
    story.fleet.await_replicas()
    sites.ready(TARGET)
    arm(sites)
    lab.kill(NAMES[0])
    sites.lose()
    lost, began = time.time(), time.monotonic()
    console.await_policy("acting", "disarmed")
    until("the runs", lambda: all(c.cluster().get("run", {}).get("state") in ("done", "stopped", "failed") for c in sites.consoles), 3 * PATIENCE)
    runs = [console.get("/v1/runs/" + c.cluster()["run"]["id"]) for c in sites.consoles]
    story.have_followed(TARGET, runs, began)
    story.has_run(runs[0], "fence", "after")
    story.has_run(runs[1], "after")
    sites.stayed_apart()
    fence = runs[0]["steps"][0]["attempts"][-1]
    starts = [moment(console.get("/v1/failovers/" + r["id"])["requested_at"]) for r in runs]
    added = starts[1] - lost - DETECTION_TIMEOUT - (moment(fence["ended_at"]) - moment(fence["claimed_at"]))
    say(f"the last failover began {added:.1f} s after the patience and the fence")
    expect(moment(fence["ended_at"]) <= starts[0] <= starts[1] and added <= MOST_ADDED, "the failovers are late, or out of order")
    console.await_policy("disarmed")
