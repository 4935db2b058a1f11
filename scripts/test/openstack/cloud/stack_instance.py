"""An instance of the real cloud. Only Nova, Neutron, the guest and the storage are asked about it."""
import secrets
import socket
from dataclasses import dataclass
from typing import Any

import nodes
from lab import PATIENCE, expect, until
from stack_cloud import SHELL_PORT, Cloud, create
from tenant import disk

BOOT_PATIENCE = 4 * PATIENCE  # several guests share the processors, in software emulation
RECORD_OFFSET = 30 << 20  # as in etc/guest-init
RECORD_SIZE = 4096

# The kinds of disks.
VOLUME, LOCAL_ROOT, EPHEMERAL, SWAP = "volume", "local root", "ephemeral", "swap"

Records = dict[str, list[str]]  # the words on each disk, by device


@dataclass
class Kind:
    disks: tuple[str, ...]  # in the order of their devices
    flavor: str = "plain"
    image: str = "bios"
    config_drive: bool = False


class Instance:
    def __init__(self, cloud: Cloud, name: str, kind: Kind) -> None:
        """Asks Nova for the instance, and does not wait."""
        self.cloud = cloud
        self.name = name
        self.disks = {"vd" + letter: of for letter, of in zip("abcd", kind.disks)}
        self.records: Records = {}  # as last seen

        image = cloud.images[kind.image]
        self.volumes = {device: self.create_volume(image if device == "vda" else None) for device, of in self.disks.items() if of == VOLUME}
        devices = [disk(volume, 0 if device == "vda" else -1) for device, volume in self.volumes.items()]
        local_root = self.disks["vda"] == LOCAL_ROOT
        if local_root:
            devices.insert(0, disk(image, 0, source_type="image", destination_type="local"))

        user = cloud.tenant
        self.port = create(user, "neutron", "port", network_id=cloud.network, security_groups=[cloud.security_group])
        floating = {"floatingip": {"floating_network_id": cloud.public_network, "port_id": self.port}}
        self.floating_ip = user.must("neutron", "POST", "/floatingips", floating)["floatingip"]["floating_ip_address"]
        self.id = create(user, "nova", "server", name=name, flavorRef=kind.flavor, imageRef=image if local_root else "",
                         networks=[{"port": self.port}], config_drive=kind.config_drive, block_device_mapping_v2=devices)

    def create_volume(self, image: str | None) -> str:
        volume = create(self.cloud.tenant, "cinder", "volume", size=1, volume_type="replicated", imageRef=image)
        self.cloud.await_volume(volume, "available")
        return volume

    def attach(self, device: str, volume: str) -> None:
        """Waits until the guest has written to the volume."""
        self.cloud.tenant.must("nova", "POST", f"/servers/{self.id}/os-volume_attachments", {"volumeAttachment": {"volumeId": volume}})
        self.cloud.await_volume(volume, "in-use")
        self.disks[device] = VOLUME
        self.volumes[device] = volume
        until(f"{self.name} to see {device}", lambda: device in self.read_in_guest())
        self.write()

    def detach(self, device: str) -> str:
        """Returns the volume, and does not wait."""
        volume = self.volumes.pop(device)
        del self.disks[device], self.records[device]
        self.cloud.tenant.must("nova", "DELETE", f"/servers/{self.id}/os-volume_attachments/{volume}")
        return volume

    def exists(self) -> bool:
        return bool(self.cloud.admin.ask("nova", "GET", f"/servers/{self.id}").status_code != 404)

    def show(self) -> Any:
        return self.cloud.admin.get("nova", f"/servers/{self.id}")["server"]

    def host(self) -> str:
        return self.show()["OS-EXT-SRV-ATTR:host"]

    def actions(self) -> list[str]:
        """Returns all that Nova was asked to do with the instance."""
        return [a["action"] for a in self.cloud.admin.get("nova", f"/servers/{self.id}/os-instance-actions")["instanceActions"]]

    def await_status(self, status: str) -> None:
        def reached() -> bool:
            now = self.show()
            expect(now["status"] != "ERROR", f"{self.name} is in ERROR: {now.get('fault')}")
            return now["status"] == status and not now["OS-EXT-STS:task_state"]
        until(f"{self.name} to be {status}", reached, BOOT_PATIENCE)

    def act(self, action: str, then: str, fields: object = None) -> None:
        self.cloud.tenant.must("nova", "POST", f"/servers/{self.id}/action", {action: fields})
        self.await_status(then)

    def mark_local_disk(self, value: str) -> None:
        self.cloud.tenant.must("nova", "POST", f"/servers/{self.id}/metadata", {"metadata": {"lockstep:local_disk": value}})

    def delete(self) -> None:
        self.cloud.tenant.must("nova", "DELETE", f"/servers/{self.id}")
        until(f"{self.name} to go", lambda: not self.exists())

    def ask_guest(self, command: str) -> str:
        """Returns the output of a command in the guest, through its floating IP."""
        def attempt() -> str:
            try:
                with socket.create_connection((self.floating_ip, SHELL_PORT), timeout=2) as shell:
                    shell.settimeout(PATIENCE)
                    shell.sendall(f"{command}; exit\n".encode())
                    return shell.makefile().read()
            except OSError:
                return ""
        return until(f"{self.name} to answer at its floating IP", attempt, BOOT_PATIENCE)

    def read_in_guest(self) -> Records:
        lines = (line.split() for line in self.ask_guest("records").splitlines())
        return {device: words for device, *words in lines}

    def read_in_ceph(self, site: str) -> Records:
        """Returns the records of the volumes. That of a missing replica is empty."""
        ceph = self.cloud.ceph
        found: Records = {device: [] for device in self.volumes}
        with ceph.clusters[site].open_ioctx(nodes.POOL) as pool:
            for device, volume in self.volumes.items():
                try:
                    with ceph.rbd.Image(pool, f"volume-{volume}", read_only=True) as image:
                        found[device] = image.read(RECORD_OFFSET, RECORD_SIZE).rstrip(b"\0").decode().split()
                except ceph.rbd.ImageNotFound:
                    continue
        return found

    def write(self) -> None:
        """Has the guest add a new word to each disk."""
        word = secrets.token_hex(3)
        self.ask_guest(f"append {word}; echo done")
        self.records = self.read_in_guest()
        written = {device for device, words in self.records.items() if words[-1:] == [word]}
        expect(written == set(self.disks), f"{self.name} has {self.records} after writing {word}")

    def await_replicas(self, site: str) -> None:
        def arrived() -> bool:
            return all(words[:len(self.records[device])] == self.records[device] for device, words in self.read_in_ceph(site).items())
        until(f"the replicas of {self.name}", arrived, 2 * PATIENCE)

    def expect_running_at(self, site: str, lost: set[str] | None = None) -> None:
        """Expects that the guest has just its disks, with their data, and writes to the storage of a site."""
        status = self.show()["status"]
        expect(status == "ACTIVE", f"{self.name} is {status}")
        found = self.read_in_guest()
        expect(set(found) == set(self.disks), f"{self.name} has the disks {found}")
        self.expect_data(found, lost or set())

        self.write()
        for device, words in self.read_in_ceph(site).items():
            expect(words == self.records[device], f"{self.name} does not write its disk {device} at {site}")

    def expect_data(self, found: Records, lost: set[str]) -> None:
        """Expects that each disk has all that was written to it. A disk of a lost kind must have nothing old."""
        for device, words in found.items():
            before = self.records[device]
            kept = words[:len(before)] == before
            blank = not any(word in before or not word.startswith("boot-") for word in words)
            right = {SWAP: kept or blank}.get(self.disks[device], blank if self.disks[device] in lost else kept)
            expect(right, f"the {self.disks[device]} disk {device} of {self.name} has {words}; it had {before}")
        self.records.update(found)
