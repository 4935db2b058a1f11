"""Sends the requests that cause notifications. Cinder and Lockstep get the same ones."""
import json
import re
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

from deployment import PATIENCE, Node, Record, Refused, wait

FIRST, SECOND = "a" * 32, "b" * 32  # projects
SERVER = "11111111-2222-4333-8444-555555555555"
BUSY = re.compile(r'"status": "(creating|extending|retyping|reverting|restoring|deleting|unmanaging|managing|updating|backing-up|restoring-backup)"')
LISTS = "volumes", "snapshots", "groups", "group_snapshots", "backups"


class Tour:
    def __init__(self, node: Node) -> None:
        self.node = node
        self.names: dict[str, str] = {}  # by id

    def call(self, method: str, path: str, body: Record | None = None, project: str = FIRST) -> Record:
        headers = {"X-Auth-Token": f"admin:{project}", "Content-Type": "application/json", "OpenStack-API-Version": "volume 3.60"}
        request = urllib.request.Request(f"{self.node.url}/v3/{project}{path}", body and json.dumps(body).encode() or None, headers, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE) as answer:
                text = answer.read()
        except urllib.error.HTTPError as error:
            raise Refused(error.code, f"{method} {path} {body} at {self.node.name}: {error.read().decode()}") from None
        return json.loads(text) if text.startswith(b"{") else {}

    def make(self, name: str, path: str, noun: str, /, **fields: Any) -> str:
        """Create a record, and return its path."""
        id = self.call("POST", path, {noun: fields})[noun]["id"]
        self.names[id] = name
        return f"{path}/{id}"

    def act(self, path: str, action: str, **fields: Any) -> None:
        self.call("POST", f"{path}/action", {action: fields})

    def settle(self) -> None:
        wait("all work is done", lambda: not any(BUSY.search(json.dumps(self.call("GET", f"/{kind}/detail?all_tenants=1"))) for kind in LISTS))

    def steps(self) -> Iterator[str]:
        """Yield the name of each step after its requests."""
        gold = self.make("gold", "/types", "volume_type", name="gold", extra_specs={"own:note": "1"})
        tin = self.make("tin", "/types", "volume_type", name="tin", description="cheap")
        yield "create types"
        yield from self.catalog()
        volume = self.make("volume", "/volumes", "volume", size=1, name="data", volume_type="gold", metadata={"owner": "it's me"})
        yield "create a volume"
        yield from self.changes(volume, tin)
        yield from self.attachments(volume)
        yield from self.snapshots(volume)
        yield from self.backups(volume)
        yield from self.transfers(volume)
        yield from self.groups(gold)
        self.make("kept", "/volumes", "volume", size=3, volume_type="gold")
        yield "create a volume without a name"

    def catalog(self) -> Iterator[str]:
        lead = self.make("lead", "/types", "volume_type", name="lead", **{"os-volume-type-access:is_public": False})
        self.call("PUT", lead, {"volume_type": {"description": "heavy"}})
        self.call("POST", f"{lead}/extra_specs", {"extra_specs": {"a": "1", "b": "2"}})
        self.call("PUT", f"{lead}/extra_specs/a", {"a": "3"})
        self.call("DELETE", f"{lead}/extra_specs/b")
        self.act(lead, "addProjectAccess", project=SECOND)
        self.act(lead, "removeProjectAccess", project=SECOND)
        yield "change a type"
        qos = self.make("qos", "/qos-specs", "qos_specs", name="slow", iops="1")
        self.call("PUT", qos, {"qos_specs": {"iops": "2"}})
        self.call("PUT", f"{qos}/delete_keys", {"keys": ["iops"]})
        for verb in "associate", "disassociate", "disassociate_all":
            self.call("GET", f"{qos}/{verb}?vol_type_id={id_of(lead)}")
        self.call("DELETE", qos)
        self.call("DELETE", lead)
        yield "use a QoS"
        spare = self.make("spare", "/group_types", "group_type", name="spare")
        self.call("PUT", spare, {"group_type": {"description": "unused"}})
        self.call("POST", f"{spare}/group_specs", {"group_specs": {"a": "1"}})
        self.call("PUT", f"{spare}/group_specs/a", {"a": "2"})
        self.call("DELETE", f"{spare}/group_specs/a")
        self.call("DELETE", spare)
        yield "use a group type"

    def changes(self, volume: str, other_type: str) -> Iterator[str]:
        self.call("PUT", volume, {"volume": {"name": "renamed"}})
        self.call("POST", f"{volume}/metadata", {"metadata": {"more": "1"}})
        self.act(volume, "os-set_image_metadata", metadata={"image_id": "cirros"})
        yield "update"
        self.act(volume, "os-extend", new_size=2)
        yield "extend"
        self.act(volume, "os-retype", new_type=id_of(other_type))
        yield "retype"
        self.act(volume, "os-reset_status", status="error")
        self.act(volume, "os-reset_status", status="available")
        yield "reset"

    def attachments(self, volume: str) -> Iterator[str]:
        attachment = self.make("attachment", "/attachments", "attachment", volume_uuid=id_of(volume), instance_uuid=SERVER)
        self.call("PUT", attachment, {"attachment": {"connector": {"host": "compute1", "mountpoint": "/dev/vdb"}}})
        self.act(attachment, "os-complete")
        yield "attach"
        self.call("DELETE", attachment)
        self.act(volume, "os-unset_image_metadata", key="image_id")  # Cinder would pass it on only if the volume were bootable
        yield "detach"

    def snapshots(self, volume: str) -> Iterator[str]:
        snapshot = self.make("snapshot", "/snapshots", "snapshot", volume_id=id_of(volume), name="nightly", metadata={"by": "it's cron"})
        yield "take a snapshot"
        self.call("PUT", snapshot, {"snapshot": {"name": "weekly"}})
        self.act(snapshot, "os-reset_status", status="available")
        yield "update a snapshot"
        self.act(volume, "revert", snapshot_id=id_of(snapshot))
        yield "revert"
        copy = self.make("copy", "/volumes", "volume", snapshot_id=id_of(snapshot))
        yield "create from a snapshot"
        self.act(copy, "os-unmanage")
        yield "unmanage"
        self.call("DELETE", snapshot)
        yield "delete a snapshot"

    def backups(self, volume: str) -> Iterator[str]:
        full = self.make("backup", "/backups", "backup", volume_id=id_of(volume), name="monday")
        yield "back up"
        increment = self.make("increment", "/backups", "backup", volume_id=id_of(volume), incremental=True)
        yield "back up the changes"
        self.call("POST", f"{full}/restore", {"restore": {"volume_id": id_of(volume)}})
        yield "restore"
        self.act(increment, "os-reset_status", status="error")
        yield "reset a backup"
        self.call("DELETE", increment)
        yield "delete a backup"

    def transfers(self, volume: str) -> Iterator[str]:
        self.call("DELETE", self.make("offer", "/volume-transfers", "transfer", volume_id=id_of(volume)))
        yield "withdraw a transfer"
        offer = self.call("POST", "/volume-transfers", {"transfer": {"volume_id": id_of(volume)}})["transfer"]
        self.call("POST", f"/volume-transfers/{offer['id']}/accept", {"accept": {"auth_key": offer["auth_key"]}}, SECOND)
        yield "transfer"
        self.make("last", "/snapshots", "snapshot", volume_id=id_of(volume))
        yield "take a snapshot without a name"
        self.call("DELETE", f"{volume}?cascade=true")
        yield "delete with snapshots"

    def groups(self, volume_type: str) -> Iterator[str]:
        kind = self.make("kind", "/group_types", "group_type", name="any")
        group = self.make("group", "/groups", "group", name="db", group_type=id_of(kind), volume_types=[id_of(volume_type)])
        yield "create a group"
        member = self.make("member", "/volumes", "volume", size=1, volume_type="gold")
        yield "create a member"
        self.call("PUT", group, {"group": {"add_volumes": id_of(member)}})
        yield "update a group"
        snapshot = self.make("group snapshot", "/group_snapshots", "group_snapshot", group_id=id_of(group), name="all")
        self.names[wait("it has a snapshot", lambda: self.call("GET", "/snapshots")["snapshots"])[0]["id"]] = "member's snapshot"
        yield "take a group snapshot"
        self.act(group, "reset_status", status="available")
        self.act(snapshot, "reset_status", status="available")
        yield "reset a group"
        self.call("DELETE", snapshot)
        yield "delete a group snapshot"
        self.act(group, "delete", **{"delete-volumes": True})
        yield "delete a group"


def id_of(path: str) -> str:
    return path.rpartition("/")[2]
