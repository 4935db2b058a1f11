"""An application boots after its database, and a server stays off only after a forced failover. The guests' own writes show the order."""
import time

from fleet import Server
from lab import expect, say, until
from nodes import TARGET
from story_follow import Story

BOOT_TIME = 15  # seconds


def tell(story: Story) -> None:
    """Needs three running servers without a local disk at the primary site, and ends there."""
    fleet = story.fleet
    host, stranded = fleet.choose_victim()
    running = [server for server in fleet.servers if server.running and not server.local_root]
    batch = next((server for server in running if server.id in stranded), None)
    if batch is None:  # the fullest host has only stopped servers
        batch = next(server for server in fleet.servers if server.id in stranded)
        start(story, batch, "default")
    database, application = [server for server in running if server is not batch][:2]
    mark(story, database, priority="10", boot_time=str(BOOT_TIME))
    mark(story, application, wait="300")
    mark(story, batch, stay_off="true")

    # The evacuation leaves the server stopped, which the switch checks.
    fleet.await_replicas()
    story.console.ready(TARGET)
    (story.lab.dir / "powered-off").write_text(host + "\n")
    story.console.lose(host)
    batch.running = False
    run, = story.switch(TARGET, stranded, "failover", story.console.name, TARGET)
    record, = (server for server in run["servers"] if server["id"] == batch.id)
    expect(record["way"] == "evacuate" and record.get("stays_off"), f"{batch.name} was not evacuated to stay off: {record}")
    has_waited(story, database, application)
    say("ok   the application has booted after its database, and the evacuated server stays off")

    # Its owner starts it, and the planned failback keeps it running.
    start(story, batch, TARGET)
    story.console.repair(host)
    story.fail_back()
    has_waited(story, database, application)
    say("ok   the failback has kept the order, and the server that its owner has started still runs")


def start(story: Story, server: Server, site: str) -> None:
    began = time.monotonic()
    story.fleet.tenant.admin.must("nova", "POST", f"/servers/{server.id}/action", {"os-start": None})

    def is_active() -> bool:
        shown = story.fleet.shown()[server.id]
        return shown["status"] == "ACTIVE" and shown["OS-EXT-STS:task_state"] is None

    until(f"{server.name} runs", is_active)
    server.running = True
    story.fleet.work_at(site, [server], began)


def mark(story: Story, server: Server, **properties: str) -> None:
    metadata = {f"lockstep:{key}": value for key, value in properties.items()}
    story.fleet.tenant.admin.must("nova", "POST", f"/servers/{server.id}/metadata", {"metadata": metadata})


def has_waited(story: Story, database: Server, application: Server) -> None:
    """Half of the boot time is enough, because a guest's first write follows its start by a varying time."""
    wait = first_write(story, application) - first_write(story, database)
    expect(wait >= BOOT_TIME / 2, f"{application.name} has written {wait:.0f} s after {database.name}")


def first_write(story: Story, server: Server) -> float:
    return story.fleet.boots(server.volumes[0])[-1].flushes[0][1]
