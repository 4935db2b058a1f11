"""The steps of suite_disks.py about recovery points. The points of one guest are counted while the other steps run."""
import time
from datetime import UTC, datetime

from lab import PATIENCE, expect, say, until
from nodes import TARGET
from stack_cloud import Cloud, create
from stack_hosts import HOME, NOVA_POOL
from stack_instance import RECORD_OFFSET, RECORD_SIZE
from stack_ledger import Ledger, is_consistent
from stack_points import Points, await_points
from stack_pool import NovaPool
from stack_protected import ProtectedInstance

WANTED_POINTS = 100
GARBAGE = "encrypted"


class PointSteps:
    ledger: Ledger  # of the instance "whole"
    deleted_volume: str

    def __init__(self, cloud: Cloud, instances: dict[str, ProtectedInstance]) -> None:
        self.cloud = cloud
        self.console = cloud.console
        self.instances = instances

    def set_policy(self, *flags: str) -> None:
        self.console.type("points", "set", self.console.name, *flags, "--yes")

    def begin_points(self) -> None:
        """With a history, the instances with one disk get points too. They then only keep those, which spares the processor."""
        self.set_policy("--interval", "5s", "--history", "1h")
        self.ledger = Ledger(self.instances["whole"])
        self.ledger.start()
        await_points(TARGET, *self.instances.values())
        self.set_policy("--history", "off", "--hold")
        expect(not self.cloud.tenant.get("cinder", "/snapshots")["snapshots"], "the tenant sees the points")
        say(f"ok   each instance has a point at the target; the guest has made {self.ledger.describe_writes()}")

    def words_of(self, volume: str) -> list[str]:
        data = self.cloud.ceph.read(volume, RECORD_OFFSET + RECORD_SIZE)[RECORD_OFFSET:]
        return data.rstrip(b"\0").decode().split()

    def delete_volume(self, volume: str) -> None:
        path = f"/volumes/{volume}"
        self.cloud.tenant.must("cinder", "DELETE", path)
        until(f"volume {volume} to go", lambda: self.cloud.tenant.ask("cinder", "GET", path).status_code == 404)

    def back_up(self) -> None:
        def is_available() -> bool:
            now = tenant.get("cinder", f"/backups/{backup}")["backup"]
            expect(now["status"] != "error", f"the backup is {now}")
            return bool(now["status"] == "available")

        tenant = self.cloud.tenant
        instance = self.instances["overwritten"]
        backup = create(tenant, "cinder", "backup", volume_id=instance.volumes["vdb"], force=True)
        copy = instance.create_volume(None)
        until("the backup", is_available)

        tenant.must("cinder", "POST", f"/backups/{backup}/restore", {"restore": {"volume_id": copy}})
        self.cloud.await_volume(copy, "available")
        expect(self.words_of(copy) == instance.records["vdb"], f"the restored backup has {self.words_of(copy)}")
        self.delete_volume(copy)
        say("ok   the backup of a volume with points has its data")

    def restore_earlier_point(self) -> None:
        """The guest destroys its records and its boot sector, and the newest point has that damage."""
        instance = self.instances["overwritten"]
        points = Points(instance)
        instance.write()
        self.set_policy("--history", "1h", "--hold=false")
        earlier, = await_points(TARGET, instance)
        self.set_policy("--history", "off", "--hold")

        for device in points.devices:
            for block in 0, RECORD_OFFSET // RECORD_SIZE:
                instance.ask_guest(f"echo {GARBAGE} | dd of=/dev/{device} bs={RECORD_SIZE} seek={block} conv=sync,fsync; echo done")
        damaged = points.records(TARGET, points.await_newer(TARGET, datetime.now(UTC)))
        expect(all(words == [GARBAGE] for words in damaged.values()), f"the newest point has {damaged}")

        instance.act("os-stop", then="SHUTOFF")
        _, rollback = self.console.type("points", "restore", instance.name, earlier, "--yes")
        instance.act("os-start", then="ACTIVE")
        instance.expect_intact()
        await_points(TARGET, instance)
        instance.await_protected()

        _, (copy,) = self.console.type("points", "copy", instance.name, rollback["kept_as"], "--volume", instance.volumes["vdb"], "--wait")
        expect(self.words_of(copy["id"]) == [GARBAGE], f"the kept writes are {self.words_of(copy['id'])}")
        self.delete_volume(copy["id"])

        self.console.type("points", "discard", instance.name, rollback["kept_as"], "--yes")
        pool = NovaPool(self.cloud)
        until("the kept writes to go", lambda: rollback["kept_as"] not in pool.rbd(HOME, "snap", "ls", f"{NOVA_POOL}/{instance.root}"))
        say("ok   a guest that had overwritten its disks runs on an earlier point, and its later writes were kept until their discard")

    def restore_without_client(self) -> None:
        """The request is all that a client has done before it died."""
        instance = self.instances["overwritten"]
        points = Points(instance)
        instance.act("os-stop", then="SHUTOFF")
        point = points.usable(HOME)[-1]
        path = f"/v1/clusters/{self.console.name}/points/{instance.id}/rollback"
        self.cloud.admin.must("lockstep", "POST", path, {"point": point["id"], "volumes": point["restores"]})

        refusal = self.cloud.tenant.ask("nova", "POST", f"/servers/{instance.id}/action", {"os-start": None})
        expect(refusal.status_code == 409, f"Nova answers the owner's start with {refusal.status_code}")
        until("the disks to return", lambda: not self.console.get(path)["remaining"])
        returned_at = time.monotonic()
        until("the nodes to unlock the instance", lambda: not instance.show()["locked"])
        took = time.monotonic() - returned_at

        instance.act("os-start", then="ACTIVE")
        instance.expect_intact()
        self.console.type("points", "discard", instance.name, self.console.get(path)["kept_as"], "--yes")
        say(f"ok   a restore without a client has ended by itself, and its lock {took:.0f} s later")

    def retained(self) -> list[str]:
        return [volume["id"] for volume in self.console.get("/v1/deleted-volumes")["volumes"]]

    def delete_instance(self) -> None:
        """The hold has pinned points of both disks."""
        instance = self.instances.pop("overwritten")
        volume = instance.volumes["vdb"]
        instance.delete()
        self.cloud.await_volume(volume, "available")
        self.delete_volume(volume)

        until("the disk and the volume to be retained", lambda: volume in self.retained() and len(self.retained()) > 1)
        until("the disk's former replica to go", lambda: not self.cloud.ceph.nova_disks(TARGET, instance.id))
        self.deleted_volume = volume
        say("ok   a deleted instance and its volume are retained for their points")

    def purge_trash(self) -> None:
        """Ceph purges no image that has a snapshot. The trash also has the disks from before the rebuild and the shelve."""
        until("the purge of Nova's trash", lambda: NovaPool(self.cloud).purge_trash(HOME))
        expect(self.deleted_volume in self.retained(), "the deleted volume has gone during the hold")

        self.set_policy("--hold=false")
        for volume in self.retained():
            self.console.type("volume", "deleted", "purge", volume, "--yes")
        until("the retained disks to go", lambda: not self.retained())
        until("the volume's replica to go", lambda: not self.cloud.ceph.tail(self.deleted_volume, TARGET))
        say("ok   Nova's trash is purged, and so are the retained disks")

    def count_points(self) -> None:
        while (count := self.ledger.consistent_points()) < WANTED_POINTS:
            if count % 10 == 0:
                say(f"{count} points are consistent so far")
            until("another point", lambda: self.ledger.consistent_points() > count, 2 * PATIENCE)
        self.set_policy("--interval", "20s")

    def end_count(self) -> None:
        """The guest keeps writing until its host is lost."""
        self.ledger.stop_reading()
        say(f"ok   all {self.ledger.consistent_points()} points were consistent at the target")
        say(f"ok   no write has failed: {self.ledger.describe_writes()}")

    def check_recovered_guest(self) -> None:
        """Only the volume was replicated to the end. Its journal has brought later writes, but a mirror snapshot may not have."""
        ledger = self.ledger
        newest = max(ledger.seen.values())
        found = ledger.in_guest()
        expect(is_consistent(found), f"the recovered guest has {found} records")
        expect(found == newest, f"the recovered guest has {found} records, and its newest point had {newest}")

        kept = ledger.in_point(ledger.points.history()["rollback"]["kept_as"])
        counts = f"the kept writes have {kept} records, and the point {found}"
        expect(all(later >= earlier for later, earlier in zip(kept, found, strict=True)), counts)
        expect(self.cloud.ceph.mirroring == "snapshot" or not is_consistent(kept), counts)

        _, failover = self.console.type("history", "failovers", "show", "latest")
        points = failover["recovery"]["points"]
        expect(points.get("returned", 0) > 0 and "returning" not in failover, f"the failover has counted {points}")
        self.set_policy("--interval", "auto")
        say(f"ok   the recovered guest has {found} records on its disks; their replicas had {kept}, which are kept")
