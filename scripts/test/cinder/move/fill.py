"""Fills a Cinder, through its API, with every kind of record that can move, and with the odd ones of an old cloud."""
import uuid
from typing import Any

from deployment import CLUSTER
from users import A, B, User, everybody

BACKEND_NAME = "tier one"  # types match this, and not the name of the section


def fill(url: str) -> Any:
    """Return a transfer that waits for the second project, with its key."""
    admin, alice, bob = everybody(url)
    types(admin)
    copies(alice)
    attachments(alice)
    oddities(admin, alice)
    bob.volume("private", "private")
    kind = admin.must("POST", "/group_types", {"group_type": {"name": "app", "group_specs": {"tier": "1"}}})["id"]
    group = alice.make("group", name="app", group_type=kind, volume_types=[alice.find("type", "gold")])
    alice.volume("grouped", "gold", group_id=group)
    alice.make("group_snapshot", group_id=group, name="nightly")
    return alice.must("POST", "/volume-transfers", {"transfer": {"volume_id": alice.volume("offered", "plain"), "name": "to bob"}})


def types(admin: User) -> None:
    gold = admin.type("gold", replication_enabled="<is> True", volume_backend_name=BACKEND_NAME)
    plain = admin.type("plain", volume_backend_name=BACKEND_NAME)
    admin.type("shared", multiattach="<is> True", speed="slow")
    admin.type("nowhere", volume_backend_name="retired")
    admin.delete(f"/types/{admin.type('deleted')}")
    admin.must("POST", f"/types/{admin.type('private', public=False)}/action", {"addProjectAccess": {"project": B}})
    for name, consumer, of in ("iops", "front-end", gold), ("array", "back-end", plain):
        qos = admin.must("POST", "/qos-specs", {"qos_specs": {"name": name, "consumer": consumer, "total_iops_sec": "500"}})["id"]
        admin.must("GET", f"/qos-specs/{qos}/associate?vol_type_id={of}")
    admin.must("PUT", f"/default-types/{A}", {"default_type": {"volume_type": plain}})
    admin.must("PUT", "/os-quota-class-sets/default", {"quota_class_set": {"volumes": 40, "snapshots": 30}})
    admin.must("PUT", f"/os-quota-sets/{B}", {"quota_set": {"gigabytes": 77, "volumes_gold": 3}})


def copies(alice: User) -> None:
    boot = alice.volume("boot", "gold", metadata={"owner": "db", "empty": ""}, description="Größe 日本 'quoted' \\")
    alice.act(boot, "os-set_image_metadata", metadata={"image_id": str(uuid.uuid4()), "hw_firmware_type": "uefi"})
    alice.act(boot, "os-set_bootable", bootable=True)
    alice.write(boot, b"boot")
    snapshot = alice.make("snapshot", volume_id=boot, name="before", metadata={"why": "upgrade"})
    alice.volume("restored", "gold", snapshot_id=snapshot)
    alice.volume("clone", "gold", source_volid=boot)
    alice.attach(boot)


def attachments(alice: User) -> None:
    shared = alice.volume("shared", "shared")
    alice.attach(shared)
    alice.attach(shared)
    alice.reserve(alice.volume("shelved", "plain"))
    legacy = alice.volume("legacy", "plain")  # its attachment has no connector
    alice.act(legacy, "os-reserve")
    alice.act(legacy, "os-initialize_connection", connector={"host": "compute2"})
    alice.act(legacy, "os-attach", instance_uuid=str(uuid.uuid4()), mountpoint="/dev/vdc")


def oddities(admin: User, alice: User) -> None:
    nameless = alice.volume(None, "__DEFAULT__", description="", metadata={f"key{n}": "v" for n in range(200)})
    alice.act(nameless, "os-update_readonly_flag", readonly=True)
    alice.make("snapshot", volume_id=nameless)
    alice.volume("hostless", "nowhere", status="error")
    source = alice.volume("deleted", "plain")
    alice.volume("orphan", "plain", source_volid=source)
    alice.delete(f"/volumes/{source}")

    migrated = alice.volume("migrated", "plain")  # its storage gets the name of another id
    pool = "slow" if admin.must("GET", f"/volumes/{migrated}")["os-vol-host-attr:host"].endswith("#fast") else "fast"
    admin.act(migrated, "os-migrate_volume", cluster=f"{CLUSTER}#{pool}")
    assert admin.until(f"/volumes/{migrated}", migration_status="success")["os-vol-mig-status-attr:name_id"]
    alice.write(migrated, b"migrated")
