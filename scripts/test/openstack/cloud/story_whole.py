"""What else a cloud brings when it moves: encrypted volumes, a policy file and notifications."""
import json
import os

import amqp
import pymysql

import nodes
from keys import Keys
from lab import expect, say, until
from tenant import Tenant

BLOCK = 1 << 16


class Whole:
    """Each service makes an encrypted volume and a backup of it. The next one must open all volumes, and restore the last backup."""

    def __init__(self, tenant: Tenant) -> None:
        self.t, self.keys = tenant, Keys(tenant, replication_enabled="<is> True")
        self.last: dict[str, tuple[int, bytes]] = {}  # the last block of each volume: Cinder's lies beyond the volume's size
        self.add("default", by_cinder=True)

    def add(self, site: str, by_cinder: bool) -> str:
        volume, block = self.keys.volume(), os.urandom(BLOCK)
        if by_cinder and isinstance(self.t.backend, nodes.Ceph):  # Cinder 21 forgets this for an encrypted volume, and the import says so
            self.t.backend.mirror(volume, site)
            with pymysql.connect(unix_socket=str(self.t.lab.dir / "mariadb.sock"), user="lab", database="cinder", autocommit=True) as database:
                database.cursor().execute("UPDATE volumes SET replication_status = 'enabled' WHERE id = %s", [volume])
        self.last[volume] = self.keys.size(volume, site) - BLOCK, block
        self.keys.write(volume, block, site, self.last[volume][0])
        self.backup = self.t.backup(volume), volume
        return volume

    def opens(self, site: str) -> None:
        for volume, (offset, block) in self.last.items():
            self.keys.holds(volume, block, site, offset)

    def restores(self, backup: str, of: str, site: str) -> None:
        t, copy = self.t, self.keys.volume()
        t.user.must("cinder", "POST", f"/backups/{backup}/restore", {"restore": {"volume_id": copy}})
        t.volume_is(copy, "available")
        t.backup_is_ready(backup)
        self.keys.holds(copy, self.last[of][1], site, self.last[of][0])
        t.user.must("cinder", "DELETE", f"/volumes/{copy}")
        t.gone("cinder", f"/volumes/{copy}")

    def await_replicas(self, ceph: nodes.Ceph, site: str, to: str) -> None:
        for volume in self.last:
            until(f"the encrypted volume at {to}", lambda: ceph.tail(volume, to) == ceph.tail(volume, site))

    def take_over(self, site: str, by_cinder: bool) -> None:
        t, theirs = self.t, self.backup[1]
        self.opens(site)
        self.restores(*self.backup, site)
        if not by_cinder:
            self.restores(t.backup(theirs), theirs, site)
        volume = self.add(site, by_cinder)
        got = t.user.ask("cinder", "POST", f"/volumes/{volume}/action", {"os-update_readonly_flag": {"readonly": True}})
        expect(got.status_code == 403, f"the policy file forbids this, but the answer is {got.status_code}")
        until("the notification", lambda: self.told("volume.create.end", volume))
        say(f"ok   {len(self.last)} encrypted volumes open, the other service's backup of one is restored, the policy holds, and billing is told")

    def told(self, event: str, volume: str) -> bool:
        with amqp.Connection("127.0.0.1:" + self.t.lab.port("rabbitmq"), "lab", self.t.lab.password) as connection:
            channel = connection.channel()
            while got := channel.basic_get("notifications.info", no_ack=True):
                message = json.loads(json.loads(got.body)["oslo.message"])
                if (message["event_type"], message["payload"].get("volume_id")) == (event, volume):
                    return True
        return False
