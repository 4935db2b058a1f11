"""Lockstep's three nodes, and the storage behind them."""
import json
import os
import socket
from typing import Any, Protocol

from lab import PATIENCE, Lab, expect, say, until
from user import User, answers

NAMES = "node1", "node2", "node3"
TARGET = "site-b"
POOL = "volumes"


class Backend(Protocol):
    name: str

    def config(self) -> dict[str, object]:
        """Returns the driver and its options."""

    def address(self, site: str) -> str:
        """Returns the export or the secret by which a connection names a site."""

    def site(self, connection: Any) -> str:
        """Returns the site to which the data of a connection lead."""

    def read(self, volume: str, size: int, site: str = "default") -> bytes:
        """Returns the first bytes of a volume, without asking Lockstep."""

    def disk(self, volume: str, site: str) -> dict[str, object]:
        """Returns how QEMU reaches a volume."""

    def has(self, volume: str) -> bool:
        """Reports whether the primary site has a volume."""

    def replicated(self, volume: str) -> bool:
        """Reports whether the target has a first copy of the volume."""

    def replica(self, volume: str, size: int, site: str) -> bytes:
        """Is read for a site that is not in use. It returns nothing if no copy has arrived."""

    def control(self, verb: str, site: str) -> None:
        """Takes a site away if the verb is kill, and brings it back if it is start."""


class Files:
    def __init__(self, lab: Lab, name: str, **keys: object) -> None:
        self.name, self.keys, self.sites = name, keys, {site: lab.dir / name / site for site in ("default", TARGET)}
        self.exports = {site: f"127.0.0.1:{path}" for site, path in self.sites.items()}
        for path in self.sites.values():
            path.mkdir(parents=True)

    def config(self) -> dict[str, object]:
        return {"driver": "file", "options": {"sites": self.sites, "exports": self.exports}, **self.keys}

    def address(self, site: str) -> str:
        return self.exports[site]

    def site(self, connection: Any) -> str:
        return next(site for site, export in self.exports.items() if export == connection["export"])

    def read(self, volume: str, size: int, site: str = "default") -> bytes:
        with open(self.sites[site] / "volumes" / f"volume-{volume}", "rb") as file:
            return file.read(size)

    def disk(self, volume: str, site: str) -> dict[str, object]:
        return {"driver": "file", "filename": f"{self.sites[site]}/volumes/volume-{volume}"}

    def has(self, volume: str) -> bool:
        return (self.sites["default"] / "volumes" / f"volume-{volume}").exists()

    def replicated(self, volume: str) -> bool:
        return (self.sites[TARGET] / "replicas" / f"volume-{volume}").exists()

    def replica(self, volume: str, size: int, site: str) -> bytes:
        try:
            with open(self.sites[site] / "replicas" / f"volume-{volume}", "rb") as file:
                return file.read(size)
        except FileNotFoundError:
            return b""

    def control(self, verb: str, site: str) -> None:
        say(f"{self.name}: {verb} {site}")
        here, away = self.sites[site], self.sites[site].with_suffix(".away")
        os.rename(*{"kill": (here, away), "start": (away, here)}[verb])


