"""What a cloud's users do through Nova and Glance. Each function check_NAME runs on each backend."""
import hashlib
import json
import os

import nodes
from lab import expect, until
from tenant import SIZE, Tenant, disk
from user import User


def check_cold_migration_reverted_and_confirmed(t: Tenant) -> None:
    server, *volumes = t.with_disks()
    t.act(server, "migrate", then="VERIFY_RESIZE")
    t.act(server, "revertResize")
    t.uses(server, *volumes)
    t.migrate_cold(server)
    t.uses(server, *volumes)


def check_live_migration_and_rescue(t: Tenant) -> None:
    server, *volumes = t.with_disks()
    t.migrate_live(server)
    t.uses(server, *volumes)
    t.act(server, "rescue", {"rescue_image_ref": t.image}, then="RESCUE")
    t.act(server, "unrescue")
    t.uses(server, *volumes)


def check_multiattach(t: Tenant) -> None:
    volume, one, two = t.volume(volume_type=t.type("shared", multiattach="<is> True")), t.server(), t.server()
    t.attach(one, volume)
    t.attach(two, volume, 2)
    t.migrate_live(one)
    until("two attachments", lambda: len(t.attachments(volume)) == 2)
    t.detach(one, volume, "in-use", 1)
    t.uses(two, volume)


def check_attach_rebuild_swap_and_detach(t: Tenant) -> None:
    server, old, new = t.server(), t.volume(), t.volume()
    t.attach(server, old)
    t.uses(server, old)
    t.act(server, "rebuild", {"imageRef": t.image})
    t.uses(server, old)
    t.admin.must("nova", "PUT", f"/servers/{server}/os-volume_attachments/{old}", {"volumeAttachment": {"volumeId": new}})
    t.volume_is(old, "available", 0)
    t.uses(server, new)
    t.gone("nova", f"/servers/{server}/os-volume_attachments/{old}")
    t.detach(server, new)
    t.uses(server)


def check_attach_while_shelved(t: Tenant) -> None:
    (server, *volumes), late = t.with_disks(), t.volume()
    t.shelve(server)
    t.attach(server, late, None)
    t.act(server, "unshelve")
    t.uses(server, late, *volumes)


def check_shelve_with_a_leftover_attachment(t: Tenant) -> None:
    root = t.volume(imageRef=t.image)
    server = t.server(disk(root, 0))
    # Nova leaves one behind when a migration is cut off, or an answer is lost.
    t.user.must("cinder", "POST", "/attachments", {"attachment": {"volume_uuid": root, "instance_uuid": server}})
    t.shelve(server)
    t.act(server, "unshelve")
    expect(root in t.disks(server), "the guest has no disk")


def check_boot_into_new_volumes_and_delete_on_termination(t: Tenant) -> None:
    kept = t.volume()
    server = t.server(disk(t.image, 0, source_type="image", volume_size=1, volume_type=t.plain, delete_on_termination=True),
                      disk(None, source_type="blank", volume_size=1, volume_type=t.plain, delete_on_termination=True), disk(kept))
    root, blank = sorted(set(t.disks(server)) - {kept}, key=lambda volume: t.show_volume(volume)["bootable"] != "true")
    t.uses(server, root, blank, kept)
    t.holds(root, t.data)
    t.user.must("nova", "DELETE", f"/servers/{server}")
    t.gone("cinder", f"/volumes/{root}")
    t.gone("cinder", f"/volumes/{blank}")
    t.volume_is(kept, "available", 0)


def check_boot_from_the_snapshot_of_a_server(t: Tenant) -> None:
    server, *_ = t.with_disks()
    image = t.user.must("nova", "POST", f"/servers/{server}/action", {"createImage": {"name": "copy"}})["image_id"]
    for mapping in json.loads(t.user.get("glance", f"/v2/images/{image}")["block_device_mapping"]):
        t.snapshot_is_ready(mapping["snapshot_id"])
    copy = t.server(image=image)
    t.uses(copy, *t.disks(copy))
    expect({t.backend.read(volume, SIZE) for volume in t.disks(copy)} == {t.data, bytes(SIZE)}, "the copy has other disks")


