"""The records that the twins compare, and the requests that change them.

A new resource needs a line in KINDS, its actions here, and its states in states.py.

In a request, $v is the first volume that still exists and $V the last; likewise for each letter of KINDS.
$o is the owner's project, $p the other one, $x the key of the last transfer, and $y the last volume type.
"""
from typing import Any, NamedTuple


class Kind(NamedTuple):
    path: str
    fields: str  # to compare
    tables: str  # of Cinder; its list is read again only if one of them has changed


KINDS = {  # a record comes after those that it refers to, where that is possible
    "g": Kind("groups", "status name", "groups"),
    "k": Kind("group_snapshots", "status group_id", "group_snapshots"),
    "v": Kind("volumes", "status size name metadata bootable multiattach volume_type group_id source_volid snapshot_id "
              "os-vol-tenant-attr:tenant_id volume_image_metadata", "volumes volume_metadata volume_admin_metadata volume_glance_metadata"),
    "s": Kind("snapshots", "status size name metadata volume_id os-extended-snapshot-attributes:project_id", "snapshots snapshot_metadata"),
    "a": Kind("attachments", "status attach_mode volume_id", "volume_attachment"),
    "b": Kind("backups", "status size name metadata volume_id snapshot_id is_incremental has_dependent_backups "
              "os-backup-project-attr:project_id", "backups backup_metadata"),
    "t": Kind("volume-transfers", "volume_id", "transfers"),
}
BUSY = {"creating", "deleting", "extending", "retyping", "reverting", "restoring", "updating", "unmanaging", "backing-up", "restoring-backup"}
TYPES: dict[str, dict[str, str]] = {
    "plain": {}, "gold": {}, "multi": {"multiattach": "<is> True"}, "2to3": {"provisioning:min_vol_size": "2", "provisioning:max_vol_size": "3"}}


class Action(NamedTuple):
    method: str
    path: str
    body: dict[str, Any] | None = None


S1, S2 = (f"00000000-0000-4000-8000-00000000000{n}" for n in "12")
H1, H2 = ({"host": f"compute{n}", "initiator": f"iqn.2026-01.org.example:{n}", "mountpoint": "/dev/vdb"} for n in "12")


def get(path: str) -> Action:
    return Action("GET", path)


def delete(path: str) -> Action:
    return Action("DELETE", path)


def put(path: str, **body: Any) -> Action:
    return Action("PUT", path, body)


def post(path: str, **body: Any) -> Action:
    return Action("POST", path, body)


def on(path: str, action: str, **arguments: Any) -> Action:
    return post(path + "/action", **{action: arguments})


def volume(action: str, **arguments: Any) -> Action:
    return on("/volumes/$v", action, **arguments)


def create(**fields: Any) -> Action:
    return post("/volumes", volume={"size": 1, **fields})


def back_up(**fields: Any) -> Action:
    return post("/backups", backup={"volume_id": "$v", **fields})


def attach(server: str, **fields: Any) -> Action:
    return post("/attachments", attachment={"volume_uuid": "$v", "instance_uuid": server, **fields})


def limit(resource: str, most: int, project: str = "$o") -> Action:
    return put(f"/os-quota-sets/{project}", quota_set={resource: most})


