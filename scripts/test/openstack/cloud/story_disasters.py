"""Checks that span a disaster. Each prepares, yields while the disaster strikes, and then looks at the outcome."""
from collections.abc import Iterator

import nodes
from lab import expect, until
from tenant import Tenant, disk


def crash_an_image_copy_is_repeated(t: Tenant) -> Iterator[None]:
    yield from copied_twice(t, t.qcow2_image())


def crash_the_job_of_a_raw_image_is_repeated(t: Tenant) -> Iterator[None]:
    yield from copied_twice(t, t.admin.image(t.data, disk_format="iso"))


def copied_twice(t: Tenant, image: str) -> Iterator[None]:
    volume = t.order(imageRef=image)
    until("the download to begin", lambda: t.downloads(image))
    status = t.show_volume(volume)["status"]
    expect(status in ("creating", "downloading"), f"half a volume is {status}")
    yield
    t.volume_is(volume, "available")
    t.holds(volume, t.data)
    until("Glance to log the second download", lambda: t.downloads(image) > 1)


def crash_an_event_still_reaches_nova(t: Tenant) -> Iterator[None]:
    volume = t.volume()
    server = t.server(disk(volume))
    t.change(volume, "os-extend", new_size=2)
    until("the new size", lambda: t.volume_is(volume, "in-use")["size"] == 2)
    until("a refused event", lambda: "os-server-external-events 503" in t.lab.log("requests"))
    expect("extended" not in t.guest(server), "the event has arrived before the crash")
    yield
    t.learns_size(server, 2)


def protected(t: Tenant) -> str:
    """Returns a bootable volume of which the target has a first copy."""
    volume = t.volume(imageRef=t.image, volume_type=t.replicated)
    until(f"the replica of {volume}", lambda: t.backend.replicated(volume))
    return volume


def opens(t: Tenant, server: str, volume: str, site: str) -> None:
    """Expects that the guest uses the volume at that site, and is listed as stale just if that is the old one."""
    def stale() -> bool:
        return any(a["volume_id"] == volume for a in t.admin.get(nodes.NAMES[0], "/v1/attachments?stale=true&limit=1000")["attachments"])

    used = t.backend.site(t.disks(server)[volume]["data"])
    expect(used == site, f"{server} has {volume} open at {used}, not at {site}")
    until(f"the stale list to agree that {volume} is open at {site}", lambda: stale() == (site != nodes.TARGET))
    t.holds(volume, t.data, nodes.TARGET)


def failover_a_reboot_stays_but_reattaching_and_cold_migration_follow(t: Tenant) -> Iterator[None]:
    root, data = protected(t), protected(t)
    server = t.server(disk(root, 0), disk(data))
    yield
    t.act(server, "reboot", {"type": "HARD"})
    t.detach(server, data)
    t.attach(server, data)
    opens(t, server, root, "default")
    opens(t, server, data, nodes.TARGET)
    t.migrate_cold(server)
    opens(t, server, root, nodes.TARGET)


def failover_a_volume_that_stayed_behind_is_detached_and_unshelving_follows(t: Tenant) -> Iterator[None]:
    root, left = protected(t), t.volume()
    server = t.server(disk(root, 0), disk(left))
    yield
    t.volume_is(left, "error")
    t.detach(server, left, then="error")
    t.shelve(server)
    t.act(server, "unshelve")
    t.uses(server, root)
    opens(t, server, root, nodes.TARGET)


def failover_live_migration_follows(t: Tenant) -> Iterator[None]:
    root = protected(t)
    server = t.server(disk(root, 0))
    yield
    t.migrate_live(server)
    opens(t, server, root, nodes.TARGET)


def lost_host_evacuation(t: Tenant) -> Iterator[None]:
    root = t.volume(imageRef=t.image)
    server = t.server(disk(root, 0), host="compute2")
    yield
    t.act(server, "evacuate", {})
    expect(t.guest(server)["host"] == "compute1", "the guest has not moved")
    t.uses(server, root)
