"""Servers follow failovers and failbacks, in peace and under kills. Each part has a cloud of its own. Without scripts/testenv/ceph, all use files."""
import argparse
from collections.abc import Iterator
from contextlib import contextmanager

import fleet
import nodes
import story_dead_cell
import story_drill
import story_follow_keys
import story_pages
import story_retention
import story_sick_cloud
import story_stretched_zone
import story_tiers
from console import Console
from lab import Lab
from sites import HOME, HOSTS, Sites
from story_follow import Story, configure_steps
from story_sites import SiteStory
from strikes import Strikes

PAUSE = 1  # seconds between the blocks of a disk
STRUCK = 5  # switches that meet kills


@contextmanager
def kills(story: Story, options: argparse.Namespace, number: int) -> Iterator[None]:
    """Nova's API dies only in the switch that has the number of the seed, since a task that it leaves costs seven minutes."""
    if options.seed and not options.short:
        story.strikes = Strikes(story.console, options.seed * STRUCK + number, story.fleet.servers[-1].id, nova=(options.seed - number) % STRUCK == 0)
    yield
    story.strikes = None


def strict_zones(lab: Lab, options: argparse.Namespace) -> None:
    """Nova pins each server to the zone of its volumes."""
    configure_steps(lab)
    story = SiteStory(Sites(lab, PAUSE, cross_az_attach=False))
    if not options.short:
        story.protected(nodes.TARGET)
        story_drill.tell(story.console, story.fleet.tenant, HOSTS[nodes.TARGET], HOSTS[HOME][0])
        story.empty_site()
        story.fail_back()
    with kills(story, options, 1):
        story.lose_site(fence=True, cramped=False)
    story.sites.repair()
    story.fail_back()


def open_zones(lab: Lab, options: argparse.Namespace) -> None:
    """Only some servers are pinned, and the target is too small at first."""
    configure_steps(lab)
    story = SiteStory(Sites(lab, PAUSE, cross_az_attach=True))
    if not options.short:
        story.refused_without_room()
        with kills(story, options, 2):
            story.empty_site()
        with kills(story, options, 3):
            story.fail_back()
    story.lose_site(fence=False, cramped=True)
    story.sites.repair()
    story.fail_back()


def one_zone(lab: Lab, options: argparse.Namespace) -> None:
    """Every host reaches both sites, and only one is lost."""
    backend: nodes.Ceph | nodes.Files = nodes.Ceph(lab) if lab.ceph else nodes.Files(lab, "files")
    configure_steps(lab)
    console = Console(fleet.start(lab, [backend], PAUSE), backend)
    story = Story(console, fleet.Fleet(lab, backend, options.servers or 6, mixed=True))
    host = story.disaster(fence=True)
    story.nothing_is_left()
    console.repair(host)
    story.fail_back()
    if options.seed and not options.short:
        with kills(story, options, 4):
            console.repair(story.disaster(fence=False))
        with kills(story, options, 5):
            story.fail_back()
    if len(story.fleet.servers) >= 6:
        story_tiers.tell(story)


PARTS = {"strict-zones": strict_zones, "open-zones": open_zones, "one-zone": one_zone, "keys": story_follow_keys.tell,
         "stretched-zone": story_stretched_zone.tell, "retention": story_retention.tell, "dead-cell": story_dead_cell.tell,
         "sick-cloud": story_sick_cloud.tell, "pages": story_pages.tell}


def chosen(options: argparse.Namespace) -> list[str]:
    return ["open-zones", "sick-cloud"] if options.short and not options.run.pattern else list(filter(options.run.search, PARTS))
