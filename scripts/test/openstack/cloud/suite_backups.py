"""Destroys all nodes, their state and both sites, and types the recovery of docs/backups.md in a new deployment.

Only Keystone, Barbican and the store survive. The store is Swift behind Keystone, and then radosgw's S3 over TLS.
"""
import argparse
import json
import os
import shutil
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, cast

import requests

import keys
import nodes
import services
from lab import HERE, PATIENCE, Lab, expect, say, until
from typist import Typist, commands
from user import User, answers

MANUAL = HERE.parents[3] / "docs/backups.md"
DATA_SIZE = 1 << 20
JOB_TIMEOUT = 600  # seconds
SCHEDULE = "lockstep volume backup schedule set nightly --type replicated --every 8784h --keep 1"
ENCRYPTED_SCHEDULE = "lockstep volume backup schedule set sealed --volume {volume} --every 8784h --keep 1"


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
    """Starts a server of scripts/test/cinder/backups in a folder with the script's name, and returns the first of its 20 ports."""
    ports = [next(lab.values.ports) for _ in range(20)]
    while ports[-1] - ports[0] >= len(ports):
        ports = [*ports[1:], next(lab.values.ports)]
    keep_input_open = ("sh", "-c", 'sleep infinity | "$@"', "sh")
    lab.start(script, *keep_input_open, HERE.parents[1] / "cinder/backups" / script, script, "127.0.0.1", str(ports[0]), *args)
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
    admin.must("keystone", "POST", "/roles", {"role": {"name": "swiftoperator"}})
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
        self.type("lockstep volume type create replicated --replicated")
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


def secrets_of(user: User) -> dict[str, str]:
    """Returns the names of the secrets in a user's project, by id."""
    found = user.get("barbican", "/secrets?limit=100")["secrets"]
    return {secret["secret_ref"].rpartition("/")[2]: secret["name"] for secret in found}


def destroy_secrets(member: User, service: User) -> None:
    """Lets a member try to delete the secrets of their own project and of the nodes'."""
    for secret in secrets_of(member) | secrets_of(service):
        member.ask("barbican", "DELETE", f"/secrets/{secret}")
    expect(not secrets_of(member), "the member has failed to delete their own secrets")


def check_swift_accounts(member: User, service: User) -> None:
    """The member's project has only scheduled backups, so its account must be empty."""
    def read(user: User, account: str) -> requests.Response:
        return requests.get(url.replace("$(project_id)s", account), headers={"X-Auth-Token": user.token}, timeout=PATIENCE)

    def objects(user: User, account: str) -> list[str]:
        return [name for container in read(user, account).text.split() for name in read(user, f"{account}/{container}").text.split()]

    url = next(e["url"] for e in service.get("keystone", "/endpoints")["endpoints"] if "/AUTH_" in e["url"])
    backups = member.get("cinder", "/backups")["backups"]
    expect(read(member, member.project).ok and not objects(member, member.project), "the project's account has objects")
    expect(any(backups[0]["id"] in name and "volume_" in name for name in objects(service, "lockstep")), "the account lockstep lacks the backup")
    expect(read(member, "lockstep").status_code == 403, "a member may read the account lockstep")


def outlive_the_key(deployment: Deployment, volume: Volume) -> str:
    """A member deletes every secret that they can, and restores a scheduled backup. Returns the name of the spare key."""
    member = volume.owner
    service = User(member.lab, "services", "service")
    deployment.create(volume)
    deployment.write(volume, DATA_SIZE)
    record = deployment.record_of(volume)
    spare = "lockstep-spare-" + record["encryption_key_id"]
    deployment.type(ENCRYPTED_SCHEDULE.format(volume=record["id"]))
    deployment.await_backups(volume)
    until("the spare key", lambda: spare in secrets_of(service).values())
    stores = cast(list[dict[str, object]], member.lab.values["stores"])
    if "swift" in stores[0]:
        check_swift_accounts(member, service)

    destroy_secrets(member, service)
    backup = deployment.backups_of(record["id"])[0]["id"]
    copy = Volume("copy", member, volume.type, volume.data)
    member.must("cinder", "POST", f"/backups/{backup}/restore", {"restore": {"name": copy.name}})
    until("the restore", lambda: deployment.record_of(copy)["status"] in ("available", "error", "error_restoring"), JOB_TIMEOUT)
    deployment.verify(copy)
    destroy_secrets(member, service)
    return spare


def add_member(admin: User, name: str) -> User:
    """Returns a new member of a new project. Both have the same name."""
    project = admin.must("keystone", "POST", "/projects", {"project": {"name": name, "domain_id": "default"}})["project"]
    user = admin.must("keystone", "POST", "/users", {"user": {"name": name, "password": admin.lab.password, "domain_id": "default"}})["user"]
    for role in admin.get("keystone", "/roles")["roles"]:
        if role["name"] in ("member", "creator", "swiftoperator"):
            admin.must("keystone", "PUT", f"/projects/{project['id']}/users/{user['id']}/roles/{role['id']}")
    return User(admin.lab, name, name)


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
    ledger = Volume("ledger", add_member(admin, "carol-" + os.urandom(4).hex()), "luks")
    spare = outlive_the_key(old, ledger)
    lost_ledger = old.record_of(ledger)["id"]
    lost_orders = old.record_of(orders)["id"]
    old.destroy()

    new = Deployment(admin)
    listing, *recovery = commands("Restore the volumes", MANUAL)
    expect("luks" in new.type(listing), "the plan does not name the types to create")
    new.create_types()
    for line in recovery:
        new.type(line)
    for volume in *volumes, ledger:
        new.verify(volume)
    plan = new.type("lockstep failover prod@files site-b --mode forced --dry-run")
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

    # The spare key goes with its last backup, and the restored volume has its own.
    service = User(admin.lab, "services", "service")
    admin.must("cinder", "DELETE", f"/backups/{new.backups_of(lost_ledger)[0]['id']}")
    until("the spare key to be deleted", lambda: spare not in secrets_of(service).values())
    destroy_secrets(ledger.owner, service)
    new.verify(ledger)
    new.destroy()