VOLUME = {
    "show": get("/volumes/$v"),
    "rename": put("/volumes/$v", volume={"name": "new"}),
    "metadata": put("/volumes/$v/metadata", metadata={"a": "b"}),
    "image-metadata": volume("os-set_image_metadata", metadata={"a": "b"}),
    "bootable": volume("os-set_bootable", bootable=True),
    "readonly": volume("os-update_readonly_flag", readonly=True),
    "delete": delete("/volumes/$v"),
    "delete-cascade": delete("/volumes/$v?cascade=true"),
    "delete-force": delete("/volumes/$v?force=true"),
    "delete-force-cascade": delete("/volumes/$v?force=true&cascade=true"),
    "os-force_delete": volume("os-force_delete"),
    "unmanage": volume("os-unmanage"),
    "extend": volume("os-extend", new_size=2),
    "retype": volume("os-retype", new_type="gold"),
    "retype-multi": volume("os-retype", new_type="multi"),
    "clone": create(source_volid="$v", size=2),
    "snapshot": post("/snapshots", snapshot={"volume_id": "$v"}),
    "transfer": post("/volume-transfers", transfer={"volume_id": "$v"}),
    "reset-available": volume("os-reset_status", status="available"),
}
ATTACHING = {
    "reserve": attach(S1),
    "attach": attach(S1, connector=H1),
    "attach-other": attach(S2, connector=H2),
    "os-reserve": volume("os-reserve"),
    "os-unreserve": volume("os-unreserve"),
    "os-begin_detaching": volume("os-begin_detaching"),
    "os-roll_detaching": volume("os-roll_detaching"),
    "os-attach": volume("os-attach", instance_uuid=S1, mountpoint="/dev/vdb"),
    "os-attach-other": volume("os-attach", instance_uuid=S2, mountpoint="/dev/vdb"),
    "os-initialize": volume("os-initialize_connection", connector=H1),
    "os-terminate": volume("os-terminate_connection", connector=H1),
    "os-detach": volume("os-detach"),
    "os-force_detach": volume("os-force_detach", connector=H1),
    "reset-detached": volume("os-reset_status", attach_status="detached"),
}
ATTACHMENT = {
    "a-show": get("/attachments/$a"),
    "connect": put("/attachments/$A", attachment={"connector": H1}),
    "connect-h2": put("/attachments/$A", attachment={"connector": H2}),
    "connect-rw": put("/attachments/$A", attachment={"connector": {**H1, "mode": "rw"}}),
    "complete": on("/attachments/$A", "os-complete"),
    "a-delete": delete("/attachments/$a"),
    "a-delete-last": delete("/attachments/$A"),
    "os-detach-one": volume("os-detach", attachment_id="$a"),
    "attach-rw": attach(S1, connector=H2, mode="rw"),
    "attach-ro": attach(S1, connector=H2, mode="ro"),
}
SNAPSHOT = {
    "s-show": get("/snapshots/$s"),
    "s-rename": put("/snapshots/$s", snapshot={"name": "new"}),
    "s-metadata": put("/snapshots/$s/metadata", metadata={"a": "b"}),
    "s-delete": delete("/snapshots/$s"),
    "s-force_delete": on("/snapshots/$s", "os-force_delete"),
    "s-unmanage": on("/snapshots/$s", "os-unmanage"),
    "s-update": on("/snapshots/$s", "os-update_snapshot_status", status="available"),
    "s-reset-available": on("/snapshots/$s", "os-reset_status", status="available"),
    "from-snapshot": create(snapshot_id="$s", size=2),
    "from-snapshot-gold": create(snapshot_id="$s", size=2, volume_type="gold"),
    "revert": volume("revert", snapshot_id="$s"),
}
GROUP = {
    "g-show": get("/groups/$g"),
    "g-rename": put("/groups/$g", group={"name": "new"}),
    "g-add": put("/groups/$g", group={"add_volumes": "$v"}),
    "g-remove": put("/groups/$g", group={"remove_volumes": "$v"}),
    "g-delete": on("/groups/$g", "delete"),
    "g-delete-volumes": on("/groups/$g", "delete", **{"delete-volumes": True}),
    "g-member": create(group_id="$g", volume_type="plain"),
    "g-member-gold": create(group_id="$g", volume_type="gold"),
    "g-snapshot": post("/group_snapshots", group_snapshot={"group_id": "$g"}),
    "k-delete": delete("/group_snapshots/$k"),
    "g-clone": on("/groups", "create-from-src", source_group_id="$g"),
    "g-from-snapshot": on("/groups", "create-from-src", group_snapshot_id="$k"),
}
TRANSFER = {
    "t-show": get("/volume-transfers/$t"),
    "t-delete": delete("/volume-transfers/$t"),
    "accept": post("/volume-transfers/$t/accept", accept={"auth_key": "$x"}),
}
BACKUP = {
    "backup": back_up(),
    "backup-in-use": back_up(force=True),
    "backup-increment": back_up(incremental=True),
    "backup-snapshot": back_up(snapshot_id="$s"),
    "b-show": get("/backups/$b"),
    "b-rename": put("/backups/$b", backup={"name": "new", "metadata": {"a": "b"}}),
    "b-export": get("/backups/$b/export_record"),
    "b-delete": delete("/backups/$b"),
    "b-delete-last": delete("/backups/$B"),
    "b-force_delete": on("/backups/$b", "os-force_delete"),
    **{f"b-reset-{status}": on("/backups/$b", "os-reset_status", status=status) for status in ("error", "available")},
    "restore": post("/backups/$B/restore", restore={"volume_id": "$V"}),
    "restore-new": post("/backups/$B/restore", restore={"name": "copy"}),
    "from-backup": create(backup_id="$B", name="copy"),
}
SIZES = {
    "create-too-small": create(volume_type="2to3"),
    "create-too-large": create(volume_type="2to3", size=4),
    "create-sized": create(volume_type="2to3", size=2),
    "clone-to-4": create(source_volid="$v", size=4),
    "from-snapshot-to-4": create(snapshot_id="$s", size=4),
    "extend-to-3": volume("os-extend", new_size=3),
    "extend-to-4": volume("os-extend", new_size=4),
    "retype-sized": volume("os-retype", new_type="2to3"),
}
SETUP = {
    "create": create(volume_type="plain"),
    "create-multi": create(volume_type="multi"),
    "reserve-ro": attach(S1, mode="ro"),
    "reserve-other": attach(S2),
    "os-attach-ro": volume("os-attach", instance_uuid=S1, mountpoint="/dev/vdb", mode="ro"),
    "group": post("/groups", group={"group_type": "any", "volume_types": ["plain"]}),
    "g-reset-error": on("/groups/$g", "reset_status", status="error"),
    "k-reset-error": on("/group_snapshots/$k", "reset_status", status="error"),
    **{f"reset-{status}": volume("os-reset_status", status=status) for status in ("error", "maintenance", "creating", "error_deleting")},
    **{f"s-reset-{status}": on("/snapshots/$s", "os-reset_status", status=status) for status in ("error", "creating")},
}
LIMITS = {f"one-{name}": limit(name, 1) for name in ("volumes", "gigabytes", "snapshots", "groups", "per_volume_gigabytes", "gigabytes_plain")}
ACTIONS = VOLUME | ATTACHING | ATTACHMENT | SNAPSHOT | GROUP | TRANSFER | BACKUP | SIZES | SETUP | LIMITS | {
    "no-gold-snapshots": limit("snapshots_gold", 0),
    **{f"one-{name}": limit(name, 1) for name in ("backups", "backup_gigabytes")},
    "other-full": limit("snapshots", 0, "$p"),
    "transfer-bare": post("/volume-transfers", transfer={"volume_id": "$v", "no_snapshots": True}),
    "type": post("/types", volume_type={"name": "old-$o"}),
    "none-of-type": limit("volumes_old-$o", 0),
    "rename-type": put("/types/$y", volume_type={"name": "new-$o"}),
    "create-of-type": create(volume_type="$y"),
}
