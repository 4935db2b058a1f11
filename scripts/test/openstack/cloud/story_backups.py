"""A chain of backups that Cinder begins, Lockstep continues, and Cinder restores."""
import os

import nodes
from lab import say
from tenant import Tenant

BLOCK = 1 << 16


class Chain:
    def __init__(self, tenant: Tenant, ceph: nodes.Ceph) -> None:
        self.tenant, self.ceph = tenant, ceph
        self.volume, self.data, self.newest = tenant.volume(volume_type=tenant.replicated), b"", ""
        self.extend("default", incremental=False)

    def extend(self, site: str, incremental: bool) -> None:
        """Writes to the volume, and backs it up."""
        block = os.urandom(BLOCK)
        self.ceph.write(self.volume, block, len(self.data), site)
        self.data += block
        self.newest = self.tenant.backup(self.volume, incremental=incremental)

    def restore(self, site: str) -> None:
        t = self.tenant
        copy = t.volume()
        t.user.must("cinder", "POST", f"/backups/{self.newest}/restore", {"restore": {"volume_id": copy}})
        t.volume_is(copy, "available")
        t.backup_is_ready(self.newest)
        t.holds(copy, self.data + bytes(BLOCK), site)
        t.user.must("cinder", "DELETE", f"/volumes/{copy}")
        t.gone("cinder", f"/volumes/{copy}")

    def take_over(self, site: str, by_cinder: bool) -> None:
        """Cinder must begin with a full backup, see docs/reference/backup-stores.md."""
        self.restore(site)
        self.extend(site, incremental=not by_cinder)
        say("ok   the last backup of the other service is restored, and another is made")
