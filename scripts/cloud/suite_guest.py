"""Real QEMU guests on two Ceph clusters: one boots in drills, and one follows a forced failover and a planned failback."""
import argparse

import fleet
import nodes
import story_drill
from console import Console
from lab import Lab, expect
from story_follow import Story, configure_steps
from suite_follow import PAUSE


def run(lab: Lab, _: argparse.Namespace) -> None:
    expect(lab.ceph, "the guest needs Ceph: start it with make guest")
    backend = nodes.Ceph(lab)
    configure_steps(lab)
    console = Console(fleet.start(lab, [backend], PAUSE, "write_in_guest.py"), backend)
    story = Story(console, fleet.Fleet(lab, backend, 1, mixed=False))
    story_drill.tell(console, story.fleet.tenant, fleet.HOSTS)
    console.repair(story.disaster(fence=True))
    story.fail_back()
