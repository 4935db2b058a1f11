"""Servers follow a forced failover and a planned failback, first in peace and then under kills. Without scripts/ceph, they use files."""
import argparse

import fleet
import nodes
from console import Console
from lab import Lab, say
from story_follow import Story, configure_steps
from strikes import Strikes

PAUSE = 1  # seconds between the blocks of a disk


def run(lab: Lab, options: argparse.Namespace) -> None:
    backend: nodes.Ceph | nodes.Files = nodes.Ceph(lab) if lab.ceph else nodes.Files(lab, "files")
    count = options.servers or (6 if options.short else 20)
    configure_steps(lab)
    console = Console(fleet.start(lab, [backend], PAUSE), backend)
    servers = fleet.Fleet(lab, backend, count, mixed=True)
    story = Story(console, servers)
    host = story.disaster(fence=True)
    story.nothing_is_left()
    console.repair(host)
    story.fail_back()
    if not options.short:
        say(f"the same with kills, from -seed {options.seed}")
        story = Story(console, servers, Strikes(console, options.seed))
        console.repair(story.disaster(fence=False))
        story.fail_back()
