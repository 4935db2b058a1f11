"""Servers whose guests write, and what their disks must hold. Only Nova, the guests and the storage are asked."""
import json
import re
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from typing import Any

import nodes
import services
import writers
from lab import Lab, expect, say, until
from tenant import Tenant, disk
from user import User

HOSTS = "compute1", "compute2", "compute3"  # a cold migration needs two that live
HOST = "OS-EXT-SRV-ATTR:host"
AT_ONCE = 10
NEWEST_WRITES = {"lockstep:recovery": "newest"}  # each disk must keep all that has arrived, so none may return to a recovery point


def start(lab: Lab, backends: list[nodes.Backend], pause: float, hosts: int = len(HOSTS), hypervisor: str = "hypervisor_writing") -> User:
    """Starts a cloud whose guests write a block to each disk, with that many seconds between."""
    keyrings = {cluster.get_fsid(): f"{b.sites[site]}/lockstep.keyring"
                for b in backends if isinstance(b, nodes.Ceph) for site, cluster in b.clusters.items()}
    (lab.logs / "disks").mkdir()
    (lab.dir / "writers.json").write_text(json.dumps({"logs": str(lab.logs / "disks"), "pause": pause, "keyrings": keyrings}))
    return services.start(lab, backends, hosts, hypervisor)


@dataclass
class Server:
    name: str
    first_host: str
    backends: list[nodes.Backend]  # one for each volume
    running: bool = True
    local_root: bool = False
    image_ref: bool = False  # beside its boot volume
    zone: str | None = None
    group: str = ""
    priority: int = 0
    id: str = ""
    volumes: list[str] = field(default_factory=list)


class Boot:
    """What a guest has done with one disk, from one start."""

    def __init__(self, backend: nodes.Backend, log: Path) -> None:
        connection, _, self.printed = log.read_text().partition("\n")
        self.site = connection and backend.site(json.loads(connection))
        self.flushes = writers.flushes(self.printed)
        found = re.search(r"^found (\d+)\n", self.printed, re.MULTILINE)
        self.found = int(found[1]) if found else -1
        self.blocks = self.flushes[-1][0] if self.flushes else self.found


