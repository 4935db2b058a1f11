"""Destroys all nodes, their state and both sites, and types the recovery of docs/backups.md in a new deployment.

Only Keystone, Barbican and the store survive. The store is Swift behind Keystone, and then radosgw's S3 over TLS.
"""
import argparse
import json
import os
import shutil
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import keys
import nodes
import services
from lab import HERE, Lab, expect, say, until
from typist import Typist, commands
from user import User, answers

MANUAL = HERE.parents[1] / "docs/backups.md"
DATA_SIZE = 1 << 20
JOB_TIMEOUT = 600  # seconds
SCHEDULE = "lockstep volume backup schedule set nightly --type replicated --every 8784h --keep 1"


@dataclass
class Volume:
    """What must survive of a volume."""

    name: str
    owner: User
    type: str
    data: bytes = field(default=b"", repr=False)


def run(lab: Lab, options: argparse.Namespace) -> None:
    chosen = [kind for kind in STORES if options.run.search(kind)]
    expect(chosen, f"-run must match one of {', '.join(STORES)}")
    lab.values["cinder_port"] = lab.port("node1")  # no load balancer
    services.start_keystone(lab)
    services.start_barbican(lab)
    admin = lab.wait("Keystone", lambda: User(lab, "admin", "admin"))
    services.fill_keystone(admin)
    lab.wait("Barbican", lambda: answers(lab.url("barbican")))
    for kind in chosen:
        say(f"starting the store: {kind}")
        lab.values["stores"] = [{"name": "vault", "site": "third", "for": ["default"], kind: STORES[kind](admin)}]
        lose_and_recover(admin)


def start_store(lab: Lab, script: str, *args: str) -> int:
    """Starts a server of scripts/backups in a folder with the script's name, and returns the first of its 20 ports."""
    ports = [next(lab.values.ports) for _ in range(20)]
    while ports[-1] - ports[0] >= len(ports):
        ports = [*ports[1:], next(lab.values.ports)]
    keep_input_open = ("sh", "-c", 'sleep infinity | "$@"', "sh")
    lab.start(script, *keep_input_open, HERE.parent / "backups" / script, script, "127.0.0.1", str(ports[0]), *args)
    lab.wait(script, lambda: lab.log(script).count("ready\n"))
    return ports[0]


def start_swift(admin: User) -> dict[str, object]:
    """Returns a store that uses each project's own account, as Cinder does by default."""
    lab = admin.lab
    (lab.dir / "swift-auth.conf").write_text(str(lab.values["common"]))
    port = start_store(lab, "start-swift", "swift-auth.conf")
    expect(not answers(f"http://127.0.0.1:{port}/v1/AUTH_{admin.project}"), "Swift needs no token")

    service = admin.must("keystone", "POST", "/services", {"service": {"type": "object-store"}})["service"]
    url = f"http://127.0.0.1:{port}/v1/AUTH_$(project_id)s"
    endpoint = {"service_id": service["id"], "interface": "public", "region_id": "test", "url": url}
    admin.must("keystone", "POST", "/endpoints", {"endpoint": endpoint})
    role = admin.must("keystone", "POST", "/roles", {"role": {"name": "ResellerAdmin"}})["role"]
    account = User(lab, "services", "service")
    admin.must("keystone", "PUT", f"/projects/{account.project}/users/{account.id}/roles/{role['id']}")
    return {"url": "catalog", "insecure": True, "keystone": {
        "url": lab.url("keystone"), "username": "services", "project": "service", "password_file": lab.dir / "password",
    }}


def start_s3(admin: User) -> dict[str, object]:
    port = start_store(admin.lab, "start-ceph", "tls") + 1
    home = admin.lab.dir / "start-ceph"
    return {"url": f"https://127.0.0.1:{port}", "ca": home / "s3.crt", "access_key": "lab", "secret_key_file": home / "secret"}


STORES: dict[str, Callable[[User], dict[str, object]]] = {"swift": start_swift, "s3": start_s3}


