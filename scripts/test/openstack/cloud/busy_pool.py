"""Load on the Ceph pool of a test: replicated volumes that belong to no server, some of them written continuously."""
from concurrent.futures import ThreadPoolExecutor

from lab import say, until
from nodes import TARGET, Ceph
from tenant import Tenant
from writers import Writer

VOLUMES = 100
WRITERS = 15


class BusyPool:
    def __init__(self, ceph: Ceph, tenant: Tenant) -> None:
        """Returns when every volume has a replica, and writes of every client have reached the target."""
        self.ceph = ceph
        self.tenant = tenant
        self.volumes = list(ThreadPoolExecutor(4).map(lambda _: tenant.volume(volume_type=tenant.replicated), range(VOLUMES)))
        for volume in self.volumes:
            until(f"the replica of {volume}", lambda: ceph.replicated(volume))
        self.writers = [self.start_writer(volume) for volume in self.volumes[:WRITERS]]
        self.replicated_blocks = [writer.reaches(TARGET) for writer in self.writers]
        say(f"the pool has {VOLUMES} more volumes, and {WRITERS} clients write to them")

    def start_writer(self, volume: str) -> Writer:
        """Opens a volume without an attachment, so that the failover has no server to recover for it."""
        answer = self.tenant.change(volume, "os-initialize_connection", connector={"host": "load"})
        writer = Writer(self.ceph, answer["connection_info"]["data"])
        writer.goes_on()
        return writer

    def expect_failed_over(self) -> None:
        for writer, blocks in zip(self.writers, self.replicated_blocks):
            writer.kill()
            writer.kept(blocks, TARGET)
        for volume in self.volumes:
            self.tenant.volume_is(volume, "available")
