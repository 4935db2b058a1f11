"""Volumes move to the other backend, by the nodes and by Nova. Without Ceph, that is another folder."""
import json

import nodes
from lab import expect, until
from tenant import Tenant, disk


def leaves(t: Tenant, name: str) -> None:
    until(f"{name} to be deleted from {t.backend.name}", lambda: not t.backend.has(name), 300)


def check_migration_protects_a_volume(t: Tenant) -> None:
    volume = t.volume(imageRef=t.image)
    t.retype(volume, t.other.replicated)
    expect(t.other.backend.replica(t.stored_as(volume), len(t.data), nodes.TARGET) == t.data, "the volume has switched before it had a replica")
    leaves(t, volume)
    t.uses(t.server(disk(volume, 0)), volume)


def check_migration_under_a_server(t: Tenant) -> None:
    volume = t.volume(imageRef=t.image)
    server = t.server(disk(volume))
    slow = t.lab.dir / "guests" / f"{server}.slow"
    slow.touch()
    t.change(volume, "os-retype", new_type=t.other.replicated, migration_policy="on-demand")
    connection: dict[str, dict[str, str]] = until("Nova to begin", lambda: t.guest(server).get("copy"))
    copy = connection["data"]["name"][-len(volume):]
    source, target = ("json:" + json.dumps({"driver": "raw", "file": b.disk(name, "default")}) for b, name in ((t.backend, volume), (t.other.backend, copy)))
    t.lab.output("qemu-img", "qemu-img", "convert", "-n", "--target-is-zero", source, target)  # in place of the hypervisor
    slow.unlink()
    leaves(t, volume)
    expect(t.stored_as(volume) == copy and t.other.backend.replica(copy, len(t.data), nodes.TARGET) == t.data, "the source has gone too early")
    t.act(server, "reboot", {"type": "HARD"})
    t.uses(server, volume)
    t.migrate_live(server)
    expect(t.disks(server)[volume]["data"]["name"].endswith(copy), f"the server has {t.disks(server)}")
    t.detach(server, volume)


def check_migration_that_nova_refuses(t: Tenant) -> None:
    volume = t.volume()
    server = t.server(disk(volume))
    t.act(server, "os-stop", then="SHUTOFF")
    t.change(volume, "os-retype", new_type=t.other.plain, migration_policy="on-demand")
    t.told(volume, "vm_state stopped")
    t.uses(server, volume)
    expect(t.stored_as(volume) == volume, "the volume has switched")


def check_image_cache(t: Tenant) -> None:
    image = t.qcow2_image()
    first = t.volume(imageRef=image)
    until("the cache", lambda: any(i["image_id"] == image and i["usable"] for i in t.admin.get("lockstep", "/v1/image-cache")["images"]))
    t.user.must("cinder", "DELETE", f"/volumes/{first}")
    before = t.downloads(image)
    t.holds(t.volume(imageRef=image, size=2, volume_type=t.replicated), t.data)
    expect(t.downloads(image) == before, "the image was downloaded again")
    t.admin.must("glance", "POST", f"/v2/images/{image}/actions/deactivate")
    expect(not t.user.ask("cinder", "POST", "/volumes", {"volume": {"size": 1, "imageRef": image}}).ok, "the cache serves an image that Glance refuses")
