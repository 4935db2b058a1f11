"""Starts and ends realcinder.py."""
import importlib.metadata
import pathlib
import subprocess
import sys

from deployment import BACKEND, CLUSTER, Node, Record


class Cinder(Node):
    """A real Cinder, which answers the same requests as a node."""

    program = pathlib.Path(__file__).with_name("realcinder.py")

    def __init__(self, directory: pathlib.Path, port: int, backend: Record, **defaults: object) -> None:
        """Take the options of the backend's section, and more for [DEFAULT]."""
        super().__init__("cinder", directory, {"api": {"listen": f"127.0.0.1:{port}"}, "backends": []})
        self.port, self.config = port, self.config.rename(directory / "cinder.conf")
        sections: dict[str, Record] = {
            "DEFAULT": {"host": "node1", "cluster": "prod", "transport_url": "fake:/", "state_path": directory, "enabled_backends": BACKEND,
                        "my_ip": "127.0.0.1", "scheduler_driver_init_wait_time": 1, "service_down_time": 3600, "periodic_interval": 1,
                        "backend_stats_polling_interval": 3, **defaults},
            "database": {"connection": f"sqlite:///{directory}/cinder.db", "sqlite_synchronous": False},
            "coordination": {"backend_url": f"file://{directory}"}, "oslo_concurrency": {"lock_path": directory},
            "key_manager": {"backend": "cinder.keymgr.conf_key_mgr.ConfKeyManager"},
            BACKEND: {**backend, "replication_device": "backend_id:site-b"}}
        self.host = f"{sections['DEFAULT']['host']}@{BACKEND}"
        self.config.write_text("".join(f"[{name}]\n" + "".join(f"{key} = {value}\n" for key, value in own.items()) for name, own in sections.items()))

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([sys.executable, self.program, self.config, str(self.port)], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def fail_over(self, target: str) -> Record:
        """Only request it: Cinder has no record to wait for."""
        action = "failover_host" if int(importlib.metadata.version("cinder").split(".")[0]) >= 28 else "failover"  # Cinder 28 has lost that route
        return self.call("PUT", f"/v3/os-services/{action}", {"cluster": CLUSTER, "backend_id": target})
