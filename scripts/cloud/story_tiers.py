"""An application boots after its database, and a server that is to stay off does not run again. The guests' own writes show both."""
from fleet import Server
from lab import expect, say
from nodes import TARGET
from story_follow import Story

BOOT_TIME = 15  # seconds


def tell(story: Story) -> None:
    """Needs three running servers without a local disk at the primary site, and ends there."""
    fleet = story.fleet
    running = [server for server in fleet.servers if server.running and not server.local_root]
    database, application, batch = running[:3]
    mark(story, database, priority="10", boot_time=str(BOOT_TIME))
    mark(story, application, wait="300")
    mark(story, batch, stay_off="true")
    batch.running = False
    boots = len(fleet.boots(batch.volumes[0]))

    fleet.await_replicas()
    story.console.ready(TARGET)
    story.switch(TARGET, set(), "failover", story.console.name, TARGET, "--mode", "planned")
    expect(len(fleet.boots(batch.volumes[0])) == boots, f"{batch.name} has booted, although it is to stay off")
    has_waited(story, database, application)
    story.fail_back()
    has_waited(story, database, application)
    say("ok   the application has booted after its database, and the server that stays off has not booted")


def mark(story: Story, server: Server, **properties: str) -> None:
    metadata = {f"lockstep:{key}": value for key, value in properties.items()}
    story.fleet.tenant.admin.must("nova", "POST", f"/servers/{server.id}/metadata", {"metadata": metadata})


def has_waited(story: Story, database: Server, application: Server) -> None:
    """Half of the boot time is enough, because a guest's first write follows its start by a varying time."""
    wait = first_write(story, application) - first_write(story, database)
    expect(wait >= BOOT_TIME / 2, f"{application.name} has written {wait:.0f} s after {database.name}")


def first_write(story: Story, server: Server) -> float:
    return story.fleet.boots(server.volumes[0])[-1].flushes[0][1]
