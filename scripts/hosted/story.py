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
        self.act(first, "available", {"os-extend": {"new_size": 2}})
        self.act(clone, "available", {"os-retype": {"new_type": "silver"}})
        one, other = self.attach("one", first), self.attach("other", first)
        node.call("GET", f"/v3/attachments/{one['id']}")
        node.detach(one)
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

    def await_scheduling(self) -> None:
        wait("the backend has reported its pools", lambda: self.node.call("GET", "/v3/scheduler-stats/get_pools")["pools"])

    def act(self, volume: str, status: str | None, action: Record) -> None:
        self.node.call("POST", f"/v3/volumes/{volume}/action", action)
        self.node.await_volume(volume, status)

    def snapshot(self, volume: str) -> str:
        id = self.node.call("POST", "/v3/snapshots", {"snapshot": {"volume_id": volume, "name": "snapshot", "metadata": {"why": "test"}}})["snapshot"]["id"]
        wait("the snapshot is available", lambda: self.node.call("GET", f"/v3/snapshots/{id}")["snapshot"]["status"] == "available")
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