class Deployment:
    """Three new nodes with two empty sites, and their operator."""

    def __init__(self, admin: User) -> None:
        self.admin = admin
        self.lab = admin.lab
        self.backend = nodes.Files(self.lab, "files")
        nodes.configure(self.lab, [self.backend])
        nodes.start(admin, 1)
        env = {**os.environ, "PATH": f"{self.lab.programs}:{os.environ['PATH']}", "BASH_ENV": "./openrc"}
        self.typist = Typist(self.lab.dir, env, {"prod@": "lab@"}, say)

    def destroy(self) -> None:
        for node in nodes.NAMES:
            self.lab.kill(node)
            shutil.rmtree(self.lab.dir / node)
        shutil.rmtree(self.lab.dir / self.backend.name)

    def type(self, line: str) -> str:
        printed = self.typist.line(line)
        say(f"$ {line}\n{printed}")
        return printed

    def create_types(self) -> None:
        self.type("lockstep type create replicated --replicated")
        self.type("openstack volume type create luks --encryption-provider luks --encryption-cipher aes-xts-plain64"
                  " --encryption-key-size 256 --encryption-control-location front-end")

    def create(self, volume: Volume) -> None:
        fields = {"name": volume.name, "size": 1, "volume_type": volume.type}
        volume.owner.must("cinder", "POST", "/volumes", {"volume": fields})
        until(f"volume {volume.name}", lambda: self.record_of(volume)["status"] == "available")

    def record_of(self, volume: Volume) -> Any:
        found = volume.owner.get("cinder", f"/volumes/detail?name={volume.name}")["volumes"]
        expect(len(found) == 1, f"the owner has {len(found)} volumes named {volume.name}")
        return found[0]

    def qemu_arguments(self, volume: Volume) -> list[str]:
        """Returns how QEMU opens the start of a volume, with the key that Barbican gives to its owner."""
        record = self.record_of(volume)
        disk = self.backend.disk(record["id"], "default")
        secret = []
        if volume.type == "luks":
            key = keys.payload(volume.owner, record["encryption_key_id"])
            expect(key.ok, f"Barbican answers {key.status_code} for the key of {volume.name}")
            (self.lab.dir / "passphrase").write_text(key.content.hex())
            secret = ["--object", "secret,id=key,file=passphrase"]
            disk = {"driver": "luks", "key-secret": "key", "file": disk}
        return [*secret, "json:" + json.dumps({"driver": "raw", "size": DATA_SIZE, "file": disk})]

    def write(self, volume: Volume, size: int) -> None:
        volume.data = os.urandom(size) + volume.data[size:]
        (self.lab.dir / "data").write_bytes(volume.data)
        self.lab.output("qemu", "qemu-io", "-c", f"write -s data 0 {size}", *self.qemu_arguments(volume))

    def verify(self, volume: Volume) -> None:
        record = self.record_of(volume)
        expect((record["status"], record["volume_type"]) == ("available", volume.type), f"restored as {record}")
        self.lab.output("qemu", "qemu-img", "convert", *self.qemu_arguments(volume), "data")
        expect((self.lab.dir / "data").read_bytes() == volume.data, f"volume {volume.name} has other data")

    def back_up(self, user: User, volume: Volume, **fields: object) -> None:
        user.must("cinder", "POST", "/backups", {"backup": {"volume_id": self.record_of(volume)["id"], **fields}})
        self.await_backups(volume)

    def backups_of(self, volume_id: str) -> list[Any]:
        return self.admin.get("cinder", f"/backups/detail?all_tenants=1&volume_id={volume_id}")["backups"]

    def await_backups(self, volume: Volume) -> None:
        def finished() -> bool:
            backups = self.backups_of(volume_id)
            statuses = {backup["status"] for backup in backups}
            expect("error" not in statuses, f"a backup has failed: {backups}")
            return statuses == {"available"}
        volume_id = self.record_of(volume)["id"]
        until(f"the backups of {volume.name}", finished, JOB_TIMEOUT)


def lose_and_recover(admin: User) -> None:
    alice = User(admin.lab, "alice", "shop")
    bob = User(admin.lab, "bob", "farm")
    cards = Volume("cards", alice, "luks")
    wages = Volume("wages", bob, "luks")
    orders = Volume("orders", alice, "replicated")
    volumes = cards, wages, orders

    # The backups come from an owner, from the operator and from a schedule.
    old = Deployment(admin)
    old.create_types()
    for volume in volumes:
        old.create(volume)
        old.write(volume, DATA_SIZE)
    old.type(SCHEDULE)
    old.back_up(alice, cards)
    old.write(cards, DATA_SIZE // 2)
    old.back_up(alice, cards, incremental=True)
    old.back_up(admin, wages)
    old.await_backups(orders)
    lost_orders = old.record_of(orders)["id"]
    old.destroy()

    new = Deployment(admin)
    listing, *recovery = commands("Restore the volumes", MANUAL)
    expect("luks" in new.type(listing), "the plan does not name the types to create")
    new.create_types()
    for line in recovery:
        new.type(line)
    for volume in volumes:
        new.verify(volume)
    plan = new.type("lockstep failover prod@files site-b --mode forced --plan")
    expect("original" not in plan and "without a reachable backup" not in plan, "the plan warns about restored volumes")

    # The imported scheduled backup expires, but only with consent.
    new.type(SCHEDULE)
    new.await_backups(orders)
    new.type("lockstep volume backup store list")
    expect(new.backups_of(lost_orders), "a backup has expired in the store of another deployment")
    for line in commands("Take over the store", MANUAL):
        new.type(line + " --yes")
    until("the imported backup to expire", lambda: not new.backups_of(lost_orders), JOB_TIMEOUT)
    new.type("lockstep volume backup list --all-projects")
    new.destroy()
