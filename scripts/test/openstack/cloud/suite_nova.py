"""The story of a cloud's users, with the file driver, and with Ceph if scripts/testenv/ceph has started it."""
import argparse
import json
import traceback
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from types import ModuleType
from typing import Any

import nodes
import services
import story_disasters
import story_everyday
import story_keys
import story_migration
from lab import Failed, Lab, expect, python, say
from tenant import SIZE, Tenant, disk

AT_ONCE = 6
CACHE = {"images": 20}

# As another user than root, libvirt leaves the machine's accounts and control groups alone.
# QEMU leaves the process group, but ends with the namespace, whose first process must reap it.
CONFINED = "unshare", "--pid", "--kill-child", "--mount-proc", "--map-user=nobody", "--map-group=nogroup", "--keep-caps"

# Writes "!" to the first serial port, and halts: mov dx, 0x3f8; mov al, '!'; out dx, al; cli; hlt.
BOOT_SECTOR = bytes.fromhex("baf803 b021 ee fa f4").ljust(510, b"\0") + b"\x55\xaa"


def real_guest(t: Tenant) -> None:
    root = t.volume(imageRef=t.admin.image(BOOT_SECTOR.ljust(SIZE, b"\0")))
    connection = t.disks(t.server(disk(root, 0)))[root]
    expect(connection["driver_volume_type"] == "nfs", f"the connection is {connection}")
    t.lab.output("libvirt", *CONFINED, "bash", "-c", '"$@"; exit', "init", *python("boot_guest.py", json.dumps(connection)))
    t.holds(root, BOOT_SECTOR.ljust(4096, b"\0") + b"*" * 4096)


class Story:
    def __init__(self, tenants: list[Tenant], wanted: Callable[[str], object]) -> None:
        self.tenants, self.wanted = tenants, wanted
        self.passed: dict[str, bool] = {}

    def find(self, module: ModuleType, prefix: str) -> dict[str, Callable[[], Any]]:
        """Returns the functions with that prefix, for each backend."""
        return {f"{t.backend.name}: {name.removeprefix('check_').replace('_', ' ')}": partial(check, t)
                for name, check in vars(module).items() if name.startswith(prefix) for t in self.tenants}

    def tell(self, steps: dict[str, Callable[[], Any]], last: bool = True) -> list[str]:
        """Runs the wanted steps side by side, and returns those that have passed."""
        def one(name: str) -> bool:
            try:
                steps[name]()
            except Exception as error:
                self.passed[name] = False
                say(f"FAIL {name}: {error if isinstance(error, Failed) else traceback.format_exc()}")
                return False
            if last:
                self.passed[name] = True
                say(f"ok   {name}")
            return True

        names = list(filter(self.wanted, steps))
        pool = ThreadPoolExecutor(AT_ONCE)  # not in a with, which would make an interrupt wait for the steps
        return [name for name, passed in zip(names, pool.map(one, names)) if passed]

    def across(self, prefix: str, strike: Callable[[], None]) -> None:
        checks: dict[str, Iterator[None]] = {name: check() for name, check in self.find(story_disasters, prefix).items()}
        if ready := self.tell({name: check.__next__ for name, check in checks.items()}, last=False):
            strike()
            self.tell({name: partial(next, checks[name], None) for name in ready})


def run(lab: Lab, options: argparse.Namespace) -> None:
    backends: list[nodes.Backend] = [nodes.Files(lab, "files", image_cache=CACHE)]
    if lab.ceph:
        backends.append(nodes.Ceph(lab, image_cache=CACHE))
    else:
        say("without Ceph: only the file driver is checked")
        backends.append(nodes.Files(lab, "more", image_cache=CACHE))
    admin = services.start(lab, backends, computes=2, barbican=True)
    hold = lab.dir / "hold"  # see etc/nginx.conf

    def wanted(name: str) -> object:
        return options.run.search(name) and not (options.short and name.startswith("ceph") and "image" not in name)

    def crash() -> None:
        say("kill -9 of all nodes")
        for node in nodes.NAMES:
            lab.kill(node)
        hold.unlink()
        nodes.start(admin, len(backends))

    def fail_over() -> None:
        for backend in backends:
            nodes.fail_over(admin, backend)

    def lose_host() -> None:
        lab.kill("compute2")
        service, = admin.get("nova", "/os-services?host=compute2")["services"]
        admin.must("nova", "PUT", f"/os-services/{service['id']}", {"forced_down": True})

    if options.short:
        say("on Ceph, only the checks of images run")
    story = Story([Tenant(lab, backend) for backend in backends], wanted)
    story.tenants[0].other, story.tenants[1].other = reversed(story.tenants)
    story.tell({"files: libvirt and QEMU boot from the nfs connection, with a bind mount for NFS": partial(real_guest, story.tenants[0]),
                **story.find(story_everyday, "check_")})
    story.tell(story.find(story_migration, "check_") | story.find(story_keys, "check_")
               | {"files: encrypted by QEMU, and decrypted by a retype": partial(story_keys.decrypted_by_a_retype, story.tenants[0])})
    story.tell({"files: encrypted upload": partial(story_keys.uploaded, story.tenants[0])})
    story.tell({"encrypted: Barbican is silent, and no node has written a key": partial(story_keys.silent_barbican, story.tenants[0])})
    hold.touch()
    story.across("crash_", crash)
    hold.unlink(missing_ok=True)
    story.across("failover_", fail_over)
    story.across("lost_host_", lose_host)
    expect(story.passed, "no check has such a name")
    say(f"{sum(story.passed.values())} of {len(story.passed)} checks have passed")
    expect(all(story.passed.values()), "; ".join(name for name, passed in story.passed.items() if not passed))
