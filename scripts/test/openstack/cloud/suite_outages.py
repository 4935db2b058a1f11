"""A site dies while the control plane is failing too, and no operator types a command."""
import argparse
import re
import time
from datetime import datetime
from typing import Any

import outages
from busy_pool import BusyPool
from console import DETECTION_TIMEOUT
from fleet import Fleet, Server
from lab import PATIENCE, Lab, expect, say, until
from nodes import NAMES, TARGET, Ceph
from sites import HOME, HOSTS, ZONES, Sites
from story_follow import Story, configure_steps
from suite_decide import arm

LOSS_AFTER = 15  # seconds for which outages can precede the loss of the site
RESUMES_WITHIN = 60  # seconds after the last outage
RECOVERY_TIMEOUT = 15 * 60
ACCEPTED = r"20\d"
UNANSWERED = "499"  # Lockstep has stopped waiting, but Nova may still carry the action out


def action_times(lab: Lab, status: str) -> list[float]:
    """Returns when those of Lockstep's server actions have ended whose HTTP status matches a pattern."""
    found = re.findall(rf"^(\S+) POST /v2.1/servers/\S+/action {status} .* Go-http", lab.log("requests"), re.MULTILINE)
    return [datetime.fromisoformat(at).timestamp() for at in found]


def create_servers(sites: Sites) -> Story:
    """Creates servers that the dry run expects to recover."""
    first, second = sites.backends
    one, two = HOSTS[HOME]
    story = Story(sites.consoles[0], Fleet(sites.lab, first))
    worker = Server("disposable", one, [first], local_root=True)
    story.fleet.add([
        Server("pinned", two, [first], zone=ZONES[HOME]),
        Server("stopped", one, [second], running=False),
        Server("both", two, [first, second]),
        worker,
    ])
    sites.admin.must("nova", "POST", f"/servers/{worker.id}/metadata", {"metadata": {"lockstep:local_disk": "disposable"}})
    story.fleet.await_replicas()
    sites.ready(TARGET)
    for console in sites.consoles:
        _, forecast = console.type("instances", "list", console.name, TARGET)
        expect(all(server["outlook"] == "follows" for server in forecast["servers"]), f"the forecast is {forecast}")
    return story


def lose_site_during(sites: Sites, planned: list[outages.Outage]) -> None:
    """Returns when the last outage has ended."""
    lab = sites.lab
    began = time.monotonic()
    first_evacuation: float | None = None
    while not all(outage.ended for outage in planned):
        now = time.monotonic()
        expect(first_evacuation or now < began + RECOVERY_TIMEOUT, "no evacuation has begun")
        if NAMES[0] in lab.running and now >= began + LOSS_AFTER:
            lab.kill(NAMES[0])
            sites.lose()
        if first_evacuation is None and (action_times(lab, ACCEPTED) or action_times(lab, UNANSWERED)):
            say("Nova has received the first evacuation")
            first_evacuation = now
        for outage in planned:
            reference = first_evacuation if outage.in_evacuation else began
            if reference is not None:
                outage.advance(lab, reference)
        outages.restart_crashed(lab, planned)
        time.sleep(0.25)


def await_control_plane(sites: Sites, planned: list[outages.Outage]) -> None:
    """An outage lasts until its service works again: Placement answers, and each host at the target has reported."""
    since = time.time()

    def works() -> bool:
        outages.restart_crashed(sites.lab, planned)
        try:
            services = sites.admin.ask("nova", "GET", "/os-services?binary=nova-compute")
            placement = sites.admin.ask("placement", "GET", "/resource_providers")
        except OSError:
            return False
        if not services.ok or not placement.ok:
            return False
        # Nova omits the time while it cannot reach the database of a cell.
        heartbeats = [s.get("updated_at") for s in services.json()["services"] if s["host"] in HOSTS[TARGET]]
        return all(at and datetime.fromisoformat(at + "Z").timestamp() > since for at in heartbeats)

    until("the control plane", works, 3 * PATIENCE)
    say("the control plane works again")


def await_runs(sites: Sites) -> list[Any]:
    """Returns the runs once none is running, and prints what they wait for."""
    printed: set[str] = set()

    def at_rest() -> list[Any] | None:
        runs = [console.cluster().get("run") for console in sites.consoles]
        if not all(runs):
            return None
        for fault in {step["waits_for"] for run in runs for step in run["steps"] if "waits_for" in step} - printed:
            printed.add(fault)
            say(f"a run waits: {fault}")
        return None if any(run["state"] == "running" for run in runs) else runs

    runs: list[Any] = until("the runs", at_rest, RECOVERY_TIMEOUT)
    return [sites.consoles[0].get("/v1/runs/" + run["id"]) for run in runs]


def run(lab: Lab, options: argparse.Namespace) -> None:
    configure_steps(lab)
    lab.values.update({f"{node}_site": site for node, site in zip(NAMES, (HOME, TARGET, "third"))}, token_cache="")
    (lab.dir / "powered-off").write_text("".join(host + "\n" for host in HOSTS[HOME]))
    sites = Sites(lab, 0.25 if lab.ceph else 1, cross_az_attach=False)
    story = create_servers(sites)
    first = sites.backends[0]
    load = BusyPool(first, story.fleet.tenant) if isinstance(first, Ceph) else None
    arm(sites)

    say(f"the outages of seed {options.seed} begin")
    began = time.monotonic()
    planned = outages.plan(options.seed, HOSTS[TARGET], LOSS_AFTER + DETECTION_TIMEOUT)
    lose_site_during(sites, planned)
    ended = time.time()
    await_control_plane(sites, planned)
    healthy = time.time()
    runs = await_runs(sites)

    # If Lockstep has sent nothing more, Nova has finished the evacuations that it had.
    resumed = min([at for at in action_times(lab, ACCEPTED) if at >= int(ended)], default=healthy)
    story.have_followed(TARGET, runs, began)
    sites.stayed_apart()
    if load:
        load.expect_failed_over()
    say(f"the recovery resumed {max(resumed - healthy, 0):.0f} s after the last outage")
    expect(resumed - healthy <= RESUMES_WITHIN, f"that is more than {RESUMES_WITHIN} s")
