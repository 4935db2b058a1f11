"""Measures the time from the loss of a site and a compute host until the last server writes again.

Lockstep and the baseline get equal new servers, one after the other. The baseline starts after a plain failover, as
COMMAND DIR --lost HOST. DIR/lab.json has the password of admin, and the addresses keystone, nova and lockstep.
"""
import argparse
import json
import shlex
import time
from collections.abc import Callable
from functools import partial

import fleet
import nodes
from console import Console
from lab import PATIENCE, Lab, expect, say
from nodes import TARGET
from user import endpoint

PAUSE = 3600  # each boot writes one block, so that the guests leave the processors to Nova


def by_lockstep(console: Console, host: str) -> None:
    console.type("failover", console.name, TARGET, "--instances", "--enable", "--lost-host", host, "--allow-working-site", "--yes", "--wait")


def by_baseline(command: str, console: Console, host: str) -> None:
    lab = console.lab
    addresses = {name: endpoint(lab, name) for name in ("keystone", "nova", "lockstep")}
    (lab.dir / "lab.json").write_text(json.dumps({"password": lab.password, **addresses}))
    console.type("failover", console.name, TARGET, "--enable", "--allow-working-site", "--yes", "--wait")
    code = lab.spawn("baseline", *shlex.split(command), lab.dir, "--lost", host).wait(10 * PATIENCE)
    expect(code == 0, f"the baseline has failed:\n{lab.log('baseline')[-2000:]}")


def measure(console: Console, count: int, recover: Callable[[Console, str], None]) -> float:
    """Returns the seconds, and leaves Nova with all hosts and no servers."""
    servers = fleet.Fleet(console.lab, console.backend, count, mixed=False)
    servers.await_replicas()
    console.ready(TARGET)
    host, _ = servers.choose_victim()
    console.lose(host)
    lost = time.monotonic()
    recover(console, host)
    took = servers.work_at(TARGET, servers.servers, lost) - lost
    say(f"{console.backend.name}: the last of {count} servers has written after {took:.1f} s")
    console.lab.revive(host)
    console.admit(host)
    servers.delete()
    return took


def run(lab: Lab, options: argparse.Namespace) -> None:
    backends: list[nodes.Backend] = [nodes.Files(lab, "lockstep"), nodes.Files(lab, "baseline")]
    admin, count = fleet.start(lab, backends, PAUSE), options.servers or 100
    ours = measure(Console(admin, backends[0]), count, by_lockstep)  # first, so the warm caches go to the baseline
    if not options.baseline:
        say("without -baseline: nothing is compared")
        return
    theirs = measure(Console(admin, backends[1]), count, partial(by_baseline, options.baseline))
    say(f"Lockstep {ours:.1f} s, baseline {theirs:.1f} s, ratio {ours / theirs:.2f}")
    expect(ours <= theirs, "Lockstep is slower than the baseline")
