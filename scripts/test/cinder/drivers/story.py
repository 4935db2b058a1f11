"""What users and an operator do to a backend, through the API that Cinder and Lockstep share."""
import uuid
from collections.abc import Callable

from deployment import CLUSTER, Node, Record, wait

SPECS = {"replication_enabled": "<is> True", "multiattach": "<is> True", "speed": "fast"}
CONNECTOR = {"host": "compute1", "initiator": "iqn.2026-01.org.example:compute1", "ip": "127.0.0.1", "mountpoint": "/dev/vdb"}


class Story:
    """Each step ends before the next begins, so the driver's calls have one order."""

    def __init__(self, node: Node, restart: Callable[[], None], fail_over: Callable[[str], object]) -> None:
        self.node, self.restart, self.request_failover = node, restart, fail_over
        self.names: dict[str, str] = {}  # by id

    def named(self, name: str, id: str) -> str:
        self.names[id] = name
        return id

    def tell(self) -> None:
        node = self.node
        self.await_scheduling()
        gold = self.named("gold", node.create_type("gold", SPECS))
        self.named("silver", node.create_type("silver", {**SPECS, "vendor:tier": "2"}))
        first = self.named("first", node.create_volume(gold, name="first", description="the first", metadata={"owner": "me"}))
        clone = self.named("clone", node.create_volume(gold, name="clone", size=2, source_volid=first))
        snapshot = self.named("snapshot", self.snapshot(first))
        copy = self.named("copy", node.create_volume(gold, name="copy", snapshot_id=snapshot))
        self.act(first, "available", {"revert": {"snapshot_id": snapshot}})
        self.await_record("snapshot", snapshot)
        self.borrow_snapshot(clone)
        self.act(first, "available", {"os-extend": {"new_size": 2}})
        self.act(clone, "available", {"os-retype": {"new_type": "silver"}})
        one, other = self.attach("one", first), self.attach("other", first)
        node.call("GET", f"/v3/attachments/{one['id']}")
        node.detach(one)
        self.change_plain_group(gold, copy)
        pair, paired = self.replication_group(gold)
        self.fail_over("site-b", "failed-over")
        self.restart()
        self.await_scheduling()
        node.detach(other)
        node.detach(self.attach("third", clone))
        self.fail_over("default", "enabled")
        found = self.named("found", self.manage(gold))
        self.act(found, None, {"os-unmanage": {}})
        node.delete_volume(copy)
        node.call("DELETE", f"/v3/snapshots/{snapshot}")
        wait("the snapshot is gone", lambda: not node.call("GET", "/v3/snapshots")["snapshots"])
        node.delete_volume(clone)
        node.delete_volume(first)
        self.act_on_group(pair, {"failover_replication": {"secondary_backend_id": "site-b"}}, replication_status="failed-over")
        self.act(paired, "available", {"os-extend": {"new_size": 2}})

    def create_group(self, name: str, volume_type: str, specs: Record) -> str:
        kind = self.node.call("POST", "/v3/group_types", {"group_type": {"name": name, "group_specs": specs}})["group_type"]["id"]
        asked = {"name": name, "group_type": self.named(f"type of {name}", kind), "volume_types": [volume_type]}
        id = self.named(name, self.node.call("POST", "/v3/groups", {"group": asked})["group"]["id"])
        self.await_group(id)
        return id

    def await_group(self, id: str, **fields: str) -> None:
        wanted = {"status": "available", **fields}

        def reached() -> bool:
            group = self.node.call("GET", f"/v3/groups/{id}")["group"]
            assert "error" not in (group["status"], group["replication_status"]), group
            return bool(wanted.items() <= group.items())
        wait(f"the group has {wanted}", reached)

    def act_on_group(self, id: str, action: Record, **fields: str) -> None:
        self.node.call("POST", f"/v3/groups/{id}/action", action)
        self.await_group(id, **fields)

    def change_plain_group(self, volume_type: str, volume: str) -> None:
        id = self.create_group("plain", volume_type, {})
        for change in "add_volumes", "remove_volumes":
            self.node.call("PUT", f"/v3/groups/{id}", {"group": {change: volume}})
            self.await_group(id)
            if change == "add_volumes":
                self.snapshot_group(id, volume)
        self.node.call("POST", f"/v3/groups/{id}/action", {"delete": {}})
        wait("the group is gone", lambda: not self.node.call("GET", "/v3/groups")["groups"])

    def snapshot_group(self, group: str, volume: str) -> None:
        node = self.node
        id = self.named("moment", node.call("POST", "/v3/group_snapshots", {"group_snapshot": {"group_id": group, "name": "moment"}})["group_snapshot"]["id"])
        self.await_record("group_snapshot", id)
        self.named("part", node.call("GET", f"/v3/snapshots?volume_id={volume}")["snapshots"][0]["id"])
        node.call("DELETE", f"/v3/group_snapshots/{id}")
        wait("the group snapshot is gone", lambda: not node.call("GET", "/v3/group_snapshots")["group_snapshots"])

    def borrow_snapshot(self, volume: str) -> None:
        node, asked = self.node, {"volume_id": volume, "ref": {"source-name": "found"}, "name": "borrowed"}
        id = self.named("borrowed", node.call("POST", "/v3/manageable_snapshots", {"snapshot": asked})["snapshot"]["id"])
        self.await_record("snapshot", id)
        node.call("POST", f"/v3/snapshots/{id}/action", {"os-unmanage": {}})
        wait("the snapshot is released", lambda: not node.call("GET", f"/v3/snapshots?volume_id={volume}")["snapshots"])

    def await_record(self, kind: str, id: str) -> None:
        wait(f"the {kind} is available", lambda: self.node.call("GET", f"/v3/{kind}s/{id}")[kind]["status"] == "available")

    def replication_group(self, volume_type: str) -> tuple[str, str]:
        id = self.create_group("pair", volume_type, {"group_replication_enabled": "<is> True"})
        volume = self.named("paired", self.node.create_volume(volume_type, name="paired", group_id=id))
        self.act_on_group(id, {"enable_replication": {}}, replication_status="enabled")
        return id, volume

    def await_scheduling(self) -> None:
        wait("the backend has reported its pools", lambda: self.node.call("GET", "/v3/scheduler-stats/get_pools")["pools"])

    def act(self, volume: str, status: str | None, action: Record) -> None:
        self.node.call("POST", f"/v3/volumes/{volume}/action", action)
        self.node.await_volume(volume, status)

    def snapshot(self, volume: str) -> str:
        id = self.node.call("POST", "/v3/snapshots", {"snapshot": {"volume_id": volume, "name": "snapshot", "metadata": {"why": "test"}}})["snapshot"]["id"]
        self.await_record("snapshot", id)
        return id

    def attach(self, server: str, volume: str) -> Record:
        """Take the three steps that Nova takes."""
        node = self.node
        attachment = node.call("POST", "/v3/attachments", {"attachment": {"volume_uuid": volume, "instance_uuid": str(uuid.uuid4())}})["attachment"]
        node.call("PUT", f"/v3/attachments/{attachment['id']}", {"attachment": {"connector": CONNECTOR}})
        node.call("POST", f"/v3/attachments/{attachment['id']}/action", {"os-complete": {}})
        self.named(f"attachment {server}", attachment["id"])
        self.named(f"server {server}", attachment["instance"])
        return attachment

    def manage(self, volume_type: str) -> str:
        self.await_scheduling()
        asked = {"cluster": f"{CLUSTER}#fast", "ref": {"source-name": "found"}, "name": "found", "volume_type": volume_type}
        id = self.node.call("POST", "/v3/manageable_volumes", {"volume": asked})["volume"]["id"]
        self.node.await_volume(id, "available")
        return id

    def fail_over(self, target: str, status: str) -> None:
        node = self.node
        self.request_failover(target)

        def ended() -> bool:
            services = node.call("GET", "/v3/os-services?binary=cinder-volume")["services"]
            return all(one["replication_status"] == status for one in services + node.call("GET", "/v3/clusters/detail")["clusters"]) and all(
                one["replication_status"] == status for one in node.call("GET", "/v3/volumes/detail")["volumes"])
        wait(f"the failover to {target} has ended", ended)
        node.call("PUT", "/v3/clusters/enable", {"name": CLUSTER})
        node.call("PUT", "/v3/os-services/enable", {"host": node.host, "binary": "cinder-volume"})
