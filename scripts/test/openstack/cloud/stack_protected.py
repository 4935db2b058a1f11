"""An instance of the real cloud whose disks in Nova's pool are replicated."""
from typing import Any

from lab import PATIENCE, expect, until
from stack_cloud import Cloud
from stack_instance import EPHEMERAL, LOCAL_ROOT, SWAP, Instance, Kind, Records
from stack_pool import NovaPool

SUFFIXES = {LOCAL_ROOT: "_disk", EPHEMERAL: "_disk.eph0", SWAP: "_disk.swap"}


class ProtectedInstance(Instance):
    def __init__(self, cloud: Cloud, name: str, kind: Kind) -> None:
        super().__init__(cloud, name, kind)
        self.pool = NovaPool(cloud)
        self.images = {device: self.id + SUFFIXES[of] for device, of in self.disks.items() if of in SUFFIXES}
        self.root = self.images["vda"]
        self.before_resize: list[str] = []

    def read_in_ceph(self, site: str) -> Records:
        found = super().read_in_ceph(site)
        for device, name in self.images.items():
            try:
                found[device] = self.pool.words(site, name)
            except self.cloud.ceph.rbd.ImageNotFound:
                found[device] = []
        return found

    def expect_data(self, found: Records, lost: set[str]) -> None:
        """Expects that each disk, even swap, has all that was written to it, and then only the words of boots."""
        expect(not lost, f"the dry run says that {self.name} loses its {lost} disks")
        for device, words in found.items():
            before = self.records[device]
            is_intact = words[:len(before)] == before and all(word.startswith("boot-") for word in words[len(before):])
            expect(is_intact, f"the {self.disks[device]} disk {device} of {self.name} has {words}; it had {before}")
        self.records.update(found)

    def expect_intact(self) -> None:
        self.expect_data(self.read_in_guest(), lost=set())

    def protection(self) -> Any:
        """Returns the instance's entry in the protection report."""
        found, = (s for s in self.cloud.console.get(f"/v1/protection?all=true&search={self.id}")["servers"] if s["id"] == self.id)
        return found

    def await_protected(self) -> None:
        last: list[Any] = [None]

        def is_protected() -> bool:
            last[0] = self.protection()
            return bool(last[0]["verdict"] == "protected")

        try:
            until(f"{self.name} to be protected", is_protected, 3 * PATIENCE)
        finally:
            expect(last[0] and last[0]["verdict"] == "protected", f"{self.name} is not protected: {last[0]}")

    def expect_unprotected(self) -> None:
        found = self.protection()
        expect(found["verdict"] != "protected", f"{self.name} is shown as protected: {found}")

    def rebuild(self) -> None:
        self.act("rebuild", then="ACTIVE", fields={"imageRef": self.cloud.images["bios"]})
        before = self.records
        self.write()
        expect(before["vda"][-1] not in self.records["vda"], f"the rebuild of {self.name} has kept its old disk")

    def resize(self) -> None:
        """Leaves the resize unconfirmed, and has the guest write a word that a revert takes back from the root disk."""
        self.before_resize = self.records["vda"]
        self.act("resize", then="VERIFY_RESIZE", fields={"flavorRef": "swap-larger"})
        self.write()

    def revert(self) -> None:
        reverted_word = self.records["vda"][-1]
        self.act("revertResize", then="ACTIVE")
        self.records = self.read_in_guest()
        words = self.records["vda"]
        is_reverted = words[:len(self.before_resize)] == self.before_resize and reverted_word not in words
        expect(is_reverted, f"{self.name} has {words} after the revert")

    def migrate_live(self, host: str) -> None:
        """Expects that the guest keeps running, and that Lockstep learns its new host, whose guard must then answer for it."""
        console = self.cloud.console
        self.cloud.admin.must("nova", "POST", f"/servers/{self.id}/action", {"os-migrateLive": {"host": host, "block_migration": False}})
        self.await_status("ACTIVE")
        expect(self.host() == host, f"{self.name} has stayed on {self.host()}")
        path = f"/os-migrations?instance_uuid={self.id}"
        until("the old host to clean up", lambda: all(each["status"] == "completed" for each in self.cloud.admin.get("nova", path)["migrations"]))
        expect(self.read_in_guest() == self.records, f"the live migration has rebooted {self.name}, or changed its disks")
        until(f"the new host of {self.name}", lambda: any(
            each["id"] == self.id and each["host"] == host for each in console.get(f"/v1/clusters/{console.name}/disks")["instances"]))
