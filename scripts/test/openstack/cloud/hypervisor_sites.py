"""A hypervisor at one of two sites. Its guests write, but only to the storage that reach.json lists for their host."""
import io
import json
from pathlib import Path
from typing import Any

from nova import exception
from nova.compute import task_states
from nova.image import glance
from nova.virt import driver

import hypervisor
import hypervisor_writing


class Driver(hypervisor_writing.Driver):
    def open_all(self, instance: Any, devices: Any) -> None:
        reach = json.loads(Path("reach.json").read_text())[self._host]
        for disk in driver.block_device_info_get_mapping(devices):
            data = disk["connection_info"]["data"]
            if (address := data.get("export") or data["secret_uuid"]) not in reach:
                self.destroy(None, instance, None)
                raise OSError(f"{self._host} does not reach the storage {address}")
        super().open_all(instance, devices)

    def spawn(self, context: Any, instance: Any, *args: Any, **named: Any) -> None:
        """Every way to move a server ends here, so it counts the arrivals."""
        self._get_guest_xml(instance)
        super().spawn(context, instance, *args, **named)
        self.note(instance, arrivals=hypervisor.load(instance).get("arrivals", 0) + 1)

    def _get_guest_xml(self, instance: Any) -> None:
        """Fails if a file says so. It has the name of the libvirt driver's method, which Lockstep looks for in the traceback."""
        if (hypervisor.GUESTS / f"{self._host}.broken").exists():
            raise OSError("error connecting to the cluster")
        if (hypervisor.GUESTS / f"{instance.uuid}.broken").exists():
            # Nova shows the message of its own exceptions, and only the class of any other.
            raise exception.VirtualInterfacePlugException(f"the network of {instance.uuid} is broken")

    def resume_state_on_host_boot(self, context: Any, instance: Any, network_info: Any, block_device_info: Any = None, **_: Any) -> None:
        self.power_on(context, instance, network_info, block_device_info)

    def snapshot(self, context: Any, instance: Any, image_id: str, update_task_state: Any) -> None:
        update_task_state(task_state=task_states.IMAGE_UPLOADING)
        glance.API().update(context, image_id, {"disk_format": "raw", "container_format": "bare"}, io.BytesIO(bytes(1 << 20)))