def check_rebuild_leaves_no_old_byte_in_the_root_volume(t: Tenant) -> None:
    server, root, data = t.with_disks()
    shorter = os.urandom(SIZE // 2)
    t.act(server, "rebuild", {"imageRef": t.admin.image(shorter)})
    t.uses(server, root, data)
    t.holds(root, shorter.ljust(SIZE, b"\0"))


def check_extend_and_snapshot_while_attached(t: Tenant) -> None:
    volume = t.volume()
    server = t.server(disk(volume))
    t.change(volume, "os-extend", new_size=2)
    t.learns_size(server, 2)
    expect(t.volume_is(volume, "in-use")["size"] == 2, "the volume shows its old size")
    t.snapshot_is_ready(t.user.must("cinder", "POST", "/snapshots", {"snapshot": {"volume_id": volume, "force": True}})["snapshot"]["id"])


def check_limits_and_read_only_reach_the_hypervisor(t: Tenant) -> None:
    slow = t.type("slow")
    qos = t.admin.must("cinder", "POST", "/qos-specs", {"qos_specs": {"name": slow, "consumer": "front-end", "total_iops_sec": "100"}})
    t.admin.get("cinder", f"/qos-specs/{qos['qos_specs']['id']}/associate?vol_type_id={slow}")
    volume = t.volume(volume_type=slow)
    t.change(volume, "os-update_readonly_flag", readonly=True)
    got = t.disks(t.server(disk(volume)))[volume]["data"]
    expect((got["access_mode"], got["qos_specs"]) == ("ro", {"total_iops_sec": "100"}), f"the connection is {got}")


def check_a_user_cannot_detach_behind_novas_back(t: Tenant) -> None:
    volume = t.volume()
    server = t.server(disk(volume))
    attachment, = t.attachments(volume)
    for request in (("DELETE", f"/attachments/{attachment}", None),
                    ("POST", f"/volumes/{volume}/action", {"os-terminate_connection": {"connector": {"host": t.host(server)}}}),
                    ("POST", f"/volumes/{volume}/action", {"os-detach": {"attachment_id": attachment}})):
        got = t.user.ask("cinder", *request)
        expect(got.status_code == 409, f"{request} -> {got.status_code} {got.text}")
    t.uses(server, volume)


def check_an_administrator_detaches_by_force(t: Tenant) -> None:
    volume = t.volume()
    made = t.user.must("cinder", "POST", "/attachments", {"attachment": {"volume_uuid": volume, "connector": {"host": "gone"}}})
    t.admin.must("cinder", "POST", f"/volumes/{volume}/action", {"os-force_detach": {"attachment_id": made["attachment"]["id"]}}, t.service_token)
    t.volume_is(volume, "available", 0)


def check_an_expired_token_counts_beside_a_service_token(t: Tenant) -> None:
    path, brief = f"/volumes/{t.volume()}", User(t.lab, "alice", "shop", "brief_keystone")
    until("the token to expire", lambda: brief.ask("cinder", "GET", path).status_code == 401)
    brief.must("cinder", "GET", path, service_token=t.service_token)


def check_volume_from_a_raw_image(t: Tenant) -> None:
    image = t.admin.image(t.data, os_distro="debian")
    volume = t.volume(imageRef=image)
    t.holds(volume, t.data)
    if isinstance(t.backend, nodes.Ceph):
        expect(not t.downloads(image), "the image was not copied inside Ceph")
    t.change(volume, "os-set_image_metadata", metadata={"hw_firmware_type": "uefi"})
    shown, want = t.show_volume(volume), {"image_id": image, "os_distro": "debian", "hw_firmware_type": "uefi"}
    expect(shown["bootable"] == "true" and want.items() <= shown["volume_image_metadata"].items(), f"the volume is {shown}")


def check_volume_from_a_qcow2_image_and_its_upload(t: Tenant) -> None:
    volume = t.volume(imageRef=t.qcow2_image())
    t.holds(volume, t.data)
    image = t.change(volume, "os-volume_upload_image", image_name="copy", disk_format="qcow2")["os-volume_upload_image"]["image_id"]
    until("the upload", lambda: t.user.get("glance", f"/v2/images/{image}")["status"] == "active")
    t.volume_is(volume, "available")
    expect(t.convert(t.user.ask("glance", "GET", f"/v2/images/{image}/file").content, "qcow2", "raw") == t.data, "the image has other bytes")


def check_jobs_copy_raw_images(t: Tenant) -> None:
    """Ceph copies no ISO within itself."""
    volume = t.volume(imageRef=t.admin.image(t.data, disk_format="iso"), volume_type=t.replicated)
    until("the replica", lambda: t.backend.replica(volume, len(t.data), nodes.TARGET) == t.data)
    t.change(volume, "os-reimage", image_id=t.admin.image(b"short", disk_format="iso"))
    t.volume_is(volume, "available")
    t.holds(volume, data := b"short".ljust(len(t.data), b"\0"))
    image = t.change(volume, "os-volume_upload_image", image_name="copy", disk_format="raw")["os-volume_upload_image"]["image_id"]
    until("the job", lambda: any(job["image_id"] == image for job in t.admin.get("lockstep", "/v1/jobs")["jobs"]))
    t.volume_is(volume, "available")
    expect(t.user.get("glance", f"/v2/images/{image}")["checksum"] == hashlib.md5(data.ljust(1 << 30, b"\0")).hexdigest(), "the image has other bytes")


def check_zones(t: Tenant) -> None:
    zones = t.user.get("cinder", "/os-availability-zone")["availabilityZoneInfo"]
    expect([zone["zoneName"] for zone in zones] == ["nova"], f"the zones are {zones}")
    t.volume(availability_zone="nova")
