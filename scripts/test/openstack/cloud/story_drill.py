"""Drills boot the twin of a server that keeps writing: first one that is kept, then one whose node is killed. Nothing may be left."""
import json
import time
from collections.abc import Collection
from itertools import pairwise
from typing import Any

import nodes
import writers
from console import REFUSED, Console
from fleet import HOST, Boot
from lab import PATIENCE, expect, say, until
from nodes import TARGET
from tenant import Tenant, disk

NAME = "drilled"
BLOCKS = 3  # that the replica has before the first drill


def tell(console: Console, tenant: Tenant, hosts: Collection[str], home: str = "") -> None:
    """Expects the twins on those hosts. The original runs on the host home, and is deleted at the end."""
    story = DrillStory(console, tenant, hosts, home)
    story.kept()
    story.killed()
    story.delete()


class DrillStory:
    def __init__(self, console: Console, tenant: Tenant, hosts: Collection[str], home: str) -> None:
        self.lab, self.console, self.backend, self.admin, self.tenant, self.hosts = console.lab, console, console.backend, console.admin, tenant, hosts
        self.data, self.spare = tenant.volume(volume_type=tenant.replicated), tenant.volume(volume_type=tenant.replicated)
        self.root = tenant.volume(volume_type=tenant.replicated, imageRef=tenant.image)
        self.server = tenant.server(disk(self.root, 0), disk(self.data), host=home, name=NAME)
        writers.arrive(self.backend, self.data, BLOCKS, TARGET)
        until("the replica of the root", lambda: self.backend.replica(self.root, 512, TARGET) == self.backend.read(self.root, 512))
        console.ready(TARGET)
        self.before = self.inventory()

    def inventory(self) -> set[str]:
        """Returns all servers, volumes, attachments and copies."""
        lists = ("nova", "servers"), ("cinder", "volumes"), ("cinder", "attachments")
        found = {row["id"] for service, kind in lists for row in self.admin.get(service, f"/{kind}?all_tenants=1")[kind]}
        if isinstance(self.backend, nodes.Ceph):
            return found | {name for name in self.backend.images(TARGET) if name.startswith("drill-")}
        return found | {path.name for path in self.lab.dir.glob(f"{self.backend.name}/*/drills/*")}

    def boot_of(self, volume: str) -> Boot:
        logs = list(self.lab.logs.glob(f"disks/{volume}-*"))
        expect(len(logs) == 1, f"{len(logs)} guests have opened {volume}")
        return Boot(self.backend, logs[0])

    def drill(self, server: str, writes: int, *more: str) -> Any:
        """The twin must find blocks of its original, and add so many."""
        pattern = rf"found [1-9]\d*\n(flushed .*\n){{{writes}}}"
        flags = "--sample", "1", "--boot", server, "--boot-expect", pattern, "--boot-timeout", f"{PATIENCE}s", "--yes"
        return self.console.type("drill", self.console.name, *flags, *more)[1]

    def now(self, run: Any) -> Any:
        return self.console.get(f"/v1/runs/{run['id']}")

    def kept(self) -> None:
        self.console.type("drill", self.console.name, "--boot", NAME + "s", "--yes", codes=(REFUSED,))
        run = self.drill(NAME, 1, "--keep", "1h", "--wait")
        twin, = run["drill"]["twins"]
        shown, copies = self.tenant.show_server(twin["id"]), self.tenant.disks(twin["id"])
        expect(shown["status"] == "ACTIVE" and shown[HOST] == twin["host"] and twin["host"] in self.hosts, f"the twin is {shown}")
        opened = [(self.backend.site(c["data"]), c["data"]["name"].partition("/")[2]) for c in copies.values()]
        expect(opened == [(TARGET, f"drill-{run['id']}-{volume}") for volume in (self.root, self.data)], f"the twin has opened {opened}")
        until("the twin to find the blocks of its original", lambda: self.boot_of(list(copies)[1]).found >= BLOCKS)
        self.is_apart(twin["id"], list(copies)[1])
        self.console.type("history", "drills", "cancel", run["id"], "--yes")
        self.has_passed(run)

    def is_apart(self, twin: str, copy: str) -> None:
        for service, path in ("nova", f"/servers/{twin}"), ("cinder", f"/volumes/{copy}"), ("cinder", f"/attachments/{copy}"):
            expect(self.tenant.user.ask(service, "GET", path).status_code == 404, f"a tenant sees {path}")
        for server, volume in (twin, self.spare), (self.server, copy):
            got = self.admin.ask("cinder", "POST", "/attachments", {"attachment": {"volume_uuid": volume, "instance_uuid": server}})
            expect(not got.ok and "test instance" in got.text, f"{server} may attach {volume}: {got.text}")
        plan = json.dumps(self.console.get(f"/v1/servers/plan?cluster={self.console.name}&backend_id={TARGET}"))
        expect(self.server in plan and twin not in plan, f"the plan is {plan}")

    def killed(self) -> None:
        guests = set(self.lab.dir.glob("guests/*.json"))
        run = self.drill(self.server, 10)
        until("the twin to start", lambda: self.now(run)["drill"]["twins"][0]["state"] != "unstarted")
        node = self.boot_step(run)["executor"].partition("@")[0]
        say(f"kill -9 of {node}")
        self.lab.kill(node)
        self.has_passed(run)
        expect(self.boot_step(run)["attempt"] > 1, "the kill has missed the step")
        expect(len(set(self.lab.dir.glob("guests/*.json")) - guests) == 1, "the next member has booted a second twin")
        self.lab.revive(node)
        self.lab.wait(f"{node} to serve", lambda: all(s["state"] == "up" for s in self.admin.get(node, "/v3/os-services?binary=cinder-volume")["services"])
                      if self.admin.ask(node, "GET", "/readyz").ok else None)

    def boot_step(self, run: Any) -> Any:
        return next(step for step in self.now(run)["steps"] if step["stage"] == "boot")

    def has_passed(self, run: Any) -> None:
        until("the drill to end", lambda: self.now(run)["state"] != "running", 2 * PATIENCE)
        run, ended = self.now(run), time.monotonic()
        twin, = run["drill"]["twins"]
        expect(run["state"] == "done" and run["drill"]["passed"] and twin["state"] == "ready", f"the drill is {run}")
        changed = self.inventory() ^ self.before
        expect(not changed and not self.tenant.disks(twin["id"]), f"the drill has left or taken {changed or 'a guest'}")
        until("the original to write", lambda: self.boot_of(self.data).flushes[-1][1] > ended)
        original = self.boot_of(self.data)
        stall = max(b - a for (_, a), (_, b) in pairwise(original.flushes))
        expect(stall < writers.LONGEST_PAUSE, f"the original has stalled for {stall:.0f} s")
        expect(writers.stored(self.backend, self.data, "default") >= original.blocks, "the original has lost blocks")
        say(f"ok   the twin started on {twin['host']} after {twin['started_after']}, and its console matched after {twin['ready_after']}; "
            f"the original has written at least every {stall:.1f} s, and nothing is left")

    def delete(self) -> None:
        self.admin.must("nova", "DELETE", f"/servers/{self.server}")
        self.tenant.gone("nova", f"/servers/{self.server}")
        for volume in self.root, self.data, self.spare:
            self.tenant.volume_is(volume, "available")
            self.admin.must("cinder", "DELETE", f"/volumes/{volume}")
            self.tenant.gone("cinder", f"/volumes/{volume}")
