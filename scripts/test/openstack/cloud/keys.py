"""A project's encrypted volumes, as Barbican and qemu-img see them."""
import json
import os
from typing import Any

import requests

from lab import PATIENCE, expect, until
from tenant import Tenant
from user import User

LUKS = {"provider": "luks", "cipher": "aes-xts-plain64", "key_size": 256, "control_location": "front-end"}


def payload(user: User, key: str) -> Any:
    headers = {"X-Auth-Token": user.token, "Accept": "application/octet-stream"}
    return requests.get(f"{user.lab.url('barbican')}/v1/secrets/{key}/payload", headers=headers, timeout=PATIENCE)


class Keys:
    seen: set[bytes] = set()  # every key that a story has read

    def __init__(self, tenant: Tenant, **specs: str) -> None:
        self.t, self.type = tenant, tenant.type("luks-" + os.urandom(4).hex(), **specs)
        tenant.admin.must("cinder", "POST", f"/types/{self.type}/encryption", {"encryption": LUKS})

    def volume(self, **fields: object) -> str:
        return self.t.volume(volume_type=self.type, **fields)

    def of(self, volume: str) -> str:
        return self.t.admin.get("cinder", f"/volumes/{volume}/encryption")["encryption_key_id"]

    def opened(self, volume: str, site: str, user: User | None = None) -> tuple[list[str], dict[str, object]]:
        """Returns the arguments and the disk by which QEMU opens a volume with the key that its user gets."""
        got, path = payload(user or self.t.user, self.of(volume)), self.t.lab.dir / f"passphrase-{os.urandom(8).hex()}"
        expect(got.ok, f"Barbican answers {got.status_code} for the key of {volume}")
        self.seen.add(got.content)
        path.write_text(got.content.hex())
        return ["--object", f"secret,id=key,file={path}"], {"driver": "luks", "key-secret": "key", "file": self.t.backend.disk(self.t.stored_as(volume), site)}

    def size(self, volume: str, site: str = "default") -> int:
        secret, disk = self.opened(volume, site)
        return json.loads(self.t.lab.output("qemu-img", "qemu-img", "info", "--output=json", *secret, "json:" + json.dumps(disk)))["virtual-size"]

    def holds(self, volume: str, data: bytes, site: str = "default", offset: int = 0, user: User | None = None) -> None:
        (secret, disk), path = self.opened(volume, site, user), self.t.lab.dir / os.urandom(8).hex()
        part = {"driver": "raw", "offset": offset, "size": len(data), "file": disk}
        self.t.lab.output("qemu-img", "qemu-img", "convert", *secret, "json:" + json.dumps(part), path)
        expect(path.read_bytes() == data, f"volume {volume} decrypts to other bytes at {site}")

    def write(self, volume: str, data: bytes, site: str = "default", offset: int = 0) -> None:
        (secret, disk), path = self.opened(volume, site), self.t.lab.dir / os.urandom(8).hex()
        path.write_bytes(data)
        self.t.lab.output("qemu-img", "qemu-io", *secret, "-c", f"write -s {path} {offset} {len(data)}", "json:" + json.dumps(disk))

    def gone(self, key: str) -> None:
        until(f"key {key} to be deleted", lambda: payload(self.t.user, key).status_code == 404)

    def share(self, volume: str) -> None:
        """Does what the manual asks of the owner of a key from Cinder."""
        nodes = User(self.t.lab, "services", "service")
        typed = f"openstack --os-username alice --os-project-name shop acl user add --user {nodes.id} /secrets/{self.of(volume)}"
        self.t.lab.output("openstack", "sh", "-c", ". ./openrc && " + typed)
