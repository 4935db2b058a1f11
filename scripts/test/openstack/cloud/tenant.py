"""What a project does with its servers and volumes on one backend. Each step waits for its end."""
import json
import os
from typing import Any

import nodes
from lab import Lab, expect, until
from services import FLAVOR
from user import User

Disk = dict[str, object]
SIZE = 1 << 20  # of an image


def disk(source: str | None, index: int = -1, **fields: object) -> Disk:
    return {"source_type": "volume", "destination_type": "volume", "boot_index": index, **({"uuid": source} if source else {}), **fields}


class Tenant:
    def __init__(self, lab: Lab, backend: nodes.Backend) -> None:
        self.lab, self.backend = lab, backend
        self.other = self  # on the backend to which its volumes migrate
        self.user, self.admin = User(lab, "alice", "shop"), User(lab, "keeper", "shop")
        self.service_token = User(lab, "services", "service").token
        self.admin.must("cinder", "PUT", f"/os-quota-sets/{self.user.project}", {"quota_set": {"volumes": -1, "snapshots": -1, "gigabytes": -1, "backups": -1}})
        self.plain, self.replicated = self.type("plain"), self.type("replicated", replication_enabled="<is> True")
        self.data = os.urandom(SIZE)
        self.image = self.admin.image(self.data, hw_rescue_device="disk", hw_rescue_bus="virtio")

    def type(self, name: str, **specs: str) -> str:
        fields = {"name": f"{self.backend.name}-{name}", "extra_specs": {"volume_backend_name": self.backend.name, **specs}}
        return self.admin.must("cinder", "POST", "/types", {"volume_type": fields})["volume_type"]["id"]

    def convert(self, data: bytes, source: str, target: str) -> bytes:
        """Returns the first SIZE bytes of an image in another format."""
        path = self.lab.dir / os.urandom(8).hex()
        path.write_bytes(data)
        self.lab.output("qemu-img", "qemu-img", "dd", "-f", source, "-O", target, f"bs={SIZE}", "count=1", f"if={path}", f"of={path}.new")
        return path.with_suffix(".new").read_bytes()

    def qcow2_image(self) -> str:
        return self.admin.image(self.convert(self.data, "raw", "qcow2"), disk_format="qcow2")

    def downloads(self, image: str) -> int:
        return self.lab.log("glance").count(f"GET /v2/images/{image}/file ")

    def order(self, **fields: object) -> str:
        """Asks for a volume, and does not wait."""
        return self.user.must("cinder", "POST", "/volumes", {"volume": {"size": 1, "volume_type": self.plain, **fields}})["volume"]["id"]

    def volume(self, **fields: object) -> str:
        return self.volume_is(self.order(**fields), "available")["id"]

    def show_volume(self, volume: str) -> Any:
        return self.admin.get("cinder", f"/volumes/{volume}")["volume"]

    def volume_is(self, volume: str, status: str, attachments: int | None = None) -> Any:
        def get() -> Any:
            now = self.show_volume(volume)
            expect("error" not in now["status"] or status == "error", f"volume {volume} is in {now['status']}")
            return now["status"] == status and attachments in (None, len(now["attachments"])) and now
        return until(f"volume {volume} to be {status}", get)

    def change(self, volume: str, action: str, **fields: object) -> Any:
        return self.user.must("cinder", "POST", f"/volumes/{volume}/action", {action: fields})

    def retype(self, volume: str, to: str) -> None:
        self.change(volume, "os-retype", new_type=to, migration_policy="on-demand")
        until(f"the retype of {volume}", lambda: self.show_volume(volume)["status"] != "retyping", 600)
        expect(self.show_volume(volume)["volume_type_id"] == to, f"volume {volume} has its old type: {self.messages(volume)}")

    def stored_as(self, volume: str) -> str:
        return self.show_volume(volume)["os-vol-mig-status-attr:name_id"] or volume

    def messages(self, volume: str) -> list[str]:
        return [m["user_message"] for m in self.user.get("cinder", f"/messages?resource_uuid={volume}")["messages"]]

    def told(self, volume: str, words: str) -> None:
        message, = until(f"a message about {volume}", lambda: self.messages(volume))
        expect(words in message, f"the user is told: {message}")

    def holds(self, volume: str, data: bytes, site: str = "default") -> None:
        expect(self.backend.read(volume, len(data), site) == data, f"volume {volume} has other bytes at {site}")

    def snapshot_is_ready(self, snapshot: str) -> None:
        until(f"snapshot {snapshot}", lambda: self.user.get("cinder", f"/snapshots/{snapshot}")["snapshot"]["status"] == "available")

    def backup(self, volume: str, **fields: Any) -> str:
        backup = self.user.must("cinder", "POST", "/backups", {"backup": {"volume_id": volume, **fields}})["backup"]["id"]
        self.backup_is_ready(backup)
        return backup

    def backup_is_ready(self, backup: str) -> None:
        def ready() -> bool:
            now = self.user.get("cinder", f"/backups/{backup}")["backup"]
            expect(now["status"] != "error", f"backup {backup} has failed: {now['fail_reason']}")
            return now["status"] == "available"
        until(f"backup {backup}", ready)

    def attachments(self, volume: str) -> list[str]:
        return [a["id"] for a in self.user.get("cinder", f"/attachments?volume_id={volume}")["attachments"]]

    def server(self, *disks: Disk, image: str = "", host: str = "", name: str = "story", group: str = "", **more: object) -> str:
        fields: dict[str, object] = {"name": name, "flavorRef": FLAVOR, "networks": "none", "host": host, **more}
        if all(d["boot_index"] != 0 for d in disks):
            fields["imageRef"] = image or self.image
            disks = disks and (disk(self.image, 0, source_type="image", destination_type="local"), *disks)
        fields["block_device_mapping_v2"] = disks
        body = {"server": {key: value for key, value in fields.items() if value}, "os:scheduler_hints": {"group": group} if group else {}}
        server = (self.admin if host else self.user).must("nova", "POST", "/servers", body)["server"]["id"]
        self.server_is(server, "ACTIVE")
        return server

    def with_disks(self) -> tuple[str, str, str]:
        """Returns a new server, its root volume and its data volume."""
        root, data = self.volume(imageRef=self.image), self.volume()
        return self.server(disk(root, 0), disk(data)), root, data

    def show_server(self, server: str) -> Any:
        return self.admin.get("nova", f"/servers/{server}")["server"]

    def server_is(self, server: str, status: str) -> None:
        def settled() -> Any:
            now = self.show_server(server)
            passing = {"BUILD", "MIGRATING", "VERIFY_RESIZE", "SHELVED"} - {status}
            return now["OS-EXT-STS:task_state"] is None and now["status"] not in passing and now
        now: Any = until(f"server {server} to be {status}", settled)
        expect(now["status"] == status, f"server {server} is {now['status']}, not {status}. {now.get('fault', {}).get('message', '')}")

    def host(self, server: str) -> str | None:
        return self.show_server(server)["OS-EXT-SRV-ATTR:host"]

    def act(self, server: str, action: str, fields: object = None, then: str = "ACTIVE") -> None:
        who = self.admin if action in ("migrate", "os-migrateLive", "evacuate") else self.user
        who.must("nova", "POST", f"/servers/{server}/action", {action: fields})
        self.server_is(server, then)

    def guest(self, server: str) -> Any:
        return json.loads((self.lab.dir / "guests" / f"{server}.json").read_text())

    def disks(self, server: str) -> dict[str, Any]:
        """Returns the connection of each volume that the guest has open."""
        return {info["serial"]: info for info in self.guest(server)["disks"].values()}

    def uses(self, server: str, *volumes: str) -> None:
        """Expects that the guest has just these volumes open, each with one attachment to its host."""
        until(f"the disks of {server}", lambda: set(self.disks(server)) == set(volumes))
        for volume in volumes:
            until(f"{volume} to have one attachment", lambda: len(self.attachments(volume)) == 1)
            seen = self.volume_is(volume, "in-use", 1)["attachments"][0]
            expect((seen["server_id"], seen["host_name"]) == (server, self.guest(server)["host"]), f"the attachment is {seen}")

    def learns_size(self, server: str, gib: int) -> None:
        until(f"{server} to get the event volume-extended", lambda: self.guest(server).get("extended") == gib << 30)

    def attach(self, server: str, volume: str, attachments: int | None = 1) -> None:
        self.user.must("nova", "POST", f"/servers/{server}/os-volume_attachments", {"volumeAttachment": {"volumeId": volume}})
        self.volume_is(volume, "in-use", attachments)

    def detach(self, server: str, volume: str, then: str = "available", attachments: int = 0) -> None:
        path = f"/servers/{server}/os-volume_attachments/{volume}"
        self.user.must("nova", "DELETE", path)
        self.volume_is(volume, then, attachments)
        self.gone("nova", path)

    def gone(self, service: str, path: str) -> None:
        until(f"{path} to go", lambda: self.user.ask(service, "GET", path).status_code == 404)

    def migrate_live(self, server: str) -> None:
        before = self.host(server)
        self.act(server, "os-migrateLive", {"host": None, "block_migration": "auto"})
        expect(self.host(server) != before, f"server {server} has not moved")

    def migrate_cold(self, server: str) -> None:
        before = self.host(server)
        self.act(server, "migrate", then="VERIFY_RESIZE")
        self.act(server, "confirmResize")
        expect(self.host(server) != before, f"server {server} has not moved")

    def shelve(self, server: str) -> None:
        self.act(server, "shelve", then="SHELVED_OFFLOADED")
        until(f"{server} to leave its host", lambda: not self.host(server))
