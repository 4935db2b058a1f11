"""A hypervisor whose guests open each connection and write numbered blocks. They die with their host.

It reads writers.json. Each boot leaves a log for each disk, whose first line is the connection.
A server whose image has the property lab_boots really starts from its first volume, and its console is its serial port.
The console of any other is the log of its last disk.
"""
import json
import subprocess
import time
from pathlib import Path
from typing import Any

from nova.compute import power_state

import hypervisor
from lab import python

SHUTDOWN = 10  # seconds after which a guest whose disk hangs is killed
ID = 36  # characters of a volume's id, with which the name of a drill's copy ends too


class Driver(hypervisor.Driver):
    def __init__(self, *args: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        self.guests: dict[str, list[subprocess.Popen[bytes]]] = {}
        self.consoles: dict[str, Path] = {}

    def boot(self, instance: Any) -> None:
        settings = json.loads(Path("writers.json").read_text())
        for disk in hypervisor.load(instance)["disks"].values():
            connection = json.dumps({**disk["data"], "volume_id": disk["data"]["name"][-ID:]})
            keyring = settings["keyrings"].get(disk["data"].get("secret_uuid"), "")
            command = ["setpriv", "--pdeathsig=KILL", *map(str, python("write_disk.py", connection, keyring, settings["pause"]))]
            with open(f"{settings['logs']}/{disk['serial']}-{time.monotonic_ns():020}.log", "a") as log:
                print(connection, file=log, flush=True)
                self.guests.setdefault(instance.uuid, []).append(subprocess.Popen(command, stdout=log, stderr=log))
                self.consoles[instance.uuid] = Path(log.name)

    def get_console_output(self, context: Any, instance: Any) -> bytes:
        path = self.consoles[instance.uuid]
        return path.read_bytes() if path.exists() else b""

    def halt(self, instance: Any) -> None:
        processes, end = self.guests.pop(instance.uuid, []), time.monotonic() + SHUTDOWN
        for process in processes:
            process.terminate()
        for process in processes:
            while process.poll() is None:
                if time.monotonic() > end:
                    process.kill()
                time.sleep(0.05)

    def open_all(self, instance: Any, devices: Any) -> None:
        self.halt(instance)
        super().open_all(instance, devices)
        if self.instances[instance.uuid].state == power_state.RUNNING:
            self.boot(instance)

    def power_off(self, instance: Any, timeout: int = 0, retry_interval: int = 0) -> None:
        self.halt(instance)
        super().power_off(instance)

    def migrate_disk_and_power_off(self, context: Any, instance: Any, *_: Any, **__: Any) -> None:
        self.power_off(instance)

    def destroy(self, context: Any, instance: Any, *args: Any, **named: Any) -> None:
        self.halt(instance)
        super().destroy(context, instance, *args, **named)
