"""A hypervisor that runs nothing. It notes in guests/SERVER.json which disks a guest has open,
at the moments at which Nova's driver for libvirt opens them."""
import json
import time
from pathlib import Path
from typing import Any

from castellan import key_manager
from nova.compute import power_state
from nova.virt import driver, fake
from nova.volume import cinder
from os_brick import encryptors

GUESTS = Path("guests")
SLOW = 60  # seconds for which the file guests/SERVER.slow can delay a guest


def load(instance: Any) -> Any:
    path = GUESTS / f"{instance.uuid}.json"
    return json.loads(path.read_text()) if path.exists() else {"host": None, "disks": {}}


def dawdle(instance: Any) -> None:
    end = time.monotonic() + SLOW
    while (GUESTS / f"{instance.uuid}.slow").exists() and time.monotonic() < end:
        time.sleep(0.2)


# Since Nova 27, a compute must keep the id of its node when it starts again.
Base: Any = getattr(fake, "FakeDriverWithoutFakeNodes", fake.FakeDriver)


class Driver(Base):
    capabilities = dict(fake.FakeDriver.capabilities, supports_bfv_rescue=True)

    def note(self, instance: Any, **changes: object) -> None:
        GUESTS.mkdir(exist_ok=True)
        draft = GUESTS / self._host
        draft.write_text(json.dumps({**load(instance), **changes, "host": self._host}))
        draft.replace(GUESTS / f"{instance.uuid}.json")

    def open_all(self, instance: Any, devices: Any) -> None:
        if devices is not None:
            self.note(instance, disks={d["mount_device"]: d["connection_info"] for d in driver.block_device_info_get_mapping(devices)})

    def read_keys(self, context: Any, instance: Any, devices: Any) -> None:
        """Asks Barbican in the name of Nova's caller, as the driver for libvirt does."""
        connections = [d["connection_info"] for d in driver.block_device_info_get_mapping(devices)]
        found = [encryptors.get_encryption_metadata(context, cinder.API(), c["serial"], c) for c in connections]
        if keys := [key_manager.API().get(context, e["encryption_key_id"]).id for e in found if e]:
            self.note(instance, keys=keys)

    def get_host_ip_addr(self) -> str:
        return "127.0.0.1"

    def spawn(self, context: Any, instance: Any, *args: Any, **named: Any) -> None:
        dawdle(instance)
        self.read_keys(context, instance, named.get("block_device_info"))
        super().spawn(context, instance, *args, **named)
        self.open_all(instance, named.get("block_device_info"))

    def power_on(self, context: Any, instance: Any, network_info: Any, block_device_info: Any = None, *_: Any, **__: Any) -> None:
        self.instances[instance.uuid] = fake.FakeInstance(instance.name, power_state.RUNNING, instance.uuid)
        self.open_all(instance, block_device_info)

    def power_off(self, instance: Any, timeout: int = 0, retry_interval: int = 0) -> None:
        if instance.uuid in self.instances:
            super().power_off(instance)

    def reboot(self, context: Any, instance: Any, network_info: Any, reboot_type: str, block_device_info: Any = None, **_: Any) -> None:
        self.power_on(context, instance, network_info, block_device_info if reboot_type == "HARD" else None)

    def rescue(self, context: Any, instance: Any, network_info: Any, image_meta: Any, rescue_password: str, block_device_info: Any, *_: Any) -> None:
        self.open_all(instance, block_device_info)

    def finish_revert_migration(self, context: Any, instance: Any, network_info: Any, migration: Any,
                                block_device_info: Any = None, power_on: bool = True) -> None:
        super().finish_revert_migration(context, instance, network_info, migration, block_device_info, power_on)
        self.open_all(instance, block_device_info)

    def live_migration(self, context: Any, instance: Any, *args: Any, **named: Any) -> None:
        self.instances.pop(instance.uuid, None)
        super().live_migration(context, instance, *args, **named)

    def post_live_migration_at_destination(self, context: Any, instance: Any, network_info: Any,
                                           block_migration: bool = False, block_device_info: Any = None) -> None:
        self.power_on(context, instance, network_info, block_device_info)

    def destroy(self, context: Any, instance: Any, *args: Any, **named: Any) -> None:
        super().destroy(context, instance, *args, **named)
        if load(instance)["host"] == self._host:
            self.note(instance, disks={})

    def attach_volume(self, context: Any, connection_info: Any, instance: Any, mountpoint: str, **_: Any) -> None:
        self.note(instance, disks={**load(instance)["disks"], mountpoint: connection_info})

    def detach_volume(self, context: Any, connection_info: Any, instance: Any, mountpoint: str, **_: Any) -> None:
        self.note(instance, disks={at: disk for at, disk in load(instance)["disks"].items() if at != mountpoint})

    def swap_volume(self, context: Any, old: Any, new: Any, instance: Any, mountpoint: str, resize_to: int) -> None:
        self.note(instance, copy=new)
        dawdle(instance)
        self.attach_volume(context, new, instance, mountpoint)

    def extend_volume(self, context: Any, connection_info: Any, instance: Any, requested_size: int) -> None:
        self.note(instance, extended=requested_size)
