"""Drivers for tests that use what surrounds a driver in Cinder: its database, root, and Nova."""
import json
import os
import pathlib
from typing import Any

import cinder.privsep.path
from cinder import objects
from cinder.volume.drivers import nfs
from os_brick.privileged import rootwrap
from oslo_concurrency import processutils

import testdriver


class Scripted(testdriver.TestDriver):
    """Runs the file DIRECTORY.script at the start of each call, and tells in a connection what it sees."""

    def script(self, call: str, **names: Any) -> None:
        path = pathlib.Path(self.sites["default"] + ".script")
        code = json.loads(path.read_text()).get(call, "") if path.exists() else ""
        exec(code, {"self": self, "db": self.db, "objects": objects, "privsep": cinder.privsep, "brick": rootwrap, **names})

    def create_volume(self, volume: Any) -> Any:
        self.script("create_volume", volume=volume)
        return super().create_volume(volume)

    def create_cloned_volume(self, volume: Any, source: Any) -> None:
        self.script("create_cloned_volume", volume=volume, source=source)
        super().create_cloned_volume(volume, source)

    def create_snapshot(self, snapshot: Any) -> None:
        self.script("create_snapshot", snapshot=snapshot, volume=snapshot.volume)
        super().create_snapshot(snapshot)

    def delete_snapshot(self, snapshot: Any) -> None:
        self.script("delete_snapshot", snapshot=snapshot, volume=snapshot.volume)
        super().delete_snapshot(snapshot)

    def terminate_connection(self, volume: Any, connector: Any, **_: Any) -> None:
        self.script("terminate_connection", volume=volume)

    def failover(self, context: Any, volumes: Any, *args: Any, **kwargs: Any) -> Any:
        self.script("failover", volumes=volumes)
        return super().failover(context, volumes, *args, **kwargs)

    def initialize_connection(self, volume: Any, connector: Any) -> Any:
        info = super().initialize_connection(volume, connector)
        info["data"].update(admin=volume.admin_metadata, **{name: volume[name] for name in ("provider_id", "provider_auth", "provider_geometry")})
        return info


class LocalNFS(nfs.NfsDriver):
    """Cinder's NFS driver, whose share is a directory."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._execute = lambda *words, **how: ("", "") if words[0] == "mount.nfs" else processutils.execute(*words, **how)

    def _ensure_share_mounted(self, share: str) -> None:
        os.makedirs(self._get_mount_point_for_share(share), exist_ok=True)