class Ceph:
    name = "ceph"

    def __init__(self, lab: Lab, **keys: object) -> None:
        import rados  # only this backend needs Ceph's packages
        import rbd
        self.lab, self.keys, self.rbd, self.sites = lab, keys, rbd, {"default": f"{lab.ceph}/a", TARGET: f"{lab.ceph}/b"}
        self.clusters = {site: rados.Rados(conffile=f"{path}/ceph.conf") for site, path in self.sites.items()}
        for cluster in self.clusters.values():
            cluster.connect()

    def config(self) -> dict[str, object]:
        sites = {site: {"conf": f"{path}/ceph.conf", "keyring": f"{path}/lockstep.keyring", "user": "lockstep", "pool": POOL}
                 for site, path in self.sites.items()}
        return {"driver": self.lab.programs / "lockstep-driver-rbd", "targets": [TARGET], "options": {"sites": sites}, **self.keys}

    def address(self, site: str) -> str:
        return self.clusters[site].get_fsid()

    def site(self, connection: Any) -> str:
        return next(site for site, cluster in self.clusters.items() if cluster.get_fsid() == connection["secret_uuid"])

    def read(self, volume: str, size: int, site: str = "default") -> bytes:
        with self.clusters[site].open_ioctx(POOL) as pool, self.rbd.Image(pool, f"volume-{volume}", read_only=True) as image:
            return image.read(0, size)

    def tail(self, volume: str, site: str) -> bytes:
        """Returns the last sector, or nothing if no copy has arrived."""
        try:
            with self.clusters[site].open_ioctx(POOL) as pool, self.rbd.Image(pool, f"volume-{volume}", read_only=True) as image:
                return image.read(image.size() - 512, 512)
        except self.rbd.ImageNotFound:
            return b""

    def disk(self, volume: str, site: str) -> dict[str, object]:
        return {"driver": "rbd", "pool": POOL, "image": f"volume-{volume}", "conf": f"{self.sites[site]}/ceph.conf"}

    def has(self, volume: str) -> bool:
        return bool(self.tail(volume, "default"))

    def mirror(self, volume: str, site: str) -> None:
        with self.clusters[site].open_ioctx(POOL) as pool, self.rbd.Image(pool, f"volume-{volume}") as image:
            if lacking := (self.rbd.RBD_FEATURE_EXCLUSIVE_LOCK | self.rbd.RBD_FEATURE_JOURNALING) & ~image.features():
                image.update_features(lacking, True)
            image.mirror_image_enable()

    def write(self, volume: str, data: bytes, offset: int, site: str) -> None:
        with self.clusters[site].open_ioctx(POOL) as pool, self.rbd.Image(pool, f"volume-{volume}") as image:
            image.write(data, offset)

    def replicated(self, volume: str) -> bool:
        try:
            with self.clusters[TARGET].open_ioctx(POOL) as pool, self.rbd.Image(pool, f"volume-{volume}", read_only=True) as image:
                return "lockstep.whole" in dict(image.metadata_list())
        except self.rbd.ImageNotFound:
            return False

    def replica(self, volume: str, size: int, site: str) -> bytes:
        try:
            return self.read(volume, size, site)
        except self.rbd.ImageNotFound:
            return b""

    def images(self, site: str) -> dict[str, object]:
        """Returns Ceph's own id, the size and the users' snapshots of each image, by name. Those of rbd-mirror come and go."""
        found: dict[str, object] = {}
        with self.clusters[site].open_ioctx(POOL) as pool:
            for name in self.rbd.RBD().list(pool):
                with self.rbd.Image(pool, name, read_only=True) as image:
                    found[name] = image.id(), image.size(), [(s["id"], s["name"]) for s in image.list_snaps() if s["name"].startswith("snapshot-")]
        return found

    def control(self, verb: str, site: str) -> None:
        """Has scripts/testenv/ceph kill, start or replace all daemons of a site, or restart its mirror daemon."""
        say(f"Ceph: {verb} {site}")
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(2 * PATIENCE)
            control.connect(f"{self.lab.ceph}/control")
            control.sendall(f"{verb} {os.path.basename(self.sites[site])}\n".encode())
            answer = control.makefile().read()
        expect(answer == "ok\n", answer)


def configure(lab: Lab, backends: list[Backend]) -> None:
    (lab.dir / "password").write_text(lab.password)
    (lab.dir / "backups").mkdir(exist_ok=True)
    listed = json.dumps([{"name": b.name, "cluster": f"lab@{b.name}", **b.config()} for b in backends], default=str)
    stores = json.dumps(lab.values.get("stores", [{"name": "backups", "directory": lab.dir / "backups"}]), default=str)
    for node in NAMES:
        lab.render("node.yaml", f"{node}.yaml", node=node, site=lab.values.get(f"{node}_site", ""), backends=listed, stores=stores,
                   more=lab.values.get("more_configuration", ""), token_cache=lab.values.get("token_cache", ", cache_ttl: 1h"),
                   emergency_tokens=lab.values.get("emergency_tokens", ""), image_stores=json.dumps(lab.values.get("image_stores", [])),
                   nova_disks=lab.values.get("nova_disks", "files"),  # the pretended hypervisor moves local disks as if they were files
                   api=lab.port(node), raft=lab.port(node + "_raft"), gossip=lab.port(node + "_gossip"))


def start(admin: User, backends: int) -> None:
    """Starts the nodes, and waits until each serves so many backends."""
    def serving() -> bool:
        got = admin.ask("cinder", "GET", "/os-services?binary=cinder-volume")
        return got.ok and [s["state"] for s in got.json()["services"]] == ["up"] * len(NAMES) * backends

    lab = admin.lab
    for node in NAMES:
        lab.start(node, lab.programs / "lockstep", "agent", "--config", f"{node}.yaml")
    lab.wait("the nodes", lambda: all(answers(lab.url(node) + "/readyz") for node in NAMES) and serving())


def fail_over(admin: User, backend: Backend) -> None:
    """Forces a failover to the target, and lets the cluster take new volumes there."""
    def done() -> bool:
        now = admin.get(NAMES[0], f"/v1/failovers/{begun['id']}")
        expect(now["phase"] not in ("failed", "aborted"), f"the failover did not succeed: {now}")
        return now["phase"] == "done"

    cluster = f"lab@{backend.name}"
    begun = admin.must(NAMES[0], "POST", "/v1/failovers", {"cluster": cluster, "backend_id": TARGET, "mode": "forced", "allow_working_site": True})
    until("the failover", done)
    admin.must("cinder", "PUT", "/clusters/enable", {"name": cluster})
    say(f"{cluster} has failed over")