class Fleet:
    def __init__(self, lab: Lab, backend: nodes.Backend, count: int = 0, mixed: bool = False) -> None:
        """Spreads the servers over the hosts. If mixed, the first has a local root disk, and the next two are stopped."""
        self.lab, self.backend, self.tenant = lab, backend, Tenant(lab, backend)
        self.arrived: dict[tuple[str, int], int] = {}  # by volume and number of its boot: the blocks that a lost site had passed on
        self.tenants = {backend: self.tenant}
        self.servers: list[Server] = []
        self.volumes: list[str] = []
        self.backend_of: dict[str, nodes.Backend] = {}  # by volume
        if count:
            self.add([Server(f"server{n}", HOSTS[n % len(HOSTS)], [backend] * (2 if n % 4 == 3 else 1),
                             running=not (mixed and n in (1, 2)), local_root=mixed and n == 0) for n in range(count)])

    def add(self, servers: list[Server]) -> None:
        """Creates the servers, and fills in their ids and volumes."""
        for backend in {backend for server in servers for backend in server.backends} - set(self.tenants):
            self.tenants[backend] = Tenant(self.lab, backend)
        list(ThreadPoolExecutor(AT_ONCE).map(self.create, servers))
        self.servers += servers
        self.volumes += [volume for server in servers for volume in server.volumes]
        say(f"{len(self.servers)} servers have written to {len(self.volumes)} volumes")

    def create(self, s: Server) -> None:
        t = self.tenant
        s.volumes = [t.volume(volume_type=self.tenants[backend].replicated, metadata=NEWEST_WRITES) for backend in s.backends]
        self.backend_of.update(zip(s.volumes, s.backends))
        t.change(s.volumes[0], "os-set_bootable", bootable=True)
        s.id = t.server(disk(s.volumes[0], -1 if s.local_root else 0), *map(disk, s.volumes[1:]), host=s.first_host, name=s.name, group=s.group,
                        availability_zone=s.zone, imageRef=s.image_ref and t.image, metadata=s.priority and {"lockstep:priority": str(s.priority)})
        until(f"{s.name} to write", lambda: all(boot and boot[0].flushes for boot in map(self.boots, s.volumes)))
        if not s.running:
            t.act(s.id, "os-stop", then="SHUTOFF")

    def delete(self) -> None:
        def one(server: Server) -> None:
            self.tenant.admin.must("nova", "DELETE", f"/servers/{server.id}")
            self.tenant.gone("nova", f"/servers/{server.id}")
            for volume in server.volumes:
                self.tenant.volume_is(volume, "available")
                self.tenant.admin.must("cinder", "DELETE", f"/volumes/{volume}")

        list(ThreadPoolExecutor(AT_ONCE).map(one, self.servers))

    def shown(self) -> dict[str, Any]:
        return {server["id"]: server for server in self.tenant.admin.get("nova", "/servers/detail")["servers"]}

    def choose_victim(self) -> tuple[str, set[str]]:
        """Returns the fullest host and its servers. One with a local root disk could not survive that host, so it migrates first."""
        shown = self.shown()
        hosts = {server.id: shown[server.id][HOST] for server in self.servers if not server.local_root}
        (host, _), = Counter(hosts.values()).most_common(1)
        for server in self.servers:
            if server.local_root and shown[server.id][HOST] == host:
                self.tenant.migrate_cold(server.id)
                self.work_at("default", [server], time.monotonic())
        return host, {server for server in hosts if hosts[server] == host}

    def evacuations(self, reset: set[str]) -> Counter[str]:
        """Counts those that Nova has accepted for each server, except one that had failed before the next began."""
        records = self.tenant.admin.get("nova", "/os-migrations?migration_type=evacuation")["migrations"]
        # An API that dies inside the call can leave a record that no host ever takes up.
        records = [record for record in records if record["status"] != "accepted" or record["instance_uuid"] not in reset]
        records.sort(key=lambda record: (record["instance_uuid"], record["id"]))
        repeated = Counter(old["instance_uuid"] for old, new in pairwise(records) if old["instance_uuid"] == new["instance_uuid"]
                           and old["status"] in ("error", "failed") and old["updated_at"] <= new["created_at"])
        return Counter(record["instance_uuid"] for record in records) - repeated

    def boots(self, volume: str) -> list[Boot]:
        """Returns those that have read the disk, oldest first."""
        boots = [Boot(self.backend_of[volume], log) for log in sorted(self.lab.logs.glob(f"disks/{volume}-*"))]
        expect(not any("is missing" in boot.printed for boot in boots), f"a guest has found a gap in volume {volume}")
        return [boot for boot in boots if boot.found >= 0]

    def await_replicas(self) -> None:
        """Waits until the target has all that is acknowledged now. Only the later blocks of the present boots may ever be lost."""
        for volume, boots in [(volume, self.boots(volume)) for volume in self.volumes]:
            until(f"the replica of {volume}", lambda: self.backend_of[volume].replicated(volume))
            writers.arrive(self.backend_of[volume], volume, boots[-1].blocks, nodes.TARGET)
            self.arrived[volume, len(boots) - 1] = boots[-1].blocks

    def work_at(self, site: str, servers: list[Server], since: float) -> float:
        """Expects that each is connected to the site, and stopped or writing after that time. Returns when the last began to write."""
        shown, began = self.shown(), 0.0
        for server in servers:
            state = shown[server.id]["status"], shown[server.id]["OS-EXT-STS:task_state"]
            expect(state == ("ACTIVE" if server.running else "SHUTOFF", None), f"{server.name} is {state}")
            self.tenant.uses(server.id, *server.volumes)
            for volume, connection in self.tenant.disks(server.id).items():
                expect(self.backend_of[volume].site(connection["data"]) == site, f"{server.name} has {volume} at another site than {site}")
                if server.running:
                    until(f"{server.name} to write at {site}", lambda: any(
                        boot.site == site and at > since for boot in self.boots(volume) for _, at in boot.flushes[-1:]))
                    began = max(began, self.boots(volume)[-1].flushes[0][1])
                self.unbroken(volume, site)
        return began

    def go_on_at(self, site: str) -> float:
        return self.work_at(site, self.servers, time.monotonic())

    def unbroken(self, volume: str, site: str) -> None:
        """Expects that each boot has found what the one before had acknowledged, and that no two have written at once."""
        boots = self.boots(volume)
        for n, (old, new) in enumerate(pairwise(boots)):
            least = self.arrived.get((volume, n), old.blocks)
            expect(least <= new.found <= old.blocks + 1, f"{volume} had {new.found} blocks at {new.site}, not {least} to {old.blocks}")
        times = [at for boot in boots for _, at in boot.flushes]
        expect(times == sorted(times), f"two guests have written to {volume} at once")
        stored = writers.stored(self.backend_of[volume], volume, site)
        expect(stored >= boots[-1].blocks, f"{volume} has {stored} of {boots[-1].blocks} blocks at {site}")
